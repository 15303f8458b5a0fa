// Retries and cancels selections with a real server and a worker. Each test has its own tenant.
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { TaskHandle } from '../../../src/assembly/task-handle';
import type { BulkPreview } from '../../../src/client';
import { openQuestions } from '../../../src/core/task/details';
import { findBulkReport } from '../../../src/features/bulk/client/read-report';
import { StoredUndos } from '../../../src/features/undo/client/selection/stored-undos';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { ScriptedModel } from '../../../src/testing/scripted-model';
import { mapConcurrently } from '../../../src/util/map-concurrently';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { longTest } from '../../support/long-test';
import { rounds } from '../../support/size';

const WAIT = 60_000;
/** Entries such as `act a1`, `charge a1` and `undo a1`. */
const broken = new Set<string>();
const effects: string[] = [];
const input = z.object({ order: z.string() });
const common = { description: 'Pays an order', input };
const retry = { maximumAttempts: 1 };

function fail(what: string): void {
  if (broken.has(what)) throw new Error('The bank is down');
}

const pay = defineAgent({
  ...common,
  name: 'pay',
  output: z.string(),
  policy: { retry },
  compensation: { retry },
  async act({ order }, { once }) {
    fail(`act ${order}`);
    await once('charge', () => {
      effects.push(`charge ${order}`);
      fail(`charge ${order}`);
    });
    return order;
  },
  compensate({ input: { order } }) {
    fail(`undo ${order}`);
    effects.push(`undo ${order}`);
  },
});
const ship = defineTask({
  ...common,
  name: 'ship',
  run: (given, { call }) => call(pay, given, { kind: 'retryable' }),
});
const plain = defineTask({ ...common, name: 'plain', run: (given, { call }) => call(pay, given) });
const approved = defineTask({
  ...common,
  name: 'approved',
  run: (given, { call }) => call(pay, given, { approval: true }),
});
const open = defineTask({
  ...common,
  name: 'open',
  async run(given, { call, receive }) {
    await call(pay, given, given.order === 'pivot' ? { kind: 'pivot' } : {});
    await receive('go');
    return call(pay, given, { approval: true });
  },
});
const mapper = defineTask({
  ...common,
  name: 'mapper',
  run: async (given, { map }) => (await map(approved, [given])).completed,
});
const support = modelAgent({
  name: 'support',
  description: 'Helps',
  instructions: 'Help.',
  agents: [open, { agent: ship, background: true }],
  model: ScriptedModel.imitate('openai/gpt-6-luna', ({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    const [, name, order = ''] = /^do (open|ship) (\w+)/.exec(text) ?? [];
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
  const { agents, tasks } = defineTeam({
    cadre: 'cadre',
    agents: [pay, support],
    tasks: [ship, plain, approved, open, mapper],
  });
  const { artifacts } = client;
  const worker = await CadreWorker.create({
    agents,
    tasks,
    ledger,
    connection,
    artifacts,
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
  await stopWorker();
  await cli.close();
});
afterEach(() => jest.restoreAllMocks());

function start(
  task: string,
  tenant: string,
  order: string,
  ...breaks: string[]
): Promise<TaskHandle<unknown>> {
  for (const what of breaks) broken.add(`${what} ${order}`);
  return client.start(task, { order }, { id: order, tenant });
}

/** Waits until the server's list has caught up. */
async function preview(
  action: 'Retry' | 'Cancel',
  tenant: string,
  items: number,
  left = 0,
): Promise<BulkPreview> {
  let found!: BulkPreview;
  await until(async () => {
    found = await client[`preview${action}`]({ tenant });
    return found.items.length === items && found.left.length === left;
  }, WAIT);
  return found;
}

/** Waits for an approval, or a failure of this type. Returns its step. */
async function untilWaiting(id: string, type: string): Promise<string> {
  let step: string | undefined;
  await until(async () => {
    const questions = openQuestions((await client.task(id).describe()).state);
    step = questions.find((one) => (one.kind === 'parked' ? one.failure.type : one.kind) === type)?.step;
    return step !== undefined;
  }, WAIT);
  return step ?? '';
}

const effectsOf = (order: string): string[] => effects.filter((one) => one.endsWith(` ${order}`));
const isCancelled = async (id: string): Promise<boolean> =>
  (await client.temporal.workflow.getHandle(id).describe()).raw.workflowExtendedInfo?.cancelRequested ===
  true;

test('cadre retry retries the listed steps and compensations once, and only lists the rest', async () => {
  await start('ship', 'other', 'a0', 'act');
  const shipped = await start('ship', 'a', 'a1', 'act');
  const paid = await start('plain', 'a', 'a2', 'undo');
  await paid.result();
  const undo = await paid.undo();
  await start('approved', 'a', 'a3');
  await start('plain', 'a', 'a4', 'act');
  const { token, items, left } = await preview('Retry', 'a', 2, 2);
  expect(items.map(({ id }) => id).sort()).toEqual(['a1', 'a2.resume']);
  expect(left).toMatchObject([
    { id: 'a3', reason: 'needsDecision', command: expect.stringContaining('cadre answer a3') },
    { id: 'a4', reason: 'ended', command: expect.stringContaining('cadre fork a4') },
  ]);
  const shown = await cli.run(['retry', '--tenant', 'a']);
  expect(shown.stdout).toContain('This retries 2 steps of 2 tasks. Left alone: 2.');
  expect(shown.stdout).toContain(`cadre retry --tenant a --yes --token ${token}`);

  await start('ship', 'a', 'a5', 'act');
  await untilWaiting('a5', 'Error');
  broken.clear();
  const done = await cli.run(['retry', '--tenant', 'a', '--yes', '--token', token, '--json']);
  expect([done.code, JSON.parse(done.stdout).counts.requested]).toEqual([0, 2]);
  await Promise.all([shipped.result(), undo.result()]);
  expect(await client.retry({ tenant: 'a' }, { token })).toMatchObject({
    complete: true,
    counts: { unneeded: 2 },
  });
  expect(['a0', 'a1', 'a2', 'a3', 'a5'].flatMap(effectsOf)).toEqual(['charge a1', 'charge a2', 'undo a2']);
});

test('a bulk retry never repeats an effect of unknown outcome, but a single one does', async () => {
  const task = await start('ship', 'b', 'b1', 'charge');
  const { token } = await preview('Retry', 'b', 1);
  broken.clear();
  await client.retry({ tenant: 'b' }, { token });
  const step = await untilWaiting('b1', 'OutcomeUnknown');
  const again = await cli.run(['retry', '--tenant', 'b', '--yes', '--token', token]);
  expect([again.code, again.stdout]).toEqual([1, expect.stringContaining(`cadre answer b1 ${step}`)]);
  expect((await preview('Retry', 'b', 0, 1)).left).toMatchObject([{ reason: 'needsDecision', step }]);
  await preview('Cancel', 'b', 0, 1);
  expect(effectsOf('b1')).toEqual(['charge b1']);
  await task.resolve(step, 'retry');
  await task.result();
  expect(effectsOf('b1')).toEqual(['charge b1', 'charge b1']);
});

test('the task refuses a bulk retry if its step has failed again just before the request', async () => {
  const task = await start('ship', 'c', 'c1', 'act');
  const { token } = await preview('Retry', 'c', 1);
  const retryWait = task.retryWait.bind(task);
  jest.spyOn(TaskHandle.prototype, 'retryWait').mockImplementationOnce(async (step, wait, note) => {
    await task.resolve(step, 'retry');
    await untilWaiting('c1', 'Error');
    return retryWait(step, wait, note);
  });
  expect(await client.retry({ tenant: 'c' }, { token })).toMatchObject({
    complete: false,
    counts: { changed: 1 },
  });
});

longTest('a failed or interrupted retry is reported, and a repeat does the rest', async () => {
  const tasks = [await start('ship', 'd', 'd1', 'act'), await start('ship', 'd', 'd2', 'act')];
  const { token } = await preview('Retry', 'd', 2);
  broken.clear();
  const run = (signal?: AbortSignal) => client.retry({ tenant: 'd' }, { token, signal });
  expect(await run(AbortSignal.abort())).toMatchObject({ complete: false, counts: { pending: 2 } });
  jest.spyOn(TaskHandle.prototype, 'retryWait').mockRejectedValueOnce(new Error('refused'));
  expect(await run()).toMatchObject({ complete: false, counts: { requested: 1, failed: 1 } });
  expect((await findBulkReport(client, `retry-${token}`))?.counts).toMatchObject({ requested: 1, failed: 1 });
  expect(await run()).toMatchObject({ complete: true, counts: { requested: 1, unneeded: 1 } });
  expect((await findBulkReport(client, `retry-${token}`))?.counts).toMatchObject({ requested: 2, failed: 0 });
  await Promise.all(tasks.map((task) => task.result()));
});

test('cadre cancel cancels the listed tasks, except those that wait for a decision by then', async () => {
  const [first, second] = [await start('open', 'e', 'e1'), await start('open', 'e', 'e2')];
  await start('open', 'e', 'pivot');
  await start('approved', 'e', 'e3');
  await start('mapper', 'e', 'e4');
  await until(async () => ['e1', 'e2', 'pivot'].flatMap(effectsOf).length === 3, WAIT);
  const { token, left } = await preview('Cancel', 'e', 2, 3);
  expect(left.map(({ id, reason }) => `${id} ${reason}`)).toEqual([
    'e4 needsDecision',
    'e3 needsDecision',
    'pivot refused',
  ]);
  await second.send('go');
  await untilWaiting('e2', 'approval');
  const done = await cli.run(['cancel', '--tenant', 'e', '--yes', '--token', token]);
  expect([done.code, done.stdout]).toEqual([
    1,
    expect.stringContaining('1 of 2 tasks asked to stop, 1 changed'),
  ]);
  await expect(first.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect(effectsOf('e1')).toEqual(['charge e1', 'undo e1']);
  expect(await Promise.all(['e2', 'e3', 'e4', 'pivot'].map(isCancelled))).not.toContain(true);
  expect((await client.cancel({ tenant: 'e' }, { token })).counts).toMatchObject({ unneeded: 1, changed: 1 });
});

longTest('a thread continues after its turn and its job are cancelled', async () => {
  broken.add('act f1');
  const thread = client.thread('ada', { agent: 'support', tenant: 'f' });
  await (await thread.send('do ship f1')).result();
  const turn = await thread.send('do open f2');
  await until(async () => effectsOf('f2').length === 1, WAIT);
  const queued = await thread.send('Hello');
  const { token } = await preview('Cancel', 'f', 2);
  expect((await client.cancel({ tenant: 'f' }, { token })).counts.requested).toBe(2);
  await expect(turn.result()).rejects.toMatchObject({ type: 'Cancelled' });
  expect([await queued.result(), effectsOf('f2')]).toEqual(['Done.', ['charge f2', 'undo f2']]);
  await until(async () => (await thread.jobs())[0]?.status === 'cancelled', WAIT);
});

test('a token confirms only its own command and selection', async () => {
  const { token } = await client.previewRetry({ tenant: 'g' });
  const refused = { type: 'InputInvalid' };
  await expect(client.cancel({ tenant: 'g' }, { token })).rejects.toMatchObject(refused);
  await expect(client.undo({ tenant: 'g' }, { token })).rejects.toMatchObject(refused);
  await expect(client.retry({ tenant: 'h' }, { token })).rejects.toMatchObject(refused);
  await expect(client.previewCancel({})).rejects.toMatchObject(refused);
  await expect(client.previewCancel({ tenants: 'g', since: '1h' } as object)).rejects.toMatchObject(refused);
});

test('a deletion removes the id from the stored list, and prune removes the list', async () => {
  await start('ship', 'i', 'secret-order', 'act');
  await preview('Retry', 'i', 1);
  const readLists = async (): Promise<string> => {
    let text = '';
    for await (const { name } of client.artifacts.listRecords?.('undos') ?? [])
      text += gunzipSync((await client.artifacts.recall(name)) ?? '').toString();
    return text;
  };
  expect(await readLists()).toContain('secret-order');
  await new StoredUndos(client).erase(['secret-order']);
  expect(await readLists()).not.toContain('secret-order');
  const other = await cli.client('pruned');
  const old = await other.previewCancel({ since: '1h' });
  expect((await other.prune({ olderThan: 0, remove: true })).undos).toEqual([`cancel-${old.token}`]);
  await expect(other.cancel({ since: '1h' }, { token: old.token })).rejects.toMatchObject({
    type: 'InputInvalid',
  });
});

test.each([
  ['retry', 'Expected a selection to retry'],
  ['retry a1 --tenant a', 'cannot be combined'],
  ['retry --tenant a --note x', 'need the id of one task'],
  ['retry --tenant a --yes', '--token'],
  ['cancel', 'Expected an id or a selection to cancel'],
  ['cancel a0 --tenant a', 'cannot be combined'],
  ['cancel --tenant a --undo', '--undo cannot be combined'],
  ['cancel --tenant a --token 1', '--token needs --yes'],
])('`cadre %s` is refused', async (line, message) => {
  const { code, stdout } = await cli.run(line.split(' '));
  expect([code, stdout]).toEqual([2, expect.stringContaining(message)]);
});

longTest('the rows of a batch are retried as tasks, and stop with their batch', async () => {
  for (const order of ['j1', 'j2']) broken.add(`act ${order}`);
  const batch = await client.batch({
    task: 'ship',
    rows: [{ order: 'j1' }, { order: 'j2' }],
    id: 'j',
    tenant: 'j',
  });
  const { token } = await preview('Retry', 'j', 2);
  broken.delete('act j1');
  await client.retry({ tenant: 'j' }, { token });
  await until(async () => effectsOf('j1').length === 1, WAIT);
  const cancellation = await preview('Cancel', 'j', 1);
  await client.cancel({ tenant: 'j' }, { token: cancellation.token });
  await until(async () => (await batch.status()).status === 'cancelled', WAIT);
  expect(effectsOf('j1')).toHaveLength(1);
});

longTest(
  'one confirmation retries many tasks',
  async () => {
    const orders = Array.from({ length: rounds(25, 1000) }, (_, index) => `many${index}`);
    const tasks = await mapConcurrently(orders, 10, (order) => start('ship', 'many', order, 'act'));
    await mapConcurrently(orders, 1, (order) => untilWaiting(order, 'Error'));
    const { token } = await preview('Retry', 'many', orders.length);
    broken.clear();
    expect((await client.retry({ tenant: 'many' }, { token })).counts.requested).toBe(orders.length);
    await mapConcurrently(tasks, 10, (task) => task.result());
    expect(effects.filter((one) => one.startsWith('charge many'))).toHaveLength(orders.length);
  },
  1_200_000,
);
