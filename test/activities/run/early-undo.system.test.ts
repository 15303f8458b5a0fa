// Failed work is undone before its task continues. The tests run together, so that they share the 30 s of a late undo.
import { once } from 'node:events';
import { Worker } from '@temporalio/worker';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { type TaskState, isUnwinding } from '../../../src/core/event-log/state';
import { readInbox } from '../../../src/client/task/inbox';
import { openQuestions } from '../../../src/core/task/details';
import { callTask } from '../../../src/testing/call-task';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { until } from '../../support/cli';
import {
  Customer,
  fail,
  findCustomer,
  first,
  gold,
  job,
  lead,
  look,
  mail,
  north,
  pro,
  second,
  team,
} from './early-undo-team';
import { stepIs } from './stage';
import { rowTaskId } from '../../../src/core/task/rows';
import { returnedState } from '../../../src/features/batch/core/row-snapshots';

const model = modelOfFile();
const ended: string[] = [];
/** The calls of `onQuestion`: the task, and the possible answers. */
const asked: string[] = [];
let cadre: ServerCadre;

beforeAll(async () => {
  cadre = await startServerCadre(team.agents, {
    tasks: team.tasks,
    onQuestion: ({ task, question }) => void asked.push(`${task} ${question.options?.join()}`),
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: 150 }],
  });
});
afterAll(() => cadre.close());

function arrange(run: Customer['run'], fields: Partial<Customer> = {}): Customer {
  model.becomes(({ system, turn, messages }) => {
    const agent = system.split('\n')[0] ?? '';
    const customer = findCustomer(messages[0]);
    const name = customer.scripts[agent]?.[turn - 1];
    const input = name === 'gold' ? { input: customer.id } : { task: customer.id };
    if (name !== undefined) return { kind: 'answer', toolCalls: [{ name, input }] };
    if (agent === 'first') return { kind: 'error', status: 400, message: 'No' };
    if (agent === 'second') customer.log.push('answer');
    return 'Done.';
  });
  return Object.assign(new Customer(run), fields);
}

const start = ({ id }: Customer, options = {}) =>
  cadre.client.start<typeof job>('job', { customer: id }, options);
const temporal = ({ id }: TaskHandle<unknown>) => cadre.client.temporal.workflow.getHandle(id);

/** Returns the last state, which must be the same in the workflow and in the log. */
async function end(task: TaskHandle<unknown>, phase = 'completed'): Promise<TaskState> {
  await task.result().catch(() => undefined);
  const { state } = await temporal(task).query<{ state: TaskState }>('state');
  expect((await task.describe()).state).toEqual(state);
  expect(state.phase).toMatchObject({ kind: phase });
  ended.push(task.id);
  return state;
}

async function logged(task: TaskHandle<unknown>, type: string): Promise<void> {
  for await (const event of task.events({ follow: true })) if (event.type === type) return;
  throw new Error(`The task has ended without ${type}`);
}

/** Repairs the service, and retries the undo that waits for a person. */
async function repair(customer: Customer, task: TaskHandle<unknown>, step: string): Promise<void> {
  await until(async () => (await temporal(task).describe()).memo?.['needsAttention'] === step);
  customer.beforeUndo = {};
  await task.resolve(step, 'retry');
}

/** Releases the writes that wait for the late undo of `step`. */
async function release(task: TaskHandle<unknown>, step: string): Promise<void> {
  await logged(task, 'compensationLate');
  // The log can be ahead of the workflow, which answers a query only when it has caught up.
  await temporal(task).query('state');
  await task.resolve(step, 'release', 'It cannot overwrite them');
}

async function runRow({ id }: Customer, retryFailed = false): Promise<unknown[]> {
  const batch = await cadre.client.batch({ id, task: 'job', rows: [{ customer: id }], retryFailed });
  const rows: unknown[] = [];
  for await (const row of batch.results()) rows.push(row);
  return rows;
}

async function completeTask(customer: Customer): Promise<void> {
  expect(isUnwinding(await end(await start(customer)))).toBe(false);
}

async function completeRow(customer: Customer): Promise<void> {
  expect(await runRow(customer)).toMatchObject([{ kind: 'completed' }]);
}

const PATHS = Object.entries({
  'a task': completeTask,
  'a row': completeRow,
  callTask: ({ id }: Customer) => callTask('job', { customer: id }, { config: team, full: true }),
});

