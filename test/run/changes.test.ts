// Functions that run again: after a deployment, in a fork, and in the retry of a row.
import type { RunContext } from '../../src/activities/run/run-context';
import type { BatchHandle } from '../../src/features/batch/client/batch-handle';
import type { CadreError } from '../../src/core/errors/failures';
import { until } from '../support/cli';
import { book, broken, lead, mail, stepIs, useStage, world } from './stage';
import { rowTaskId } from '../../src/core/task/rows';

const { start, end, client, batchId } = useStage({ cache: '0' });

const signing =
  (item: string) =>
  async ({ call, receive }: RunContext) => [await call(book, item), await receive('signed')];
const trip = async ({ call }: RunContext) => [
  await call(mail, 'hello'),
  await call(book, 'room'),
  await call(broken, 'car'),
];

async function ended(batch: BatchHandle) {
  for await (const _row of batch.results());
  return batch.status();
}

test('changed code waits for a person, and continues by itself after a rollback', async () => {
  const task = await start(signing('room'));
  await stepIs(task, 'receive', 'suspended');
  world.run = signing('suite');
  await task.send('signed', 'Ada');
  const { phase } = await stepIs(task, 'run', 'parked');
  const message =
    'The task "job" does not repeat its call "book" (book): `input` was "room" and is now "suite"';
  expect(phase).toMatchObject({ kind: 'needsAttention', failure: { type: 'CodeChanged', message } });
  await expect(task.resolve('run', 'skip')).rejects.toMatchObject({ type: 'InputInvalid' });
  world.run = signing('room');
  expect(await end(task)).toEqual(['room done', 'Ada']);
  expect(world.log).toEqual(['room']);
});

describe('a deployment that adds calls before a wait', () => {
  type Wait = (context: RunContext) => Promise<unknown>;
  const order = (wait: Wait, added?: Wait) => async (context: RunContext) => {
    await context.call(mail, 'packed');
    await added?.(context);
    return [await wait(context), await context.call(mail, 'shipped')];
  };
  const audit: Wait = async ({ call }) => [await call(mail, 'audit'), await call(mail, 'audit again')];
  const go: Wait = ({ receive }) => receive('go');

  test('runs them, and then gives the wait its message', async () => {
    const task = await start(order(go));
    await stepIs(task, 'receive', 'suspended');
    world.run = order(go, audit);
    await task.send('go', 'Ada');
    expect(await end(task)).toEqual(['Ada', 'shipped done']);
    expect(world.log).toEqual(['packed', 'audit', 'audit again', 'shipped']);
  });

  test('keeps the end of a timer while they wait, and a late message stays late', async () => {
    const wait: Wait = ({ receive }) => receive('go', { within: 3000 }).catch(() => 'timed out');
    const task = await start(order(wait));
    await stepIs(task, 'receive', 'suspended');
    world.run = order(wait, ({ receive }) => receive('audited'));
    const { calls } = await stepIs(task, 'receive-2', 'suspended');
    expect(calls?.callers['run']?.postponed).toEqual(['receive']);
    await task.send('go', 'late');
    await task.send('audited');
    expect(await end(task)).toEqual(['timed out', 'shipped done']);
  });

  test.each<[string, Wait, Wait]>([
    [
      'the wait is over',
      async (context) => [await context.sleep(1), await go(context)],
      async (context) => [await audit(context), await context.sleep(1), await go(context)],
    ],
    [
      'a question is open too',
      (context) => Promise.all([context.ask('Sure?'), go(context)]),
      async (context) => [await audit(context), await context.ask('Sure?'), await go(context)],
    ],
    ['the function now returns before the wait', go, ({ call }) => Promise.resolve(void call(mail, 'audit'))],
  ])('parks the task if %s', async (_title, before, after) => {
    const task = await start(before);
    await stepIs(task, 'receive', 'suspended');
    world.run = after;
    await task.send('go');
    expect((await stepIs(task, 'run', 'parked')).steps['run']).toMatchObject({
      failure: { type: 'CodeChanged' },
    });
    expect(world.log).toEqual([]);
    await task.cancel();
    await end(task);
  });
});

test('a call that completes after `run` has returned is undone with its delegates', async () => {
  world.lead = async (_input, { call, task, signal }) => {
    await call(book, 'room');
    await client().task(task).send('late', null, { id: 'late' });
    await stepIs(client().task(task), 'run', 'completed');
    // The agent completes in spite of its cancellation.
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return 'booked';
  };
  const task = await start(({ call, receive }) => Promise.race([call(lead, 'trip'), receive('late')]));
  expect(await end(task)).toBeNull();
  expect((await task.describe()).state.steps['lead']).toMatchObject({ kind: 'completed' });
  expect(world.log).toEqual(['room', 'undo room', 'undo trip']);
});

test('the code of an error reaches `run` through the history', async () => {
  world.lead = () => Promise.reject(Object.assign(new Error('Declined'), { code: 'no_funds' }));
  const options = { policy: { retry: { maximumAttempts: 1 } } };
  const task = await start(({ call }) =>
    call(lead, 'pay', options).catch((error: CadreError) => error.details),
  );
  expect(await end(task)).toMatchObject({ failed: { failure: { code: 'no_funds' } } });
});

test('an agent that changes its call repeats no effect, and a person can fail it', async () => {
  let clock = 0;
  world.lead = (_input, { call }) => call(book, `room ${(clock += 1)}`);
  const task = await start(({ call }) => call(lead, 'trip'));
  await stepIs(task, 'lead', 'parked');
  await task.resolve('lead', 'fail');
  expect(await end(task)).toMatchObject({ type: 'StepFailed' });
  expect(world.log).toEqual(['room 1', 'undo room 1', 'undo trip']);
});

test('a fork reuses the calls before the first undone one, and refuses overrides', async () => {
  const task = await start(trip);
  await end(task);
  Object.assign(world, { log: [], isBroken: false });
  await expect(client().fork(task.id, { overrides: { 'steps.broken.input': 'bike' } })).rejects.toMatchObject(
    { type: 'ForkRefused' },
  );
  expect(await end(client().task((await client().fork(task.id)).id))).toEqual([
    'hello done',
    'room done',
    'fixed',
  ]);
  expect(world.log).toEqual(['room']);
});

test('the retry of a row runs only its undone calls again', async () => {
  world.run = trip;
  const options = { task: 'job', rows: [{}], id: batchId() };
  expect(await ended(await client().batch(options))).toMatchObject({ failed: 1 });
  expect(world.log).toEqual(['hello', 'room', 'undo car', 'undo room']);
  Object.assign(world, { log: [], isBroken: false });
  expect(await ended(await client().batch({ ...options, retryFailed: true }))).toMatchObject({
    failed: 0,
  });
  expect(world.log).toEqual(['room']);
});

test('a row that waits for a message holds no slot', async () => {
  world.run = signing('room');
  const batch = await client().batch({ task: 'job', rows: [{}, {}], id: batchId(), atOnce: 1 });
  const rows = [1, 2].map((row) => client().task(rowTaskId(batch.id, row)));
  for (const row of rows) await stepIs(row, 'receive', 'suspended');
  for (const row of rows)
    await until(() =>
      row.send('signed').then(
        () => true,
        () => false,
      ),
    );
  expect(await ended(batch)).toMatchObject({ failed: 0 });
  expect(world.log).toEqual(['room', 'room']);
});
