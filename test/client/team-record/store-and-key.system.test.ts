// The record of a team refuses workers and clients with another store, or without the key.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { checkTeamRecord } from '../../../src/cli/commands/doctor/team-record';
import { formatIdentity } from '../../../src/client/deployment/queue';
import { changeTeamRecord, teamRecordId } from '../../../src/client/team-record/team-record';
import { poolQueue } from '../../../src/core/naming/names';
import { GENERATION } from '../../../src/core/team/generation';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { readStoreId } from '../../../src/storage/store-id';
import { describeWorker } from '../../../src/workers/build-id';
import { step } from '../../support/agents';
import { until } from '../../support/cli';
import { NEW_KEY, OLD_KEY } from '../../support/encryption';
import { RecordStage } from './stage';

const stage = new RecordStage();
const TASK = { goal: 'Lovelace', plan: { steps: [step('a', 'clerk')] } };
const DATA = Buffer.from('Lovelace');
const MISMATCH = { type: 'StoreMismatch' };
const NO_KEY = { type: 'EncryptionKeyMissing', message: expect.stringContaining('would write clear text') };

afterEach(() => jest.restoreAllMocks());

/** Leaves a chat in the first store and no record, as a worker of 0.7.0 does. */
async function chatBeforeRecord(): Promise<void> {
  await stage.startWorker({ ignoresRecord: true, roles: ['workflows', 'agents', 'leader'] });
  const turn = await stage.client().thread('chat', { agent: 'clerk' }).send('Lovelace');
  await turn.result();
  await until(async () => (await stage.temporal.workflow.count(`WorkflowId = "${turn.id}"`)).count > 0);
  await stage.stopWorkers();
}

