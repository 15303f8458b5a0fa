// A compensation that has run out of attempts is tried again on a timer. The team has default settings.
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import type { AgentContext } from '../../../src/activities/agent-context';
import type { RunContext } from '../../../src/activities/run/run-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { readInbox } from '../../../src/client/task/inbox';
import type { TaskState } from '../../../src/core/event-log/state';
import { findFailedUndo } from '../../../src/core/saga/failed-undos';
import { rowTaskId } from '../../../src/core/task/rows';
import { modelAgent } from '../../../src/models/model-agent';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { TestCadre } from '../../../src/testing';
import type { CadreWorkerOptions } from '../../../src/workers/worker-options';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';

const model = modelOfFile();
let log: string[];
let asked: string[];
let refunds: number;
let refund: (context: AgentContext) => unknown;
let run: (context: RunContext) => unknown;

function refuse(): never {
  throw new Error('The bank answered 503');
}

function fail(): never {
  throw ApplicationFailure.nonRetryable('No delivery');
}

async function compensate(_undo: unknown, context: AgentContext): Promise<void> {
  refunds += 1;
  await refund(context);
  log.push('refund');
}

const stock = agent('stock', () => null, { compensate: () => void log.push('restock') });
const payment = agent('payment', (input) => (input === 'lost' ? fail() : null), { compensate });
const single = agent('single', () => null, { compensate, compensation: { retry: { maximumAttempts: 1 } } });
// The test server cannot skip the pauses between the attempts of a row.
const quick = agent('quick', () => null, {
  compensate,
  compensation: { retry: { initialInterval: 1, maximumInterval: 1 } },
});
const shipping = agent('shipping', fail);
const mail = agent('mail', () => log.push('mail'));
const cashier = modelAgent({
  name: 'cashier',
  description: 'Takes the payment',
  instructions: 'Charge the card.',
  model: 'openai/gpt-6-luna',
  tools: { charge: { description: 'Charges', input: z.object({}), run: fail, compensate } },
});
const order = defineTask({
  name: 'order',
  description: 'Runs a test',
  input: z.object({}),
  run: (_input, context) => run(context),
});

let cadre: TestCadre;
beforeAll(async () => {
  cadre = await TestCadre.create(
    defineTeam({
      agents: [stock, payment, single, quick, shipping, mail, cashier],
      tasks: [order],
      onQuestion: ({ question }) => void asked.push(`${question.options?.join()}`),
    }),
  );
});
afterAll(() => cadre.close());

beforeEach(() => {
  [log, asked, refunds, refund] = [[], [], 0, refuse];
  model.becomes(({ turn }) =>
    turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'charge', input: {} }] } : 'It has failed.',
  );
});

function start(body: typeof run): Promise<TaskHandle<unknown>> {
  run = body;
  return cadre.client.start('order', {});
}

const pay = async ({ call }: RunContext) => [await call(stock, null), await call(payment, null)];
const payAndFail = async (context: RunContext) => [await pay(context), await context.call(shipping, null)];
const payAgain = ({ call }: RunContext) => call(payment, 'lost').catch(() => call(mail, null));
const readItems = ({ id }: TaskHandle<unknown>) => readInbox(cadre.client, [{ id, goal: '' }]);

/** Skips time until the compensation has used up its attempts. */
async function runOut(): Promise<void> {
  await until(() => refunds > 0);
  await until(async () => {
    await cadre.environment.sleep('20 seconds');
    return asked.some((answers) => answers.includes('skip'));
  });
}

/** Waits for the end of the task, whose state must be the same in the workflow and in the log. */
async function end(task: TaskHandle<unknown>): Promise<void> {
  await task.result().catch(() => undefined);
  const handle = cadre.client.temporal.workflow.getHandle(task.id);
  expect((await task.describe()).state).toEqual((await handle.query<{ state: TaskState }>('state')).state);
}

test.each<[string, () => Promise<TaskHandle<unknown>>, string[]]>([
  ['a failed task', () => start(payAndFail), ['refund', 'restock']],
  ['failed work', () => start(payAgain), ['refund', 'mail']],
  ['a tool in a turn', () => cadre.client.thread('chat', { agent: 'cashier' }).send('Pay'), ['refund']],
  [
    'a completed task',
    async () => {
      const task = await start(pay);
      await task.result();
      return task.undo();
    },
    ['refund', 'restock'],
  ],
  [
    'a row',
    async () => {
      run = ({ call }) => call(quick, null).then(() => call(shipping, null));
      await cadre.client.batch({ id: 'orders', task: 'order', rows: [{}] });
      await until(() => asked.length > 0);
      return cadre.client.task(rowTaskId('orders', 1));
    },
    ['refund'],
  ],
])('the undo of %s outlasts an outage, and asks once', async (_path, begin, expected) => {
  const task = await begin();
  await runOut();
  const items = await readItems(task);
  expect(items).toMatchObject([{ undoing: true, failure: { message: 'The bank answered 503' } }]);
  await cadre.environment.sleep('10 minutes');
  expect(refunds).toBeGreaterThan(11);
  expect([await readItems(task), log]).toEqual([items, []]);
  refund = () => undefined;
  await cadre.environment.sleep('1 hour');
  await end(task);
  expect([log, asked.filter((answers) => answers.includes('skip')).length]).toEqual([expected, 1]);
});

