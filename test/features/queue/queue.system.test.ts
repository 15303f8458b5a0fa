// Tasks with `queue` on a real server. A run of a task continues as new after 40 events.
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { defineTask, step } from '../../../src';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { LEAVE_SIGNAL, QUEUE_SIGNAL } from '../../../src/core/naming/names';
import { opaqueName } from '../../../src/core/naming/opaque-names';
import { queueId } from '../../../src/core/task/queue';
import type { TaskState } from '../../../src/core/event-log/state';
import { joinQueueActivity } from '../../../src/features/queue/worker/join-queue';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { logOf } from '../../support/team-processes';
import { unlessNotFound } from '../../../src/client/connection/grpc-status';

let log: string[];
let key: string;
/** Names whose compensations wait for the gate `undo NAME`. */
let slowUndos: string[];
let gates: Gates;

const write = agent('write', (name) => log.push(String(name)), {
  async compensate({ input }) {
    log.push(`undoing ${String(input)}`);
    if (slowUndos.includes(String(input))) await gates.pass(`undo ${String(input)}`);
    log.push(`undone ${String(input)}`);
  },
});
const echo = agent('echo', (input) => input);

const input = z.object({
  key: z.string(),
  name: z.string(),
  waits: z.boolean().default(false),
  fails: z.boolean().default(false),
  steps: z.number().default(0),
});
const common = { description: 'Works', input, queue: (given: { key: string }) => given.key };
const sync = defineTask({
  ...common,
  name: 'sync',
  async run({ name, waits, steps }, { call, receive }) {
    await call(write, name);
    for (let count = 0; count < steps; count += 1) await call(echo, count);
    if (waits) await receive('go');
    return name;
  },
});
const planned = defineTask({ ...common, name: 'planned', plan: ({ name }) => step(write, name) });
const outer = defineTask({
  ...common,
  name: 'outer',
  run: ({ key: own, name }, { call }) => call(sync, { key: name === 'same' ? own : 'other', name }),
});
const keyless = defineTask({
  name: 'keyless',
  description: 'Works',
  input,
  run: (given, { call }) => call(sync, given),
});
const caller = defineTask({
  name: 'caller',
  description: 'Calls tasks with keys',
  input,
  async run({ key: own, name, steps, fails }, { call, receive }) {
    const calls = Promise.all([1, 2].map(() => call(sync, { key: own, name })));
    for (let count = 0; count < steps; count += 1) await call(echo, count);
    await Promise.all([calls, receive('go')]);
    if (fails) await call(sync, { key: 'other', name: 'other' });
  },
});
const idle = defineTask({ ...common, name: 'idle', run: (_given, { receive }) => receive('go') });
const wrong = defineTask({ ...common, name: 'wrong', queue: () => undefined as never, run: () => 1 });

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([write, echo], {
    tasks: [sync, planned, outer, keyless, caller, idle, wrong],
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 40 }],
  });
});
afterAll(() => cadre.close());
beforeEach(() => void ([log, key, slowUndos, gates] = [[], `customer ${randomUUID()}`, [], new Gates()]));
afterEach(() => gates.openAll());

type Task = TaskHandle<unknown>;
type Options = Parameters<ServerCadre['client']['start']>[2] & object;

const workflowOf = ({ id }: { id: string }) => cadre.client.temporal.workflow.getHandle(id);
const queueOf = (tenant?: string) => workflowOf({ id: queueId('cadre', opaqueName(key), tenant) });
const stateOf = async (task: Task): Promise<TaskState> => (await task.describe()).state;
const eventsOf = ({ id }: Task) => logOf(cadre.client.task(id));

/** Starts a task, and waits until its queue has told it its place. */
async function join(name: string, more: object = {}, options?: Options, type = 'sync'): Promise<Task> {
  const task: Task = await cadre.client.start(type, { key, name, ...more }, options);
  await until(async () => Object.keys((await stateOf(task)).queue ?? {}).length > 1);
  return task;
}

/** Starts a task that holds the key until it gets the message `go`. */
async function hold(name: string, more: object = {}): Promise<Task> {
  const task = await join(name, { waits: true, ...more });
  await until(async () => (await stateOf(task)).steps['receive']?.kind === 'suspended');
  return task;
}

const waitsFor = (task: Task, { id }: { id: string }) =>
  until(async () => (await stateOf(task)).queue?.behind === id);

/** Returns the result or the error. Checks that the workflow and the log have the same state. */
async function end(task: Task): Promise<unknown> {
  const result = await task.result().catch((error: unknown) => error);
  const { state } = await workflowOf(task).query<{ state: TaskState }>('state');
  expect(await stateOf(task)).toEqual(state);
  return result;
}