describe('the store', () => {
  test('the first worker writes a paused record that no list of schedules shows', async () => {
    await stage.startWorker();
    const store = await readStoreId(stage.store());
    expect(await stage.record()).toEqual({ store, encrypted: false, generation: GENERATION });
    const { state, info } = await stage.temporal.schedule.getHandle(teamRecordId(stage.cadre)).describe();
    expect(state).toMatchObject({ paused: true, note: expect.stringContaining(`store ${store}`) });
    expect(info.nextActionTimes).toEqual([]);
    await until(async () => !(await stage.temporal.schedule.list()[Symbol.asyncIterator]().next()).done);
    expect(await stage.client().schedules.apply([])).toEqual([]);
    expect(await stage.record()).toMatchObject({ store });
  });

  test('a worker with another store is refused and writes nothing, and one with a copy starts', async () => {
    await stage.startWorker();
    await stage.stopWorkers();
    const empty = stage.store('empty');
    await expect(stage.startWorker({ artifacts: empty })).rejects.toMatchObject({
      ...MISMATCH,
      message: expect.stringContaining(`${empty.folder} has no id`),
      fix: expect.stringContaining('cadre adopt store'),
    });
    expect(existsSync(empty.folder)).toBe(false);
    const deployment = { name: stage.cadre, buildId: 'one' };
    await expect(stage.startWorker({ artifacts: empty, deployment })).rejects.toMatchObject(MISMATCH);
    cpSync(stage.store().folder, stage.store('copy').folder, { recursive: true });
    await expect(stage.startWorker({ artifacts: stage.store('copy') })).resolves.toBeDefined();
  });

  test('a first worker is refused if Temporal lists chats that its store lacks', async () => {
    await chatBeforeRecord();
    await expect(stage.startWorker({ artifacts: stage.store('empty') })).rejects.toMatchObject(MISMATCH);
    expect(await stage.record()).toBeUndefined();
    await expect(stage.startWorker()).resolves.toBeDefined();
  });

  test('a first worker accepts a store without those chats after an adoption', async () => {
    await chatBeforeRecord();
    const artifacts = stage.store('empty');
    await stage.client({ artifacts }).adopt({ confirm: ['store'] });
    await expect(stage.startWorker({ artifacts })).resolves.toBeDefined();
  });

  test('only one of two first workers with different stores starts', async () => {
    const starts = ['first', 'second'].map((name) => stage.startWorker({ artifacts: stage.store(name) }));
    const results = await Promise.allSettled(starts);
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: MISMATCH }]);
  });

  test('a client with another store cannot use it, but can cancel a task', async () => {
    await stage.startWorker();
    const { id } = await stage.client().start(TASK);
    const laptop = stage.client({ artifacts: stage.store('laptop') });
    await expect(laptop.thread('chat').messages()).rejects.toMatchObject(MISMATCH);
    await expect(laptop.threads({ owner: 'ada' })).rejects.toMatchObject(MISMATCH);
    await expect(laptop.artifacts.put(DATA)).rejects.toMatchObject(MISMATCH);
    await expect(laptop.erase({ owner: 'ada' })).rejects.toMatchObject(MISMATCH);
    await expect(laptop.task(id).cancel()).resolves.toBeUndefined();
    expect(existsSync(stage.store('laptop').folder)).toBe(false);
  });

  test('a client reads the record once, and keeps it while Temporal is down', async () => {
    await stage.startWorker();
    const read = jest.spyOn(stage.temporal.workflowService, 'describeSchedule');
    const { artifacts } = stage.client();
    await Promise.all([artifacts.recall('a'), artifacts.put(DATA), artifacts.recall('b')]);
    expect(read).toHaveBeenCalledTimes(1);
    read.mockRejectedValue(new Error('Temporal is down'));
    const now = performance.now.bind(performance);
    jest.spyOn(performance, 'now').mockImplementation(() => now() + 600_000);
    expect(await artifacts.recall('a')).toBeUndefined();
    expect(read).toHaveBeenCalledTimes(2);
  });

  test('an adoption needs a confirmation, and then refuses the earlier store', async () => {
    const { pid } = spawnSync('true');
    await stage.waitForPoll(
      await stage.startWorker({ identity: formatIdentity({ ...describeWorker([]), pid }) }),
    );
    await stage.stopWorkers();
    const artifacts = stage.store('second');
    const client = stage.client({ artifacts });
    expect(await client.adopt()).toMatchObject({ adopted: [], differences: [{ field: 'store' }] });
    await expect(client.artifacts.put(DATA)).rejects.toMatchObject(MISMATCH);
    await expect(client.adopt({ confirm: true as never })).rejects.toMatchObject({ type: 'InputInvalid' });
    expect(await client.adopt({ confirm: ['store'] })).toMatchObject({ adopted: ['store'], differences: [] });
    await expect(client.artifacts.put(DATA)).resolves.toBeDefined();
    await expect(stage.startWorker()).rejects.toMatchObject(MISMATCH);
    await expect(stage.startWorker({ artifacts })).resolves.toBeDefined();
  });

  test.each([
    ['its store in its identity', {}],
    ['the identity of 0.8.0', { identity: '1@elsewhere/0.8.0+abc/team/g2' }],
    ['an identity from the app', { identity: 'billing' }],
    ['a version', { deployment: { name: 'shop', buildId: 'one' } }],
    ['only a pool', { serve: ['gpu'] }],
  ])('an adoption is refused and writes nothing while a worker with %s polls', async (_, options) => {
    const worker = await stage.startWorker(options);
    await stage.waitForPoll(worker, poolQueue(stage.cadre, 'gpu'));
    const before = await stage.record();
    const artifacts = stage.store('second');
    const adoption = { confirm: ['store'], pools: ['gpu'] } as const;
    await expect(stage.client({ artifacts }).adopt(adoption)).rejects.toMatchObject({
      ...MISMATCH,
      message: expect.stringContaining(worker.identity),
    });
    expect(existsSync(artifacts.folder)).toBe(false);
    expect(await stage.client().adopt(adoption)).toMatchObject({ record: before, adopted: [] });
  });

  test('an adoption is refused while a worker that does not poll runs a step', async () => {
    await stage.startWorker({
      identity: formatIdentity({ ...describeWorker([]), pid: spawnSync('true').pid }),
    });
    await stage.stopWorkers();
    await stage.beginActivity('1@elsewhere/0.8.0+abc/team/g2', poolQueue(stage.cadre, 'gpu'));
    const client = stage.client({ artifacts: stage.store('second') });
    await expect(client.adopt({ confirm: ['store'] })).rejects.toThrow('1@elsewhere');
  });

  test('only a worker with the store of the running one replaces a deleted record', async () => {
    await stage.waitForPoll(await stage.startWorker({ roles: ['workflows', 'agents'] }));
    const { store } = (await stage.record()) ?? {};
    await stage.deleteRecord();
    const findings: unknown[] = [];
    await until(async () => {
      await checkTeamRecord(stage.temporal, stage.cadre, stage.store(), (one) => findings.push(one));
      return findings.length > 0;
    });
    expect(findings).toMatchObject([{ kind: 'warning', message: expect.stringContaining('is gone') }]);
    const artifacts = stage.store('empty');
    await expect(stage.startWorker({ artifacts })).rejects.toMatchObject(MISMATCH);
    await expect(stage.client({ artifacts }).adopt({ confirm: ['store'] })).rejects.toMatchObject(MISMATCH);
    expect(existsSync(artifacts.folder)).toBe(false);
    // One connection cannot have two such workers. Temporal still lists the first one.
    await stage.stopWorkers();
    await stage.startWorker();
    expect(await stage.record()).toMatchObject({ store });
  });

  test('a poller without a store does not block the first record', async () => {
    await stage.waitForPoll(
      await stage.startWorker({ ignoresRecord: true, artifacts: stage.store('other') }),
    );
    await stage.stopWorkers();
    await stage.startWorker();
    expect(await stage.record()).toMatchObject({ store: await readStoreId(stage.store()) });
  });

  test('a worker refuses the default folder if Temporal is on another machine', async () => {
    // The worker only reads this address. Its connection is to the server of the test.
    jest.replaceProperty(process, 'env', { HOME: stage.folder.path, TEMPORAL_ADDRESS: 'temporal.test:7233' });
    await expect(stage.startWorker({ artifacts: openArtifacts() })).rejects.toMatchObject({
      type: 'ConfigInvalid',
      message: expect.stringContaining('Set CADRE_ARTIFACTS'),
    });
    expect(await stage.record()).toBeUndefined();
  });
});