const tryTwice: Customer['run'] = ({ call }, id) => call(gold, id).catch(() => call(pro, id));
const GOLD_FAILS = { failing: ['gold'] };
const UNDO_FAILS = { failing: ['gold'], beforeUndo: { gold: fail } };
const SECOND_TRY = ['gold', 'undo gold', 'pro'];

const readAndWrite: Customer['run'] = ({ call }, id) =>
  call(gold, id).catch(() => Promise.all([call(pro, id), call(mail, id), call(look, id)]));

test.concurrent.each(PATHS)('an undo that hangs holds the writes of %s, but no read', async (_path, play) => {
  const customer = arrange(readAndWrite, GOLD_FAILS);
  customer.beforeUndo = { gold: () => until(() => customer.log.includes('look')) };
  await play(customer);
  expect([customer.log.slice(0, 3), customer.plan]).toEqual([['gold', 'look', 'undo gold'], 'pro']);
});

test.concurrent.each<[string, (customer: Customer) => Promise<TaskHandle<unknown>>]>([
  ['a task', start],
  [
    'a row',
    async ({ id }) => {
      await cadre.client.batch({ id, task: 'job', rows: [{ customer: id }] });
      return cadre.client.task(rowTaskId(id, 1));
    },
  ],
])('%s is in the inbox while its undo is late', async (_path, begin) => {
  const customer = arrange(readAndWrite, GOLD_FAILS);
  let isRepaired = false;
  customer.beforeUndo.gold = async () => {
    await until(() => customer.log.includes('look'));
    customer.beforeUndo.gold = () => until(() => isRepaired);
    throw new Error('The service is down');
  };
  const task = await begin(customer);
  await until(() => asked.includes(`${task.id} release`));
  expect((await temporal(task).describe()).memo?.['needsAttention']).toBe('gold');
  expect(await readInbox(cadre.client, [{ id: task.id, goal: '' }])).toMatchObject([
    { step: 'gold', undoing: true, failure: { type: 'UndoLate' }, answers: ['release'] },
  ]);
  await expect(task.resolve('gold', 'skip')).rejects.toThrow(/still runs/);
  await expect(task.resolve('pro', 'release')).rejects.toMatchObject({ type: 'NotParked' });
  expect(customer.log).toEqual(['gold', 'look']);
  isRepaired = true;
  await end(task);
  expect((await temporal(task).describe()).memo?.['needsAttention']).toBeUndefined();
  expect([customer.plan, asked.filter((one) => one.startsWith(task.id)).length]).toEqual(['pro', 1]);
});

test.concurrent("a released undo that hangs uses none of its caller's time, and stops no long task", async () => {
  const customer = arrange(async ({ call }, id) => {
    await call(lead, id, { policy: { scheduleToClose: 29_000 } });
    for (let count = 0; count < 25; count += 1) await call(mail, id);
    return call(pro, id);
  });
  customer.lead = ({ call }) => call(north, customer.id);
  customer.beforeUndo = { north: () => until(() => customer.plan === 'pro') };
  const task = await start(customer);
  await release(task, 'lead.north');
  await end(task);
  expect(customer.log.filter((line) => line !== 'mail')).toEqual(['north', 'south', 'pro', 'undo north']);
});

const SCENES: Record<string, [Customer['run'], Partial<Customer>, string[]]> = {
  'each replacement': [
    ({ call }, id) => call(north, id),
    { failing: ['north', 'south'] },
    ['north', 'undo north', 'south', 'undo south', 'west'],
  ],
  'the step after a catch': [tryTwice, GOLD_FAILS, SECOND_TRY],
  "the catch in an agent's code": [
    ({ call }, id) => call(lead, id),
    {
      ...GOLD_FAILS,
      lead(this: Customer, { call, idempotencyKey }) {
        return call(gold, this.id).catch(() => this.upgrade('pro', idempotencyKey));
      },
    },
    SECOND_TRY,
  ],
  'a model reads the failure of a tool or a delegate': [
    ({ call }, id) => call(second, id),
    { failing: ['second', 'gold'], scripts: { second: ['upgrade', 'gold'] } },
    ['second', 'undo second', 'gold', 'undo gold', 'answer'],
  ],
  'the replacement of a model': [
    ({ call }, id) => call(first, id),
    { scripts: { first: ['upgrade'], second: ['upgrade'] } },
    ['first', 'undo first', 'second', 'answer'],
  ],
  'a replacement repeats the tool of a delegate that it could reuse': [
    ({ call }, id) => call(first, id),
    { scripts: { first: ['helper'], helper: ['upgrade'], second: ['upgrade'] } },
    ['helper', 'undo helper', 'second', 'answer'],
  ],
  'a replacement, with a delegate that has built on it': [
    ({ call }, id) => call(first, id),
    { scripts: { first: ['upgrade', 'helper'], helper: ['upgrade'] } },
    ['first', 'helper', 'undo helper', 'undo first', 'answer'],
  ],
  'a replacement does the work of a delegate in another way': [
    ({ call }, id) => call(first, id),
    { scripts: { first: ['helper'], helper: ['upgrade'], second: ['gold'] } },
    ['helper', 'undo helper', 'gold', 'answer'],
  ],
  'the step after a replacement that has not reused a delegate': [
    ({ call }, id) => call(first, id).then(() => call(pro, id)),
    { scripts: { first: ['helper'], helper: ['upgrade'] } },
    ['helper', 'answer', 'undo helper', 'pro'],
  ],
};

