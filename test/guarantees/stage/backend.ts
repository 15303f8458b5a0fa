import { join } from 'node:path';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { ControllerOptions } from '../../../src/workers/local-server/settings';
import type { Cli, CliProcess } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import type { TemporaryFolder } from '../../support/temporary-folder';

/** The Temporal server and the stores on which the cells run. */
export interface Backend {
  /** The variables of clients and workers. */
  readonly environment: Readonly<Record<string, string>>;
  /** Additional variables of workers and functions. */
  readonly workerEnvironment?: Readonly<Record<string, string>>;
  /** Number of workers per team. */
  readonly workers: number;
  client(cadre: string): Promise<CadreClient>;
  startWorkers(cli: Cli, config: string): Promise<CliProcess[]>;
  /** Pauses the server or stops the store for a time. Calls `release` when held replies should be sent. */
  stall?(kind: 'paused server' | 'store outage', release: () => void): Promise<void>;
  close(): Promise<void>;
}

export type StartBackend = (
  server: { readonly controller?: ControllerOptions },
  folder: TemporaryFolder,
) => Promise<Backend>;

/** Starts the dev server, with stores in files and one worker per team. */
export const startDevBackend: StartBackend = async (options, folder) => {
  const { address, namespace, stop } = await startDevServer(options);
  const temporal = await connect({ address, namespace, configured: true });
  return {
    environment: { TEMPORAL_ADDRESS: address },
    workers: 1,
    client: async (cadre) =>
      new CadreClient(temporal, { cadre, artifacts: new FileArtifactStore(join(folder.path, 'artifacts')) }),
    startWorkers: async (cli, config) => [await cli.worker('--config', config)],
    async close() {
      await temporal.connection.close();
      await stop();
    },
  };
};