describe('the key', () => {
  test('a worker with a key marks the team, which then refuses a worker without one', async () => {
    await stage.startWorker();
    await stage.stopWorkers();
    await stage.startWorker({ encryptionKeys: OLD_KEY });
    await stage.stopWorkers();
    await expect(stage.startWorker()).rejects.toMatchObject(NO_KEY);
    await expect(stage.startWorker({ encryptionKeys: NEW_KEY })).resolves.toBeDefined();
  });

  test('a client without the key writes nothing to Temporal or the store', async () => {
    await stage.startWorker({ encryptionKeys: OLD_KEY });
    const { id } = await stage.client({ encryptionKeys: OLD_KEY }).start(TASK);
    const app = stage.client();
    const { workflow } = app.temporal;
    const start = { workflowId: id, taskQueue: stage.cadre, signal: 'note' };
    const writes = [
      () => app.start(TASK),
      () => app.thread('chat', { agent: 'clerk' }).send('Lovelace'),
      () => app.artifacts.put(DATA),
      () => app.artifacts.record('note', DATA),
      () => app.schedules.apply([]),
      () => workflow.getHandle(id).signal('note', 'Lovelace'),
      () => workflow.signalWithStart('any', start),
      () => workflow.getHandle(id).executeUpdate('note'),
    ];
    for (const write of writes) await expect(write()).rejects.toMatchObject(NO_KEY);
    await expect(app.task(id).cancel()).resolves.toBeUndefined();
  });

  test('a first worker without the key is refused if the latest task is encrypted', async () => {
    const client = stage.client({ encryptionKeys: OLD_KEY });
    await client.start(TASK);
    await until(async () => (await stage.temporal.workflow.count(`TaskQueue = "${stage.cadre}"`)).count > 0);
    await expect(stage.startWorker({ artifacts: stage.store('wrong') })).rejects.toMatchObject(NO_KEY);
    await expect(stage.startWorker({ encryptionKeys: OLD_KEY })).resolves.toBeDefined();
  });

  test('only an adoption of the encryption drops the key', async () => {
    await stage.startWorker({ encryptionKeys: OLD_KEY });
    await stage.stopWorkers();
    const client = stage.client();
    expect(await client.adopt({ confirm: ['store'] })).toMatchObject({
      differences: [{ field: 'encryption' }],
    });
    await expect(client.start(TASK)).rejects.toMatchObject(NO_KEY);
    expect(await client.adopt({ confirm: ['encryption'] })).toMatchObject({ adopted: ['encryption'] });
    await expect(client.start(TASK)).resolves.toBeDefined();
    await expect(stage.startWorker()).resolves.toBeDefined();
  });
});

describe('the record', () => {
  test('concurrent changes all apply', async () => {
    await stage.startWorker();
    const changes = [{ encrypted: true }, { generation: 7 }, { store: 'other' }];
    await Promise.all(
      changes.map((change) =>
        changeTeamRecord(stage.temporal, stage.cadre, (record) =>
          Promise.resolve({ encrypted: false, ...record, ...change }),
        ),
      ),
    );
    expect(await stage.record()).toEqual({ encrypted: true, generation: 7, store: 'other' });
  });

  test('a new note does not change it, and other content is reported', async () => {
    await stage.startWorker();
    const before = await stage.record();
    const schedule = stage.temporal.schedule.getHandle(teamRecordId(stage.cadre));
    await schedule.pause('Paused by a person');
    expect(await stage.record()).toEqual(before);
    await schedule.update((current) => ({ ...current, action: { ...current.action, args: ['other'] } }));
    await expect(stage.startWorker()).rejects.toMatchObject({ type: 'ConfigInvalid' });
  });
});