test.concurrent.each(Object.entries(SCENES))(
  'failed work is undone before %s',
  async (_title, [run, fields, log]) => {
    for (const [path, play] of PATHS) {
      const customer = arrange(run, fields);
      await play(customer);
      expect([path, customer.log]).toEqual([path, log]);
    }
  },
);

test.concurrent('a delegate that the replacement reuses is not undone', async () => {
  const scripts = { first: ['helper'], helper: ['upgrade'], second: ['helper'] };
  const customer = arrange(({ call }, id) => call(first, id), { scripts });
  await end(await start(customer));
  expect(customer.log).toEqual(['helper', 'answer']);
});

test.concurrent('a replacement never reuses a delegate that is undone', async () => {
  const scripts = { first: ['helper'], helper: ['upgrade'], second: ['upgrade', 'helper'] };
  const customer = arrange(({ call }, id) => call(first, id), { scripts });
  const task = await start(customer);
  await end(task);
  expect(customer.log).toEqual(['helper', 'undo helper', 'second', 'helper', 'answer']);
});

test.concurrent.each([
  [['helper', 'expert'], []],
  [['expert'], ['undo expert', 'undo helper', 'expert']],
])('a later delegate is reused only with the one that it has built on: %j', async (calls, redone) => {
  const scripts = { first: ['helper', 'expert'], helper: ['upgrade'], expert: ['upgrade'], second: calls };
  const customer = arrange(({ call }, id) => call(first, id), { scripts });
  const task = await start(customer);
  for await (const event of task.events({ follow: true }))
    if (event.type === 'approvalRequested') await task.answer(event.step, 'yes', { hash: event.hash });
  await end(task);
  expect(customer.log).toEqual(['helper', 'expert', ...redone, 'answer']);
});

test.concurrent('an uncaught failure is undone with its task', async () => {
  const customer = arrange(({ call }, id) => call(pro, id).then(() => call(gold, id)), GOLD_FAILS);
  const { compensations } = await end(await start(customer), 'compensated');
  expect(compensations?.map(({ early }) => early)).toEqual([undefined, undefined]);
});

test.concurrent('a failed step is undone only after all its calls have stopped', async () => {
  const customer = arrange(({ call }, id) => call(lead, id).catch(() => call(pro, id)), GOLD_FAILS);
  let isRunning = false;
  customer.beforeUndo = { gold: () => until(() => isRunning) };
  customer.lead = async ({ call, caller, signal }) => {
    if (caller === 'lead') {
      isRunning = true;
      await once(signal, 'abort');
      return customer.log.push('stopped');
    }
    await call(north, customer.id);
    return Promise.all([
      call(lead, customer.id, { policy: { heartbeatTimeout: 5000 } }),
      call(gold, customer.id),
    ]);
  };
  await end(await start(customer));
  expect(customer.log).toEqual(['north', 'gold', 'undo gold', 'stopped', 'undo north', 'pro']);
});

test.concurrent('after an early undo, a cancellation undoes only the rest', async () => {
  const customer = arrange(
    async (context, id) => [await tryTwice(context, id), await context.receive('go')],
    GOLD_FAILS,
  );
  const task = await start(customer);
  await stepIs(task, 'receive', 'suspended');
  await task.cancel();
  await end(task, 'cancelled');
  expect([customer.log, customer.plan]).toEqual([[...SECOND_TRY, 'undo pro'], 'free']);
});

