// The hook `onTurnEnd` in a team with default settings, on a real server.
import { WorkflowClient } from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { type TurnEndEvent, defineTask, defineTeam, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { failedHooksOf } from '../../../src/client/task/failed-hooks';
import { describeRun } from '../../../src/client/workflow-runs';
import { turnHookId } from '../../../src/core/hooks/hook-names';
import { threadKey, threadWorkflowId } from '../../../src/core/thread/turn';
import { takeHold } from '../../../src/client/deletion-hold';
import { chatHandler } from '../../../src/entries/http';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { Store } from '../../features/deletion/store';
import { modelOfFile } from '../../models/scripted';
import { until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { Gates } from '../../support/gates';
import { queueEarlierTurn } from '../../support/earlier-data';
import { longTest } from '../../support/long-test';

const PATIENCE = 100_000;
const model = modelOfFile();
const store = new Store();
const ledger = new MemoryLedger();
const gates = new Gates();
/** All attempts of the hook. */
const calls: TurnEndEvent[] = [];
/** The rest of the hook, by thread. */
const behaviours = new Map<string, (event: TurnEndEvent) => unknown>();
const described = { description: 'Works', input: z.object({}) };

const job = defineTask({ ...described, name: 'job', run: (_input, { receive }) => receive('go') });
const desk = modelAgent({
  name: 'desk',
  description: 'Helps',
  model: 'openai/gpt-6-luna',
  instructions: 'Help.',
  agents: [{ agent: job, background: true }],
  tools: {
    look: { ...described, effect: 'read', trusted: true, run: () => 'found' },
    ask: { ...described, approval: true, run: () => 'approved' },
  },
});
const team = defineTeam({
  agents: [desk],
  tasks: [job],
  async onTurnEnd(event) {
    calls.push(event);
    await behaviours.get(event.thread)?.(event);
  },
});

let server: Awaited<ReturnType<typeof startDevServer>>;
let connection: NativeConnection;
let client: CadreClient;
let stopWorker: () => Promise<void>;

async function startWorker(more: object = team): Promise<() => Promise<void>> {
  const options = { connection, agents: [desk], tasks: [job], artifacts: store, ledger, shutdownGrace: 1000 };
  const worker = await CadreWorker.create({ ...options, ...more });
  const running = worker.run();
  return () => (worker.shutdown(), running);
}

beforeAll(async () => {
  // A message that names a tool calls it.
  model.becomes(({ messages }) => {
    const { role, text = '' } = messages.at(-1) ?? {};
    if (role === 'user' && text === 'fail') return { kind: 'error', status: 400 };
    return role === 'user' && ['look', 'ask', 'job'].includes(text)
      ? { kind: 'answer', toolCalls: [{ name: text, input: {} }] }
      : 'Done.';
  });
  installRuntime('ERROR');
  const settings = [{ key: 'history.transferProcessorEnsureCloseBeforeDelete', value: false, why: 'speed' }];
  server = await startDevServer({ settings });
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  client = new CadreClient(temporal, { artifacts: store });
  connection = await NativeConnection.connect({ address: server.address });
  stopWorker = await startWorker();
});
afterEach(() => jest.restoreAllMocks());
afterAll(async () => {
  gates.openAll();
  await stopWorker();
  await Promise.all([connection.close(), client.close()]);
  await server.stop();
});

const scope = { context: { user: { id: 'ada' } }, tenant: 'acme' };
const open = (id: string, own = client) => own.thread(id, { agent: 'desk', ...scope });
const callsOf = (id: string) => calls.filter(({ thread }) => thread === id);
const hookOf = (turn: string) => client.temporal.workflow.getHandle(turnHookId(turn));
const shown = (thread: string) =>
  chatHandler({ client: () => client, authorize: () => undefined }).messages({ thread });

async function called(id: string, count: number): Promise<TurnEndEvent[]> {
  await until(() => callsOf(id).length >= count, PATIENCE);
  return callsOf(id).toSorted((one, other) => one.number - other.number);
}

async function say(id: string, text: string, options: object = {}, own = client): Promise<string> {
  const turn = await open(id, own).send(text, options);
  await turn.result();
  return turn.id;
}

async function leaveAtApproval(id: string) {
  const turn = await open(id).send('ask');
  await until(async () => (await turn.describe()).state.phase.kind === 'awaitingAnswer', PATIENCE);
  return turn;
}

test('gets the messages that a page gets, and the ids that an edit replaces', async () => {
  await open('edit').append([{ id: 'old', role: 'user', parts: [{ type: 'text', text: 'Imported' }] }]);
  const task = await say('edit', 'look', { id: 'one' });
  await say('edit', 'SECRET', { id: 'two' });
  const before = (await shown('edit')).slice(1);
  await say('edit', 'again', { id: 'one', replaces: 'one' });
  const edited = (await shown('edit')).slice(1);
  await say('edit', 'anew', { id: 'new', replaces: 'old' });
  const [first, second, edit, last] = await called('edit', 4);
  expect(first).toEqual({
    thread: 'edit',
    task,
    number: 2,
    status: 'completed',
    messages: before.slice(0, 2),
    answer: expect.objectContaining({ turn: task, status: 'completed' }),
    replaced: [],
    usage: {
      inputTokens: expect.any(Number),
      outputTokens: expect.any(Number),
      totalTokens: expect.any(Number),
    },
    ...scope,
    idempotencyKey: expect.any(String),
  });
  expect(first?.usage.totalTokens).toBeGreaterThan(0);
  expect(first?.answer?.context).toEqual(scope.context);
  expect(first?.messages[1]?.parts).toContainEqual(expect.objectContaining({ output: 'found' }));
  expect(edit).toMatchObject({ number: 4, messages: edited, replaced: before.map(({ id }) => id) });
  expect(last?.replaced).toEqual(['old', ...edited.map(({ id }) => id)]);
  const [start] = (await hookOf(second?.task ?? '').fetchHistory()).events ?? [];
  const input = start?.workflowExecutionStartedEventAttributes?.input?.payloads?.[0]?.data ?? [];
  expect(Buffer.from(input).toString()).toMatch(/^(?!.*(SECRET|"ada")).*onTurnEnd/);
});

longTest(
  'reports failed, cancelled and terminated turns and those of earlier clients, but no withdrawn message',
  async () => {
    await expect(say('ends', 'fail')).rejects.toThrow('400');
    const cancelled = await leaveAtApproval('ends');
    await (await open('ends').send('withdrawn')).cancel();
    await cancelled.cancel();
    await client.temporal.workflow.getHandle((await leaveAtApproval('ends')).id).terminate();
    await say('ends', 'next');
    const earlier = await queueEarlierTurn(client, 'ends', 'earlier', { agent: 'desk', ...scope });
    await open('ends').handleOf(earlier).result();
    const events = await called('ends', 5);
    expect(events).toMatchObject(
      ['failed', 'cancelled', 'failed', 'completed', 'completed'].map((status) => ({ status, ...scope })),
    );
    expect(events.flatMap(({ messages }) => messages)).toEqual(await shown('ends'));
  },
);

longTest(
  "reports a job's notice, also without an answer, and does not list it as replaced while it stays",
  async () => {
    await say('notice', 'job', { id: 'start' });
    const blocking = await leaveAtApproval('notice');
    await client.task((await open('notice').jobs())[0]?.id ?? '').send('go', 'ready');
    await until(async () => (await open('notice').openTurns()).length === 2, PATIENCE);
    await (await open('notice').openTurns())[1]?.cancel();
    await blocking.cancel();
    const [, asked, notice] = await called('notice', 3);
    expect(notice).toMatchObject({
      status: 'cancelled',
      ...scope,
      messages: (await shown('notice')).slice(-1),
    });
    expect(notice?.messages).toMatchObject([{ metadata: { notice: { name: 'job' } } }]);
    await say('notice', 'other', { replaces: asked?.messages[0]?.id });
    expect((await called('notice', 4))[3]?.replaced).toEqual(asked?.messages.map(({ id }) => id));
  },
);

longTest.each([
  ['before', /\/index-/, 'turnHook'],
  ['after', /^turns\/.*\/end$/, ''],
])('a fault %s the start of the hook neither loses nor repeats the call', async (id, name, content) => {
  const record = store.record.bind(store);
  let faults = 0;
  jest.spyOn(store, 'record').mockImplementation(async (one, bytes) => {
    if (name.test(one) && Buffer.from(bytes).includes(content) && (faults += 1) === 1)
      throw new Error('died');
    return record(one, bytes);
  });
  // A terminated turn has no task that would end it again.
  const turn = await leaveAtApproval(id);
  await client.temporal.workflow.getHandle(turn.id).terminate();
  await until(async () => (await open(id).openTurns()).length === 0 && faults > 1, PATIENCE);
  await hookOf(turn.id).result();
  expect(callsOf(id)).toHaveLength(1);
});

longTest(
  'a failing hook is retried with the same key and then reported, while the chat continues',
  async () => {
    behaviours.set('retry', async ({ number }) => {
      if (number > 1) return;
      if (callsOf('retry').filter((call) => call.number === 1).length === 1) throw new Error('Database down');
      await gates.pass('retry');
      throw ApplicationFailure.nonRetryable('No such table');
    });
    const turn = await say('retry', 'one');
    await say('retry', 'two');
    const [first, retry, next] = await called('retry', 3);
    expect(retry).toEqual(first);
    expect(next?.idempotencyKey).not.toBe(first?.idempotencyKey);
    gates.open('retry');
    await expect(hookOf(turn).result()).rejects.toThrow('Workflow execution failed');
    expect(await failedHooksOf(client, turn)).toMatchObject([
      { hook: 'onTurnEnd', idempotencyKey: first?.idempotencyKey, failure: { message: 'No such table' } },
    ]);
    await client.delete('retry', { ledger });
    expect([...store.contents.values()].filter((one) => Buffer.from(one).includes('No such table'))).toEqual(
      [],
    );
    expect(await describeRun(client.temporal, turnHookId(turn))).toBeUndefined();
  },
);

longTest('a refused start of the hook is reported, and the turn ends', async () => {
  const start = Reflect.get(WorkflowClient.prototype, 'start');
  jest.spyOn(WorkflowClient.prototype, 'start').mockImplementation(function (
    this: WorkflowClient,
    type,
    options,
  ) {
    return type === 'cadreHook' ? Promise.reject(new Error('Not allowed')) : start.call(this, type, options);
  });
  expect(await failedHooksOf(client, await say('refused', 'one'))).toMatchObject([
    { hook: 'onTurnEnd', failure: { message: 'Not allowed' } },
  ]);
});

test('a deletion waits for a running call, and makes none for the turn that it cancels', async () => {
  const order: string[] = [];
  behaviours.set('running', () => gates.pass('running').then(() => order.push('written')));
  const turn = await say('running', 'one');
  await called('running', 1);
  const unfinished = await leaveAtApproval('running');
  const service = client.temporal.workflowService;
  const describe = service.describeWorkflowExecution.bind(service);
  let checks = 0;
  jest.spyOn(service, 'describeWorkflowExecution').mockImplementation((request) => {
    if (request.execution?.workflowId === turnHookId(turn) && (checks += 1) === 16) gates.open('running');
    return describe(request);
  });
  await client.delete('running', { ledger });
  expect([order, callsOf('running').length]).toEqual([['written'], 1]);
  for (const id of [turn, unfinished.id])
    expect(await describeRun(client.temporal, turnHookId(id))).toBeUndefined();
});

test('a deletion cancels a failing call and one that has not begun, without a worker', async () => {
  const idle = new CadreClient(client.temporal, { cadre: 'idle', artifacts: store });
  const stop = await startWorker({ ...team, cadre: 'idle' });
  behaviours.set('pending', () => Promise.reject(new Error('Database down')));
  const turn = await say('pending', 'one', {}, idle);
  await called('pending', 1);
  const start = Reflect.get(WorkflowClient.prototype, 'start');
  jest.spyOn(WorkflowClient.prototype, 'start').mockImplementation(function (
    this: WorkflowClient,
    type,
    options,
  ) {
    return start.call(this, type, type === 'cadreHook' ? { ...options, startDelay: '1 hour' } : options);
  });
  const delayed = await say('pending', 'two', {}, idle);
  await stop();
  expect(await describeRun(client.temporal, turnHookId(delayed))).toBeDefined();
  await idle.delete('pending', { ledger });
  for (const id of [turn, delayed])
    expect(await describeRun(client.temporal, turnHookId(id))).toBeUndefined();
});

test('a call that starts after the deletion reaches no hook, and removes its own history', async () => {
  const [key, task] = [threadKey(server.namespace, 'cadre', 'late'), `turn-${'0'.repeat(32)}`];
  const args = [{ hook: 'onTurnEnd', task, firstRunId: '', idempotencyKey: 'late', key, number: 1 }];
  await client.temporal.workflow.start('cadreHook', {
    workflowId: turnHookId(task),
    taskQueue: 'cadre',
    args,
  });
  await until(async () => (await describeRun(client.temporal, turnHookId(task))) === undefined, PATIENCE);
  expect(calls.filter((call) => call.task === task)).toEqual([]);
});

test('a call waits while its thread is held, and is made if the hold ends without a deletion', async () => {
  const turn = await leaveAtApproval('held');
  const id = threadWorkflowId('cadre', threadKey(server.namespace, 'cadre', 'held'));
  await takeHold(client.temporal, 'cadre', id, {});
  await client.temporal.workflow.getHandle(turn.id).cancel();
  await until(async () => {
    const found = await hookOf(turn.id)
      .describe()
      .catch(() => undefined);
    return callsOf('held').length > 0 || Boolean(found?.raw.pendingActivities?.[0]?.lastFailure);
  }, PATIENCE);
  expect(callsOf('held')).toEqual([]);
  await client.temporal.workflow.getHandle(id).terminate();
  await called('held', 1);
});

test('a team without the hook starts no workflow and writes no record for it', async () => {
  const stop = await startWorker({ cadre: 'plain' });
  const record = jest.spyOn(store, 'record');
  const turn = await say(
    'plain',
    'one',
    {},
    new CadreClient(client.temporal, { cadre: 'plain', artifacts: store }),
  );
  await stop();
  expect(await describeRun(client.temporal, turnHookId(turn))).toBeUndefined();
  expect(record.mock.calls.filter(([, content]) => Buffer.from(content).includes('turnHook'))).toEqual([]);
});
