/** The workers of a stage, with their Temporal server. */
import type { Client } from '@temporalio/client';
import type { DevServer } from '../support/dev-server';
import type { TemporaryFolder } from '../support/temporary-folder';

export interface WorkerSetup {
  readonly folder: TemporaryFolder;
  readonly environment: Readonly<Record<string, string>>;
  readonly temporal: Client;
}

/** The start of a planned stop. */
export interface Stop {
  /** The id of the worker's process. */
  readonly worker: number;
  /** In ms since 1970. */
  readonly at: number;
}

export interface Workers {
  startServer(): Promise<DevServer>;
  start(setup: WorkerSetup): Promise<void>;
  /** Kills all workers. Resolves before their replacement is ready. */
  crash(): Promise<void>;
  close(): Promise<void>;
}