test.concurrent('after an early undo, a pivot holds, and a parked step keeps its work', async () => {
  const customer = arrange(
    async (context, id) => {
      await tryTwice(context, id);
      await context.call(mail, id, { kind: 'pivot' });
      return context.call(north, id);
    },
    { failing: ['gold', 'north'] },
  );
  const task = await start(customer);
  await stepIs(task, 'north', 'parked');
  await temporal(task).cancel();
  await until(async () => (await temporal(task).describe()).memo?.['needsAttention'] === 'north');
  customer.failing = [];
  await task.resolve('north', 'retry');
  await end(task);
  expect(customer.log).toEqual([...SECOND_TRY, 'mail', 'north']);
});

test.concurrent('after an early undo, a task at its budget continues with a larger one', async () => {
  const customer = arrange(tryTwice, GOLD_FAILS);
  const task = await start(customer, { budget: { steps: 1 } });
  await end(task, 'failed');
  await end(await task.resume({ budget: { steps: 2 } }));
  expect(customer.log).toEqual(SECOND_TRY);
});

test.concurrent('a fork does undone work again, and can undo it', async () => {
  const customer = arrange(({ call }, id) => call(lead, id).catch(() => call(mail, id)));
  customer.lead = ({ call }) => call(pro, customer.id).then(fail);
  const task = await start(customer);
  await end(task);
  let at = 0;
  for await (const event of task.events()) if (event.type === 'stepCompleted') at ||= event.number;
  customer.lead = ({ call }) => call(pro, customer.id);
  const fork = cadre.client.task(
    (await cadre.client.fork(task.id, { at: { number: at }, repeatEffects: true })).id,
  );
  await end(fork);
  await (await fork.undo()).result();
  expect(customer.log).toEqual(['pro', 'undo pro', 'mail', 'pro', 'undo pro']);
});

test.concurrent('a retried row does undone work again with a new key', async () => {
  const customer = arrange(tryTwice, { failing: ['gold', 'pro'] });
  expect(await runRow(customer)).toMatchObject([{ kind: 'failed' }]);
  customer.failing = [];
  expect(await runRow(customer, true)).toMatchObject([{ kind: 'completed' }]);
  expect(customer.log).toEqual([...SECOND_TRY, 'undo pro', 'gold']);
});

test.concurrent('a failed undo asks a person, and holds writes of any name, also in the next run', async () => {
  const customer = arrange(async ({ call }, id) => {
    await call(gold, id).catch(() => undefined);
    const again = call(pro, id);
    for (let count = 0; count < 25; count += 1) await call(look, id);
    return again;
  }, UNDO_FAILS);
  const task = await start(customer);
  await logged(task, 'compensationLate');
  await logged(task, 'continuedAsNew');
  const state = await stepIs(task, 'look-25', 'completed');
  expect(openQuestions(state)).toMatchObject([
    { step: 'gold', undoing: true, answers: ['retry', 'skip', 'release'] },
  ]);
  await expect(task.resolve('gold', 'fail')).rejects.toMatchObject({ type: 'InputInvalid' });
  customer.failing = [];
  await repair(customer, task, 'gold');
  expect(isUnwinding(await end(task))).toBe(false);
  expect(customer.log).toEqual(['gold', ...Array<string>(25).fill('look'), 'undo gold', 'pro']);
});

test.concurrent.each([
  ['completed', ['gold', 'pro', 'undo gold']],
  ['cancelled', ['gold', 'pro', 'undo pro', 'undo gold']],
])('a task is not %s before its late undo', async (phase, log) => {
  const customer = arrange(tryTwice, UNDO_FAILS);
  const task = await start(customer);
  await release(task, 'gold');
  await stepIs(task, 'run', 'completed');
  if (phase === 'cancelled') {
    await temporal(task).cancel();
    await logged(task, 'compensated');
  }
  await repair(customer, task, 'gold');
  await end(task, phase);
  expect(customer.log).toEqual(log);
});