async function blockingTasks(): Promise<string[]> {
  return (await cadre.client.inbox()).flatMap(({ kind, task }) => (kind === 'blocksQueue' ? [task] : []));
}

test('tasks of one key run in order, and the queue ends with the last one', async () => {
  const a = await hold('a');
  const b = await join('b', {}, {}, 'planned');
  const c = await join('c');
  expect(await c.describe()).toMatchObject({
    state: { queue: { behind: b.id } },
    queueHolder: { id: a.id, needsResume: false },
  });
  await until(async () => (await c.describe()).pending.length === 0);
  expect(log).toEqual(['a']);
  await a.send('go', null);
  for (const task of [a, b, c]) await end(task);
  expect(log).toEqual(['a', 'b', 'c']);
  expect((await eventsOf(b)).filter(({ type }) => type.endsWith('queued'))).toMatchObject([
    { type: 'queued', behind: a.id },
    { type: 'dequeued' },
  ]);
  await queueOf().result();
  expect(await end(await join('d'))).toBe('d');
});

test('other keys and other tenants do not wait', async () => {
  const a = await hold('a');
  expect(await end(await join('b', { key: 'another' }))).toBe('b');
  expect(await end(await join('c', {}, { tenant: 'acme' }))).toBe('c');
  await a.cancel();
  await end(a);
});

test('a waiting task leaves when it is cancelled or out of time, and a resume joins again', async () => {
  const a = await hold('a');
  const b = await join('b');
  const c = await join('c');
  await b.cancel();
  await end(b);
  expect((await stateOf(b)).phase.kind).toBe('cancelled');
  await waitsFor(c, a);
  const late = await cadre.client.start('sync', { key, name: 'late' }, { budget: { wallTime: 1500 } });
  expect(await end(late)).toMatchObject({ type: 'BudgetReached' });
  const raised = await late.resume({ budget: { wallTime: '1 hour' } });
  await waitsFor(raised, c);
  await a.send('go', null);
  expect(await end(raised)).toBe('late');
  expect(log).toEqual(['a', 'c', 'late']);
});

test('a terminated holder blocks and is in the inbox until it is resumed', async () => {
  const a = await hold('a');
  const b = await join('b');
  await workflowOf(a).terminate();
  await until(async () => (await blockingTasks()).includes(a.id));
  expect((await b.describe()).queueHolder).toEqual({ id: a.id, needsResume: true });
  await expect(cadre.client.delete(a.id)).rejects.toThrow(/resume/);
  expect(log).toEqual(['a']);
  const resumed = await cadre.client.resumeSaga(a.id);
  expect(await end(b)).toBe('b');
  expect(await end(resumed)).toMatchObject({ type: 'TerminatedBefore' });
  expect(log).toEqual(['a', 'undoing a', 'undone a', 'b']);
  expect(await blockingTasks()).toEqual([]);
});

test('a task that a full queue refuses fails with QueueFull', async () => {
  const a = await hold('a');
  const b = await join('b');
  await workflowOf(b).signal(QUEUE_SIGNAL, { type: 'full' });
  expect(await end(b)).toMatchObject({ type: 'QueueFull' });
  await a.cancel();
  await queueOf().result();
});

test('a terminated waiter is skipped', async () => {
  const a = await hold('a');
  const b = await join('b');
  const c = await join('c');
  await workflowOf(b).terminate();
  await a.send('go', null);
  expect(await end(c)).toBe('c');
  expect(log).toEqual(['a', 'c']);
});

test('a holder keeps its key when it continues as new', async () => {
  const a = await hold('a', { steps: 8 });
  expect((await eventsOf(a)).map(({ type }) => type)).toContain('continuedAsNew');
  const b = await join('b');
  await waitsFor(b, a);
  await a.send('go', null);
  expect([await end(a), await end(b)]).toEqual(['a', 'b']);
});

test('the undo of a completed task and a fork wait for their turns', async () => {
  const a = await join('a');
  await end(a);
  const b = await hold('b');
  const undo = cadre.client.task(`${a.id}.resume`);
  const undone = a.undo();
  await until(async () => (await stateOf(undo).catch(() => undefined))?.queue?.behind === b.id);
  const number = (await eventsOf(a)).find(({ type }) => type === 'dequeued')?.number ?? 0;
  const fork = cadre.client.task((await cadre.client.fork(a.id, { at: { number }, repeatEffects: true })).id);
  await waitsFor(fork, undo);
  expect(log).toEqual(['a', 'b']);
  await b.send('go', null);
  await Promise.all([undone, end(undo), end(fork)]);
  expect(log).toEqual(['a', 'b', 'undoing a', 'undone a', 'a']);
});

