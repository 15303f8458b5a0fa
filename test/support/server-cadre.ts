import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import type { AnyAgent } from '../../src/activities/define-agent';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../src/workers/worker-options';
import { installRuntime } from '../../src/workers/runtime';
import { type DevServer, startDevServer } from './dev-server';
import { omitUndefined } from '../../src/core/values/omit-undefined';
import { encryptArtifacts } from '../../src/storage/encryption/encrypt-artifacts';

/** A team on a real server, for tests in which the time-skipping test server behaves differently. */
export interface ServerCadre {
  readonly server: DevServer;
  readonly client: CadreClient;
  /** Connection for the test's own workers. */
  readonly connection: NativeConnection;
  readonly close: () => Promise<void>;
}

/**
 * Starts a server with its database in memory, a worker with `agents`, and a client.
 */
export async function startServerCadre(
  agents: readonly AnyAgent[],
  {
    roles,
    serve,
    budget,
    tenantBudget,
    sharedKnowledge,
    tasks,
    workflowsPath,
    onQuestion,
    onEnd,
    concurrency,
    leadership,
    lease,
    ...options
  }: Parameters<typeof startDevServer>[0] &
    Pick<
      CadreWorkerOptions,
      | 'roles'
      | 'serve'
      | 'budget'
      | 'tenantBudget'
      | 'sharedKnowledge'
      | 'tasks'
      | 'workflowsPath'
      | 'onQuestion'
      | 'onEnd'
      | 'concurrency'
      | 'leadership'
      | 'lease'
    > = {},
): Promise<ServerCadre> {
  installRuntime('ERROR');
  const server = await startDevServer(options);
  const folder = await mkdtemp(join(tmpdir(), 'cadre-server-test-'));
  // Worker and client keep a store that is already wrapped, so a spy on it sees both.
  const artifacts = encryptArtifacts(new FileArtifactStore(folder), undefined);
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await CadreWorker.create({
    connection,
    agents,
    artifacts,
    shutdownGrace: 1000,
    ...(roles === undefined ? {} : { roles }),
    ...(serve === undefined ? {} : { serve }),
    ...(budget === undefined ? {} : { budget }),
    ...(tenantBudget === undefined ? {} : { tenantBudget }),
    ...(workflowsPath === undefined ? {} : { workflowsPath }),
    ...omitUndefined({ tasks, onQuestion, onEnd, concurrency, leadership, lease, sharedKnowledge }),
  });
  const running = worker.run();
  return {
    server,
    connection,
    client: new CadreClient(temporal, { artifacts }),
    async close() {
      worker.shutdown();
      await running;
      await connection.close();
      await temporal.connection.close();
      await server.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