test('parallel compensations share one try per pause, and the tries end after three days', async () => {
  const task = await start(async ({ call }) => {
    await Promise.all([call(payment, 1), call(payment, 2)]);
    return call(shipping, null);
  });
  await runOut();
  await cadre.environment.sleep('4 days');
  const tries = refunds - 20;
  await cadre.environment.sleep('1 day');
  expect([refunds - 20, (await readItems(task)).length]).toEqual([tries, 2]);
  expect(tries).toBeGreaterThan(70);
  expect(tries).toBeLessThan(80);
});

test.each<[string, typeof run, typeof refund]>([
  ['a final failure', payAndFail, fail],
  ['an unknown outcome', payAndFail, ({ once }) => once('refund', refuse)],
  ['a limit of one attempt', ({ call }) => call(single, null).then(() => call(shipping, null)), refuse],
])('no timer follows %s', async (_failure, body, failure) => {
  refund = failure;
  const task = await start(body);
  await runOut();
  const before = refunds;
  await cadre.environment.sleep('2 hours');
  expect([refunds, (await readItems(task)).length]).toEqual([before, 1]);
});

test('a timed try repeats no effect of `once`', async () => {
  let transfers = 0;
  const transfer = (): never => {
    transfers += 1;
    return refuse();
  };
  refund = async ({ once }) => {
    await once('notice', () => log.push('notice'));
    return refunds < 10 ? refuse() : once('transfer', transfer);
  };
  const task = await start(payAndFail);
  await runOut();
  await cadre.environment.sleep('2 hours');
  expect([log, transfers, refunds]).toEqual([['notice'], 1, 11]);
  expect(await readItems(task)).toMatchObject([{ failure: { type: 'OutcomeUnknown' } }]);
});

test.each([
  ['skip', payAndFail, ['try failed', 'restock']],
  ['skip', payAgain, ['try failed', 'mail']],
  ['retry', payAndFail, ['try failed', 'refund', 'restock']],
] as const)('after %s during a timed try, later work waits for that try', async (how, body, expected) => {
  let isDecided = false;
  let isTrying = false;
  refund = async () => {
    if (refunds <= 10) return refuse();
    if (isTrying) return undefined;
    isTrying = true;
    await until(() => isDecided);
    log.push('try failed');
    return refuse();
  };
  const task = await start(body);
  const ending = end(task);
  await until(() => isTrying);
  await task.resolve('payment', how, 'By hand');
  expect(await readItems(task)).toEqual([]);
  const { raw } = await cadre.client.temporal.workflow.getHandle(task.id).describe();
  expect([raw.pendingActivities?.length, log]).toEqual([1, []]);
  isDecided = true;
  await ending;
  expect(log).toEqual(expected);
});

// Keep this test last, because the test server skips no more time after it.
test('a try that waits for a worker never starts after a skip', async () => {
  const { artifacts, temporal } = cadre.client;
  const team = { cadre: 'split', artifacts };
  const agents = [stock, payment, shipping];
  const ledger = new MemoryLedger();
  const options = { ...team, connection: cadre.environment.nativeConnection, agents, tasks: [order], ledger };
  const serve = async (part: Pick<CadreWorkerOptions, 'roles' | 'term'>): Promise<() => Promise<void>> => {
    const worker = await CadreWorker.create({ ...options, ...part });
    const running = worker.run();
    return async () => {
      worker.shutdown();
      await running;
    };
  };
  const stopWorkflows = await serve({ roles: ['leader', 'workflows'], term: 1 });
  let stopAgents = await serve({ roles: ['agents'] });
  try {
    run = payAndFail;
    const task = await new CadreClient(temporal, team).start('order', {});
    await until(() => refunds > 0);
    await until(async () => {
      await cadre.environment.sleep('20 seconds');
      return findFailedUndo((await task.describe()).state, 'payment') !== undefined;
    });
    await stopAgents();
    const handle = temporal.workflow.getHandle(task.id);
    await until(async () => {
      await cadre.environment.sleep('1 second');
      return (await handle.describe()).raw.pendingActivities?.length === 1;
    });
    await task.resolve('payment', 'skip', 'By hand');
    refund = () => undefined;
    stopAgents = await serve({ roles: ['agents'] });
    await end(task);
    expect(log).toEqual(['restock']);
  } finally {
    await Promise.all([stopAgents(), stopWorkflows()]);
  }
});