test("a called task runs with its caller's key, and is refused with another one", async () => {
  expect(await end(await join('same', {}, {}, 'outer'))).toBe('same');
  const message = (held: string) => ({ message: expect.stringContaining(`same key, but it holds ${held}`) });
  expect(await end(await join('differs', {}, {}, 'outer'))).toMatchObject(message('another one'));
  expect(log).toEqual(['same']);
});

test('a caller without a key waits for that of its calls across runs, and keeps it until it is undone', async () => {
  const a = await hold('a');
  const b = await join('b', { steps: 8, fails: true }, {}, 'caller');
  await until(async () => (await stateOf(b)).steps['receive']?.kind === 'suspended');
  expect((await eventsOf(b)).map(({ type }) => type)).toContain('continuedAsNew');
  expect(log).toEqual(['a']);
  await a.send('go', null);
  await until(() => log.length === 3);
  const c = await join('c', {}, {}, 'keyless');
  await waitsFor(c, b);
  await b.send('go', null);
  expect(await end(b)).toMatchObject({ message: expect.stringContaining('it holds another one') });
  expect(await end(c)).toBe('c');
  expect(log.slice(-2)).toEqual(['undone b', 'c']);
});

test('a caller that is cancelled while it waits for a key leaves the queue', async () => {
  const a = await hold('a');
  const b = await join('b', {}, {}, 'keyless');
  const c = await join('c');
  await b.cancel();
  await end(b);
  expect((await stateOf(b)).phase.kind).toBe('cancelled');
  await waitsFor(c, a);
  await a.send('go', null);
  await end(c);
  expect(log).toEqual(['a', 'c']);
});

test('a row cannot take the key of a task that it calls', async () => {
  const batch = await cadre.client.batch({ task: 'keyless', rows: [{ key, name: 'a' }] });
  expect(JSON.stringify(await batch.results().next())).toContain('cannot wait for a key');
  expect(log).toEqual([]);
});

test('a terminated holder with nothing to undo frees its key', async () => {
  const a = await join('a', {}, {}, 'idle');
  const b = await join('b');
  await workflowOf(a).terminate();
  expect(await end(b)).toBe('b');
});

test('a queue that keeps continuing as new still checks its holder', async () => {
  const a = await join('a', {}, {}, 'idle');
  const b = await join('b');
  await workflowOf(a).terminate();
  const runs = new Set<string>();
  await until(async () => {
    const noise = Array.from({ length: 5 }, () => queueOf().signal(LEAVE_SIGNAL, null).catch(unlessNotFound));
    await Promise.all(noise);
    runs.add((await queueOf().describe()).runId);
    return log.includes('b');
  });
  expect(await end(b)).toBe('b');
  expect(runs.size).toBeGreaterThan(1);
});

test('a task without a valid key fails before its first step', async () => {
  expect(await end(await cadre.client.start('wrong', { key, name: 'a' }))).toMatchObject({
    type: 'InputInvalid',
    message: expect.stringContaining('`queue` of the task "wrong" to be a string that is not empty'),
  });
});

test('a batch of a task with `queue` is refused', async () => {
  const batch = await cadre.client.batch({ task: 'sync', rows: [{ key, name: 'a' }] });
  await expect(batch.results().next()).rejects.toThrow('has `queue`, so it cannot run as rows');
  expect(log).toEqual([]);
});

test('the check of a waiting task removes a holder whose history is gone, but no terminated one', async () => {
  const { temporal } = cadre.client;
  const a = await hold('a');
  const b = await join('b');
  await workflowOf(a).terminate();
  const { runId, state } = await b.describe();
  const entry = { ticket: opaqueName(state.root), id: b.id, runId };
  const check = () =>
    joinQueueActivity(temporal, 'cadre')({ queue: queueOf().workflowId, entry, checksHolder: true });
  await check();
  await waitsFor(await join('c'), b);
  expect(log).toEqual(['a']);
  // The server deletes a history only after a delay.
  const getHandle = temporal.workflow.getHandle.bind(temporal.workflow);
  const gone = jest
    .spyOn(temporal.workflow, 'getHandle')
    .mockImplementation((id, ...rest) => getHandle(id === a.id ? 'gone' : id, ...rest));
  await check().finally(() => gone.mockRestore());
  await queueOf().result();
  expect(log).toEqual(['a', 'b', 'c']);
});

test('a holder that is terminated again while it undoes still blocks', async () => {
  const a = await hold('a');
  const b = await join('b');
  await workflowOf(a).terminate();
  slowUndos = ['a'];
  const resumed = await cadre.client.resumeSaga(a.id);
  await until(() => log.includes('undoing a'));
  await waitsFor(b, resumed);
  await workflowOf(resumed).terminate();
  await until(async () => (await blockingTasks()).includes(resumed.id));
  expect(log).not.toContain('b');
});