test.concurrent.each<[string, Customer['run'], Partial<Customer>, string, string[]]>([
  ['a replacement', ({ call }, id) => call(north, id), {}, 'north', ['north', 'undo north', 'south']],
  [
    "the catch in an agent's code",
    ({ call }, id) => call(lead, id),
    SCENES["the catch in an agent's code"]?.[1] ?? {},
    'lead.gold',
    SECOND_TRY,
  ],
])('a late undo holds %s', async (_title, run, fields, step, log) => {
  const customer = arrange(run, { ...fields, beforeUndo: { north: fail, gold: fail } });
  const task = await start(customer);
  await repair(customer, task, step);
  await end(task);
  expect(customer.log).toEqual(log);
});

test.concurrent('a task whose writes wait for a late undo can be cancelled', async () => {
  const customer = arrange(
    async (context, id) => [await context.call(pro, id), await tryTwice(context, id)],
    UNDO_FAILS,
  );
  const task = await start(customer);
  await logged(task, 'compensationLate');
  await temporal(task).cancel();
  await repair(customer, task, 'gold');
  await end(task, 'cancelled');
  expect(customer.log).toEqual(['pro', 'gold', 'undo gold', 'undo pro']);
});

test.concurrent('a map waits for a late undo, because its rows may write', async () => {
  const row = arrange(() => 'done');
  const customer = arrange(
    ({ call, map }, id) =>
      call(gold, id).catch(() => Promise.all([map(job, [{ customer: row.id }]), call(look, id)])),
    UNDO_FAILS,
  );
  const task = await start(customer);
  expect((await stepIs(task, 'look', 'completed')).steps['map']).toEqual({ kind: 'waiting' });
  await repair(customer, task, 'gold');
  await end(task);
});

test.concurrent('the rest of a caught Promise.all is undone when its called task returns', async () => {
  const customer: Customer = arrange(
    ({ call }, id) => call(job, { customer: inner.id }).then(() => call(pro, id)),
    GOLD_FAILS,
  );
  const inner: Customer = arrange(({ call }) =>
    Promise.all([call(lead, customer.id), call(lead, inner.id)]).catch(() => null),
  );
  customer.lead = ({ call }) =>
    call(north, customer.id).then(() => call(mail, customer.id, { approval: true }));
  inner.lead = () => until(() => customer.plan === 'north').then(fail);
  await end(await start(customer));
  expect(customer.log).toEqual(['north', 'undo north', 'pro']);
});

test.concurrent('the time limit ends when a task waits only for a late undo', async () => {
  const customer = arrange(tryTwice, UNDO_FAILS);
  const task = await start(customer, { budget: { wallTime: 3_600_000 } });
  await release(task, 'gold');
  await stepIs(task, 'run', 'completed');
  const events = (await temporal(task).fetchHistory()).events ?? [];
  const started = events.filter((event) => event.timerStartedEventAttributes);
  const cancelled = events.filter((event) => event.timerCanceledEventAttributes);
  expect([started.length, cancelled.length]).toEqual([2, 2]);
  await repair(customer, task, 'gold');
  await end(task);
});

test.concurrent('a cancellation during an early undo does not repeat it', async () => {
  const customer = arrange(tryTwice, GOLD_FAILS);
  const starting = start(customer);
  const cancel = async () => {
    await temporal(await starting).cancel();
    await temporal(await starting).query('state');
  };
  customer.beforeUndo = { gold: cancel };
  await end(await starting, 'cancelled');
  expect(customer.log).toEqual(['gold', 'undo gold']);
});

test.concurrent('a row with a failed undo continues as a task, which asks a person', async () => {
  const customer = arrange(tryTwice, UNDO_FAILS);
  const rows = runRow(customer);
  const task = cadre.client.task(rowTaskId(customer.id, 1));
  const state = await stepIs(task, 'pro', 'waiting');
  // It also asks after its batch has stopped and continued.
  expect(returnedState(state).phase).toMatchObject({ kind: 'needsAttention', step: 'gold' });
  await repair(customer, task, 'gold');
  expect(await rows).toMatchObject([{ kind: 'completed' }]);
  expect(customer.log).toEqual(SECOND_TRY);
});

describe('afterwards', () => {
  test('the histories replay', async () => {
    const histories = await Promise.all(
      ended.map(async (id) => ({
        workflowId: id,
        history: await temporal(cadre.client.task(id)).fetchHistory(),
      })),
    );
    const errors: unknown[] = [];
    for await (const { error } of Worker.runReplayHistories(
      { workflowBundle: { codePath: PREBUILT_BUNDLE } },
      histories,
    ))
      errors.push(error);
    expect(errors).toEqual(ended.map(() => undefined));
  });
});
