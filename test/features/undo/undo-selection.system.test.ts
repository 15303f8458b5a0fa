// Undoes selections with a real server and a worker. Each test has its own tenant.
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { TaskSelection } from '../../../src/core/task/selection';
import {
  findSelectionUndo,
  listSelectionUndos,
} from '../../../src/features/undo/client/selection/read-report';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { Gates } from '../../support/gates';
import { longTest } from '../../support/long-test';

const gates = new Gates();
const undone: string[] = [];
const broken = new Set<string>();
const input = z.object({ order: z.string() });
const common = { description: 'Refunds an order', input };
const refund = defineAgent({
  ...common,
  name: 'refund',
  output: z.string(),
  act({ order }) {
    if (broken.has(`act ${order}`)) throw ApplicationFailure.nonRetryable('closed');
    return order;
  },
  async compensate({ input: { order }, output }) {
    if (broken.has(order)) throw ApplicationFailure.nonRetryable('closed');
    if (broken.has(`unknown ${order}`)) throw ApplicationFailure.nonRetryable('lost', 'OutcomeUnknown');
    gates.open(`begun ${order}`);
    if (order.startsWith('slow')) await gates.pass(order);
    if (output !== undefined) undone.push(order);
  },
});
const plain = defineTask({
  ...common,
  name: 'plain',
  async run(given, { call, receive }) {
    await call(refund, given);
    if (given.order === 'open') await receive('go');
    return 'done';
  },
});
const queued = defineTask({
  ...common,
  name: 'queued',
  queue: ({ order }) => order.slice(0, 1),
  run: (given, { call }) => call(refund, given),
});
const caller = defineTask({
  ...common,
  name: 'caller',
  async run(given, { call, receive }) {
    await receive('go');
    return call(queued, given);
  },
});
const mapper = defineTask({
  ...common,
  name: 'mapper',
  run: async (given, { map }) => (await map(plain, [given])).completed,
});
const holder = defineTask({
  ...common,
  name: 'holder',
  async run(given, { call, receive }) {
    await call(queued, given);
    await receive('go');
    return call(refund, { order: `${given.order} again` });
  },
});
const support = modelAgent({
  name: 'support',
  description: 'Helps',
  instructions: 'Help.',
  agents: [refund, { agent: plain, background: true }, { agent: caller, background: true }],
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    const [, name, order = ''] = /do (refund|plain|caller) (\w+)/.exec(text) ?? [];
    return role === 'user' && name ? { kind: 'answer', toolCalls: [{ name, input: { order } }] } : 'Done.';
  }),
});

let cli: CliStage;
let client: CadreClient;
let stopWorker: () => Promise<void>;

