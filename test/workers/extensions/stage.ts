import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { connect } from '../../../src/client/connection/connection';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import type { TemporalExtensions } from '../../../src/storage/temporal-extensions';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { installRuntime } from '../../../src/workers/runtime';
import { WorkflowThreads } from '../../../src/workers/bundle/workflow-worker-threads';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { TemporaryFolder } from '../../support/temporary-folder';

export const key = (id: string, byte: number): string => `${id}:${Buffer.alloc(32, byte).toString('base64')}`;

export interface Stage {
  readonly folder: TemporaryFolder;
  readonly server: () => DevServer;
  readonly client: (extensions?: TemporalExtensions) => CadreClient;
  /** Starts a worker, and returns the function that stops it. */
  readonly worker: (options: Partial<CadreWorkerOptions>) => Promise<() => Promise<void>>;
}

/** Starts a server with a database file for the test file. Each test has its own cadre. */
export function useStage(team: Pick<CadreWorkerOptions, 'agents' | 'tasks'>): Stage {
  const folder = new TemporaryFolder();
  const artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
  const threads = new WorkflowThreads(true);
  const ledger = new MemoryLedger();
  const stops: (() => Promise<void>)[] = [];
  let server: DevServer;
  let temporal: Awaited<ReturnType<typeof connect>>;
  let connection: NativeConnection;
  let cadres = 0;
  beforeAll(async () => {
    installRuntime('ERROR');
    server = await startDevServer({ databaseFile: join(folder.path, 'temporal.db') });
    temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
    connection = await NativeConnection.connect({ address: server.address });
  });
  afterEach(async () => {
    await Promise.all(stops.splice(0).map((stop) => stop()));
    cadres += 1;
  });
  afterAll(async () => {
    await threads.close();
    await connection.close();
    await temporal.connection.close();
    await server.stop();
    folder.remove();
  });
  return {
    folder,
    server: () => server,
    client: (extensions) => new CadreClient(temporal, { cadre: `team-${cadres}`, artifacts, ...extensions }),
    async worker(options) {
      const base = { connection, cadre: `team-${cadres}`, artifacts, ledger, shutdownGrace: 0, sweep: false };
      const worker = await CadreWorker.create(
        { ...base, leadership: 'server', ...team, ...options },
        threads,
      );
      const running = worker.run();
      const stop = (): Promise<void> => {
        worker.shutdown();
        return running;
      };
      stops.push(stop);
      return stop;
    },
  };
}

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}
