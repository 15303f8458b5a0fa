// Deletions on a real server, with the stores in a folder.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { BatchIndex } from '../../../src/features/batch/client/batch-index';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { Cli, ROOT, until } from '../../support/cli';
import { TemporaryFolder } from '../../support/temporary-folder';
import { deletionScenarios, refused } from './scenarios';
import { type Stage, startStage } from './stage';

const folder = new TemporaryFolder();
const artifacts = new FileArtifactStore(join(folder.path, 'data', 'artifacts'));
const ledger = new FileLedger(join(folder.path, 'data', 'ledger.db'));
let stage: Stage;

beforeAll(async () => {
  stage = await startStage(artifacts, ledger);
});
afterAll(async () => {
  await stage.close();
  await ledger.close();
  folder.remove();
});

deletionScenarios(() => ({ stage, artifacts, ledger }));

/** Removes a history, as Temporal's retention does. */
async function expire(workflowId: string): Promise<void> {
  const request = { namespace: stage.server.namespace, workflowExecution: { workflowId } };
  await stage.client.temporal.workflowService.deleteWorkflowExecution(request);
  await until(async () => !(await stage.exists(workflowId)));
}

test('prune lists, then deletes a fork before its original, and expired data only on request', async () => {
  const cli = Cli.at(stage.server, folder);
  await Promise.all([stage.start('original', 'large'), stage.start('expired', 'text')]);
  await stage.settled('original', 'expired');
  await stage.client.fork('original', { at: { number: 2 }, repeatEffects: true });
  await stage.settled('original.fork-1');
  await expire('expired');
  await expect(stage.client.delete('original')).rejects.toMatchObject(refused(/fork-1 is a fork/));
  const stranger = new CadreClient(stage.client.temporal, { artifacts, cadre: 'other' });
  await expect(stranger.delete('expired', { expired: true })).rejects.toMatchObject({ type: 'TaskNotFound' });
  const records = await stage.records();

  expect(await stage.client.prune({ olderThan: '1d', remove: true, expired: true, ledger })).toMatchObject({
    deletions: [],
  });
  expect(await cli.json(['prune', '--older-than', '2026-01-05 15:00:00 +0100'])).toMatchObject({
    deletions: [],
    range: { until: '2026-01-05T14:00:00.000Z' },
  });
  expect(await cli.json(['prune', '--older-than', '0s'])).toMatchObject({
    deletions: [{ id: 'original', kept: [] }, { id: 'original.fork-1' }],
    refused: [{ id: 'expired', reason: expect.stringContaining('--expired') }],
  });
  expect(await stage.records()).toEqual(records);
  const { stdout } = await cli.run(['prune', '--older-than', '0s', '--yes']);
  expect(stdout).toMatch(/^Deleted 2 items.*Kept expired: /s);
  expect(await cli.json(['delete', 'expired', '--expired'])).toMatchObject({
    histories: 0,
    removed: { records: expect.any(Number) },
  });
  expect(await stage.records()).toEqual([]);
});

test.each(['30', 'soon', '-1d', '1767621600', '"1767621600"', '2999-01-01', '6M', '6M ago'])(
  'prune rejects the age %s',
  async (olderThan) => {
    await expect(stage.client.prune({ olderThan: olderThan as '1d', remove: true })).rejects.toMatchObject({
      type: 'InputInvalid',
    });
  },
);

test("a thread whose deletion was killed is in its owner's list, and the next deletion finishes", async () => {
  const turn = await stage.client.thread('killed', { agent: 'caller', owner: 'ada' }).send('secret');
  await turn.result();
  await stage.settled(turn.id);
  const program = `
    const { CadreClient, FileArtifactStore } = require(${JSON.stringify(join(ROOT, 'dist', 'client'))});
    CadreClient.connect({ address: '${stage.server.address}' }).then((client) => {
      const store = FileArtifactStore.prototype;
      const { removeRecords } = store;
      store.removeRecords = function (name) {
        return name.startsWith('threads/') ? process.kill(process.pid, 'SIGKILL') : removeRecords.call(this, name);
      };
      return client.delete('killed');
    });`;
  const env = { CADRE_DATA: join(folder.path, 'data'), HOME: folder.path };
  const deleting = spawn(process.execPath, ['--eval', program], { env, stdio: 'inherit' });
  expect(await once(deleting, 'exit')).toEqual([null, 'SIGKILL']);

  const cli = Cli.at(stage.server, folder);
  expect((await cli.run(['list', '--owner', 'ada'])).stdout).toMatch(/^ *killed /m);
  expect(await cli.json(['delete', 'killed'])).toMatchObject({ kind: 'thread' });
  expect([await stage.records(), await stage.client.threads({ owner: 'ada' })]).toEqual([[], []]);
});

test('a terminated saga is kept until it has been resumed, and then goes with its resume', async () => {
  const steps = [
    { id: 'book', agent: 'booker' },
    { id: 'wait', agent: 'booker', approval: {} },
  ] as never;
  const task = await stage.client.startSaga({ name: 'cut', steps }, { id: 'cut' });
  await until(async () => (await task.describe()).state.steps['wait']?.kind === 'awaitingApproval');
  await stage.client.temporal.workflow.getHandle('cut').terminate();
  await stage.settled('cut');
  await expect(stage.client.delete('cut', { ledger })).rejects.toMatchObject(refused(/saga resume cut/));
  await stage.client.resumeSaga('cut');
  await stage.settled('cut.resume');
  await expect(stage.client.delete('cut.resume', { ledger })).rejects.toMatchObject(refused(/Delete cut$/));
  expect((await stage.client.delete('cut', { ledger })).kept).toMatchObject([{ what: 'tombstones' }]);
  expect([await stage.exists('cut'), await stage.exists('cut.resume')]).toEqual([false, false]);
});

test('the records of a batch stay until the last team that has it deletes it', async () => {
  for await (const _ of await stage.client.batch({ id: 'shared', task: 'look', rows: [{ text: 'a' }] }));
  await stage.settled('shared');
  const other = new CadreClient(stage.client.temporal, { artifacts, cadre: 'other' });
  const known = await new BatchIndex(stage.client).byId('shared');
  await new BatchIndex(other).add('shared', known?.input as never, []);
  const { kept } = await stage.client.delete('shared', { ledger });
  expect(kept[0]).toMatchObject({ what: 'records', reason: expect.stringContaining('another team') });
  expect((await stage.records()).filter((name) => /(results|events)-0/.test(name))).toHaveLength(2);
  await other.delete('shared', { ledger, expired: true });
  expect(await stage.records()).toEqual([]);
});

test('a store without the optional methods keeps its records, and the report names them', async () => {
  await stage.start('plain', 'text');
  await stage.settled('plain');
  const plain = {
    put: artifacts.put.bind(artifacts),
    get: artifacts.get.bind(artifacts),
    record: artifacts.record.bind(artifacts),
    recall: artifacts.recall.bind(artifacts),
  };
  const { kept } = await new CadreClient(stage.client.temporal, { artifacts: plain }).delete('plain', {
    ledger,
  });
  const [name = ''] = kept.find(({ reason }) => reason.includes('`removeRecords`'))?.names ?? [];
  expect((await stage.records()).filter((one) => one.startsWith(`${name}/`))).toHaveLength(2);
});