beforeAll(async () => {
  installRuntime('ERROR');
  cli = await CliStage.start();
  client = await cli.client();
  const connection = await NativeConnection.connect({ address: cli.server.address });
  const ledger = new FileLedger(join(cli.folder.path, 'ledger.db'));
  const team = defineTeam({
    cadre: 'cadre',
    agents: [refund, support],
    tasks: [plain, queued, caller, mapper, holder],
  });
  const worker = await CadreWorker.create({
    agents: team.agents ?? [],
    tasks: team.tasks ?? [],
    ledger,
    connection,
    artifacts: client.artifacts,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  stopWorker = async () => {
    worker.shutdown();
    await running;
    await Promise.all([connection.close(), ledger.close()]);
  };
});
afterAll(async () => {
  gates.openAll();
  await stopWorker();
  await cli.close();
});
beforeEach(() => void (undone.length = 0));

async function complete(task: string, tenant: string, ...orders: string[]): Promise<void> {
  for (const order of orders) await (await client.start(task, { order }, { id: order, tenant })).result();
}

/** Waits until the server's list has caught up. */
async function preview(selection: TaskSelection, runs: number, left = 0) {
  await until(async () => {
    const found = await client.previewUndo(selection);
    return found.runs.length === runs && found.left.length === left;
  }, 20_000);
  return client.previewUndo(selection);
}

async function startUndo(selection: TaskSelection, runs: number, atOnce?: number) {
  const { token } = await preview(selection, runs);
  return { ...(await client.undo(selection, { token, atOnce })), token };
}

async function resolve(order: string): Promise<void> {
  broken.delete(order);
  await until(async () => (await client.inbox()).length === 1);
  for (const { task, step } of await client.inbox()) await client.task(task).resolve(step, 'retry');
}

test('the printed command undoes only the runs that were shown, newest first and once', async () => {
  await complete('plain', 'shown', 's1', 's2');
  await complete('plain', 'other', 'o1');
  const open = await client.start('plain', { order: 'open' }, { id: 'open', tenant: 'shown' });
  await preview({ tenant: 'shown' }, 2, 1);
  const flags = ['undo', '--tenant', 'shown', '--since', '1h', '--at-once', '1', '--no-worker'];
  const { stdout } = await cli.run(flags);
  expect(stdout).toMatch(
    /s2: 1 effect\n {2}s1: 1 effect\n.*\n {2}2 steps of refund\n.*\n {2}open: it still runs/,
  );
  await open.send('go');
  await open.result();
  const command = /cadre (undo .*)/.exec(stdout)?.[1]?.split(' ') ?? [];
  const token = command.at(-1) ?? '';
  const confirm = ['--yes', '--token', token, '--no-worker'];
  const refused = [
    ['undo'],
    ['undo', ...confirm],
    [...flags, '--yes'],
    ['undo', '--tenant', 'shown', ...confirm],
    [...command, '--task', 'plain'],
    [...command, '--cadre', 'other'],
    [...command, 's1'],
  ];
  for (const wrong of refused) expect([wrong, (await cli.run(wrong)).code]).toEqual([wrong, 2]);
  await expect(client.previewUndo({ since: '1h', tennant: 'shown' } as TaskSelection)).rejects.toMatchObject({
    type: 'InputInvalid',
  });
  expect(undone).toEqual([]);
  for (const args of [command, [...flags, ...confirm], ['show', `undo-${token}`]])
    expect(await cli.json(args)).toMatchObject({ status: 'undone', undone: 2, counts: { undone: 2 } });
  expect(undone).toEqual(['s2', 's1']);
  expect((await preview({ tenant: 'shown' }, 1, 2)).left).toMatchObject([
    { reason: 'undone' },
    { reason: 'undone' },
  ]);
  await until(async () => (await listSelectionUndos(client).next()).done === false);
});

longTest(
  'the parts of a preview share one read of each history, and describe no workflow twice',
  async () => {
    const ids = ['counted1', 'counted2', 'counted3'];
    await complete('plain', 'counted', ...ids);
    await preview({ tenant: 'counted' }, ids.length);
    const listReads = async (work: () => Promise<unknown>): Promise<string[][]> => {
      const spies = (['getWorkflowExecutionHistory', 'describeWorkflowExecution'] as const).map((method) =>
        jest.spyOn(client.temporal.workflowService, method),
      );
      await work();
      const read = spies.map(({ mock }) => mock.calls.map(([{ execution }]) => execution?.workflowId ?? ''));
      for (const spy of spies) spy.mockRestore();
      return read.map((all) => all.filter((id) => id.startsWith('counted')).sort());
    };
    const listRelatives = (id: string): string[] => [id, `${id}.fork-1`, `${id}.resume`];
    const [histories, described] = await listReads(() => client.previewUndo({ tenant: 'counted' }));
    // The selection also reads each history, because the memo of a task without model calls has no labels.
    expect(histories).toEqual(ids.flatMap((id) => [id, id]));
    expect(described).toEqual(ids.flatMap(listRelatives));
    const ofOne = await listReads(() => client.task('counted1').previewUndo());
    expect(ofOne).toEqual([['counted1'], listRelatives('counted1')]);
  },
);

longTest(
  'an undo that waits for a person frees its slot, and holds the tasks that had its key before',
  async () => {
    const late = await client.start('caller', { order: 'a2' }, { id: 'a2', tenant: 'waits' });
    await complete('queued', 'waits', 'b1', 'a1');
    await late.send('go');
    await late.result();
    broken.add('a2');
    const undo = await startUndo({ tenant: 'waits' }, 3, 1);
    await until(async () => (await undo.report()).counts.undone === 1);
    expect((await undo.report()).runs.map(({ id, status }) => `${id} ${status}`)).toEqual([
      'a2 waiting',
      'a1 held',
      'b1 undone',
    ]);
    await resolve('a2');
    await undo.result();
    expect(undone).toEqual(['b1', 'a2', 'a1']);
  },
);

longTest(
  'five failures in a row stop the undo, and a repetition retries them and gets past hopeless runs',
  async () => {
    const hopeless = ['n1', 'n2', 'n3', 'n4', 'n5'];
    await complete('plain', 'outage', 'n7', 'n6', ...hopeless);
    for (const order of hopeless) broken.add(order);
    const { token, ...undo } = await startUndo({ tenant: 'outage' }, 7, 3);
    await expect(undo.result()).rejects.toThrow(/5 have failed in a row.*refund cannot be undone: closed/);
    expect(await undo.report()).toMatchObject({ status: 'failed', counts: { waiting: 5, pending: 2 } });
    for await (const { name } of client.artifacts.listRecords?.('undos') ?? [])
      expect(gunzipSync((await client.artifacts.recall(name)) ?? '').toString()).not.toContain('closed');
    await client.undo({ tenant: 'outage' }, { token });
    await until(async () => {
      const { counts } = await undo.report();
      return counts.undone === 2 && counts.waiting === 5;
    }, 60_000);
    broken.clear();
    expect(await (await client.undo({ tenant: 'outage' }, { token })).result()).toMatchObject({ undone: 7 });
    expect(undone.toSorted()).toEqual([...hopeless, 'n6', 'n7']);
  },
);

test('a repetition leaves an effect of unknown outcome to a person', async () => {
  await complete('plain', 'unknown', 'u1', 'u2');
  broken.add('u1').add('unknown u2');
  const { token, ...undo } = await startUndo({ tenant: 'unknown' }, 2);
  await until(async () => (await undo.report()).counts.waiting === 2, 60_000);
  broken.clear();
  await client.undo({ tenant: 'unknown' }, { token });
  await until(async () => (await undo.report()).counts.undone === 1, 60_000);
  await until(async () => /decide this singly/.test((await undo.report()).runs[0]?.message ?? ''), 60_000);
  expect(undone).toEqual(['u1']);
  await client.task('u2.resume').resolve('refund', 'retry');
  await undo.result();
});

longTest('a cancellation stops only further starts, and a repetition continues', async () => {
  await complete('plain', 'stops', 'c1', 'slow1');
  const undo = await startUndo({ tenant: 'stops' }, 2, 1);
  await gates.pass('begun slow1');
  expect(await cli.json(['cancel', undo.id])).toMatchObject({ cancelRequested: true });
  gates.open('slow1');
  await expect(undo.result()).rejects.toMatchObject({ type: 'UndoIncomplete' });
  expect(await undo.report()).toMatchObject({ status: 'cancelled', counts: { undone: 1, pending: 1 } });
  await (await client.undo({ tenant: 'stops' }, { token: undo.token })).result();
  expect(undone).toEqual(['slow1', 'c1']);
});

test('a deleted task leaves no id, fails the undo, and holds the older tasks of its key', async () => {
  await complete('queued', 'gone', 'e1', 'd1', 'd2');
  const { token } = await preview({ tenant: 'gone' }, 3);
  await client.delete('d2');
  await until(() =>
    client
      .task('d2')
      .describe()
      .then(
        () => false,
        () => true,
      ),
  );
  const { code, stdout } = await cli.run([
    'undo',
    '--tenant',
    'gone',
    '--yes',
    '--token',
    token,
    '--no-worker',
  ]);
  expect([code, undone]).toEqual([1, ['e1']]);
  expect(stdout).toMatch(/\(deleted\): failed.*deleted.*\n {2}d1: held up/);
  for await (const { name } of client.artifacts.listRecords?.('undos') ?? [])
    expect(gunzipSync((await client.artifacts.recall(name)) ?? '').toString()).not.toMatch(/\bd2\b/);
});

longTest('a batch whose rows were retried after the preview needs a new one', async () => {
  const options = { id: 'rows', task: 'plain', tenant: 'rows', rows: [{ order: 'r1' }, { order: 'r2' }] };
  broken.add('act r2');
  for await (const _ of await client.batch(options));
  const { token } = await preview({ tenant: 'rows' }, 1);
  broken.clear();
  for await (const _ of await client.batch({ ...options, retryFailed: true }));
  await expect((await client.undo({ tenant: 'rows' }, { token })).result()).rejects.toThrow(/has run again/);
  expect(undone).toEqual([]);
  expect(await (await startUndo({ tenant: 'rows' }, 1)).result()).toMatchObject({ undone: 2 });
});

longTest('a map is undone through its caller, which waits if a row does', async () => {
  await complete('mapper', 'maps', 'm1');
  const selection = { tenant: 'maps', task: 'plain' };
  await until(async () => (await preview(selection, 1)).runs[0]?.called?.length === 1);
  broken.add('m1');
  const undo = await startUndo(selection, 1);
  await until(async () => (await undo.report()).counts.waiting === 1);
  await resolve('m1');
  expect([(await undo.result()).runs[0]?.id, undone]).toEqual(['m1', ['m1']]);
});

longTest('a repetition retries the waiting rows of a map', async () => {
  await complete('mapper', 'repeats', 'm2');
  const selection = { tenant: 'repeats', task: 'mapper' };
  broken.add('m2');
  const { token, ...undo } = await startUndo(selection, 1);
  await until(async () => /closed/.test((await undo.report()).runs[0]?.message ?? ''), 60_000);
  broken.clear();
  await (await client.undo(selection, { token })).result();
  expect(undone).toEqual(['m2']);
});

longTest('turns are undone in order, and the preview names the later ones that stay', async () => {
  const ids: string[] = [];
  for (const text of ['do refund t1', 'do refund t2', 'Thanks']) {
    const turn = await client.thread('ada', { agent: 'support', tenant: 'chat' }).send(text);
    await turn.result();
    ids.push(turn.id);
  }
  expect(await preview({ tenant: 'chat' }, 2, 1)).toMatchObject({
    runs: [
      { id: ids[1], after: [] },
      { id: ids[0], after: [0] },
    ],
    left: [{ id: ids[2], reason: 'nothingToUndo' }],
    laterTurns: [ids[2]],
  });
  await (
    await client.undo({ tenant: 'chat' }, { token: (await preview({ tenant: 'chat' }, 2, 1)).token })
  ).result();
  expect(undone).toEqual(['t2', 't1']);
});

longTest('a job is undone through its turn, which is left alone while the job runs', async () => {
  const turn = await client.thread('bob', { agent: 'support', tenant: 'jobs' }).send('do plain open');
  await turn.result();
  const selection = { tenant: 'jobs', agent: 'refund' };
  await until(async () =>
    /its job .* still runs/.test((await preview(selection, 0, 1)).left[0]?.message ?? ''),
  );
  await client.task((await preview(selection, 0, 1)).left[0]?.called?.[0] ?? '').send('go');
  const { preview: shown } = await (await startUndo(selection, 1)).result();
  expect(shown.runs).toMatchObject([{ id: turn.id, onlyAsCaller: true }]);
  expect(shown.undoes).toContainEqual({ name: 'refund', count: 1 });
  expect(undone).toEqual(['open']);
});

longTest(
  'a turn has the place of its job in the order of a key, and later turns still go first',
  async () => {
    const thread = client.thread('kim', { agent: 'support', tenant: 'late' });
    for (const text of ['do caller k2', 'do refund later']) await (await thread.send(text)).result();
    await complete('queued', 'late', 'k1');
    const job = client.task(
      (await preview({ tenant: 'late', task: 'caller' }, 0, 1)).left[0]?.called?.[0] ?? '',
    );
    await job.send('go');
    await job.result();
    await (await startUndo({ tenant: 'late', agent: 'refund' }, 3)).result();
    expect(undone).toEqual(['later', 'k2', 'k1']);
  },
);

longTest('an undo behind a task that waits for a message frees its slot', async () => {
  await complete('queued', 'behind', 'g1', 'h1');
  const open = await client.start('holder', { order: 'h2' }, { id: 'h2', tenant: 'behind' });
  await until(async () => (await open.describe()).state.stack?.length === 1);
  const { token } = await preview({ tenant: 'behind' }, 2, 1);
  const undo = await client.undo({ tenant: 'behind' }, { token, atOnce: 1 });
  await until(async () => (await undo.report()).counts.undone === 1, 20_000);
  await open.send('go');
  await undo.result();
  expect(undone).toEqual(['g1', 'h1']);
});

test('a fork is undone before its original, and their shared step once', async () => {
  const original = await client.start('holder', { order: 'f1' }, { id: 'f1', tenant: 'forks' });
  await original.send('go');
  await original.result();
  let number = 0;
  for await (const event of original.events()) if (event.type === 'stepCompleted') number ||= event.number;
  const fork = client.task((await client.fork('f1', { at: { number }, repeatEffects: true })).id);
  await fork.send('go');
  await fork.result();
  const { runs } = await (await startUndo({ tenant: 'forks', task: 'holder' }, 2)).result();
  expect(runs.map(({ id }) => id)).toEqual(['f1.fork-1', 'f1']);
  expect(undone).toEqual(['f1 again', 'f1 again', 'f1']);
});

longTest('a replaced turn is undone after its replacement, and the report omits idle turns', async () => {
  const thread = client.thread('eve', { agent: 'support', tenant: 'edits' });
  await (await thread.send('Hello')).result();
  await (await thread.send('do refund x1', { id: 'first' })).result();
  await (await thread.send('do refund x2', { replaces: 'first' })).result();
  const { token, id, laterTurns } = await preview({ tenant: 'edits' }, 2, 1);
  await (await client.undo({ tenant: 'edits' }, { token })).result();
  expect([undone, laterTurns]).toEqual([['x2', 'x1'], []]);
  expect((await cli.run(['show', id])).stdout.trim()).toBe(`${id} has completed: 2 of 2 undone (2 steps).`);
});

test('prune removes old previews', async () => {
  const other = await cli.client('pruned');
  const { id } = await other.previewUndo({ since: '1h' });
  expect((await other.prune({ olderThan: '1h', remove: true })).undos).toBeUndefined();
  expect((await other.prune({ olderThan: 0, remove: true })).undos).toEqual([id]);
  expect(await findSelectionUndo(other, id)).toBeUndefined();
});
