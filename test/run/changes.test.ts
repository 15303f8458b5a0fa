// Functions that run again: after a deployment, in a fork, and in the retry of a row.
import type { RunContext } from '../../src/activities/run/run-context';
import type { BatchHandle } from '../../src/client/batch/batch-handle';
import { rowTaskId } from '../../src/core/batch';
import { until } from '../support/cli';
import { book, broken, lead, mail, stepIs, useStage, world } from './stage';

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
