import type { Client } from '@temporalio/client';
import type { ArtifactStore } from '../../storage/artifact-store';

/** The server and the store from which a client reads a task. */
export interface TaskSource {
  readonly temporal: Client;
  readonly artifacts: ArtifactStore;
}

/** The task to which a client sends something. */
export interface TaskTarget extends TaskSource {
  /** Asked if the server has no such task. Resolves to true if the id names a row that runs inside its batch. */
  readonly isRow: () => Promise<boolean>;
}
