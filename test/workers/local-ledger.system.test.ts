// Workers on two machines. One of them has its ledger in a local file.
import { NativeConnection } from '@temporalio/worker';
import { connect } from '../../src/client/connection/connection';
import { formatIdentity } from '../../src/client/deployment/queue';
import { describeWorker } from '../../src/workers/build-id';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { FileLedger } from '../../src/storage/ledger/file-ledger';
import { MemoryLedger } from '../../src/storage/ledger/memory-ledger';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { CadreWorkerOptions } from '../../src/workers/worker-options';
import { otherHosts } from '../../src/workers/checks/local-ledger';
import { installRuntime } from '../../src/workers/runtime';
import { agent } from '../support/agents';
import { until } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

test('a worker that would have its own ledger does not start unless `localLedger` is set', async () => {
  installRuntime('ERROR');
  const folder = new TemporaryFolder();
  const server = await startDevServer();
  const client = await connect({ address: server.address, namespace: 'default', configured: true });
  const connections: NativeConnection[] = [];
  const connected = async (): Promise<NativeConnection> => {
    const connection = await NativeConnection.connect({ address: server.address });
    connections.push(connection);
    return connection;
  };
  const create = async (more: Partial<CadreWorkerOptions>): Promise<CadreWorker> =>
    CadreWorker.create({
      connection: await connected(),
      agents: [agent('quick', () => 'done')],
      artifacts: new FileArtifactStore(folder.path),
      ledger: new FileLedger(`${folder.path}/ledger.db`),
      roles: ['agents'],
      ...more,
    });
  // The first worker of a queue has no other worker to share the ledger with.
  const first = await create({ identity: '17@elsewhere/0.1.0', localLedger: true });
  const running = first.run();
  await until(async () => (await otherHosts(client, ['cadre'])).length > 0);
  await expect(create({})).rejects.toMatchObject({
    type: 'LedgerNotShared',
    message: expect.stringContaining('Workers on elsewhere run the same agents') as string,
    fix: expect.stringContaining('CADRE_ARTIFACTS=s3://') as string,
  });
  for (const allowed of [{ localLedger: true }, { ledger: new MemoryLedger() }]) {
    const worker = await create(allowed);
    await worker.runUntil(() => Promise.resolve());
  }
  first.shutdown();
  await running;

  // Neither worker polls yet when the other checks for the first time. Their machines have the same host name.
  const queue = { cadre: 'together' };
  const namesake = formatIdentity({ ...describeWorker([]), machine: 'other' });
  const together = [await create(queue), await create({ ...queue, identity: namesake })];
  const runs = together.map((worker) => worker.run());
  await expect(Promise.race(runs)).rejects.toMatchObject({
    type: 'LedgerNotShared',
    message: expect.stringContaining('(machine other)') as string,
  });
  for (const worker of together) worker.shutdown();
  await Promise.allSettled(runs);
  for (const connection of connections) await connection.close();
  await client.connection.close();
  await server.stop();
  folder.remove();
});
