// Tasks with `run` at the limit of 1,000 calls.
import { z } from 'zod';
import type { RunContext } from '../../../src/activities/run/run-context';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { CALLS_MAXIMUM, callsProblem } from '../../../src/core/delegation/call-limits';
import { INITIAL_TASK_STATE } from '../../../src/core/event-log/state';
import { rowTaskId } from '../../../src/core/task/rows';
import { listWarnings } from '../../../src/core/task/warnings';
import { until } from '../../support/cli';
import { book, broken, echo, lead, stepIs, useStage, world } from './stage';

const numbers = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Books a room, and then makes `count` calls at once. */
async function fill({ call }: Pick<RunContext, 'call'>, count = CALLS_MAXIMUM): Promise<string> {
  await call(book, 'room');
  await Promise.all(numbers(count).map((index) => call(echo, index)));
  return 'done';
}

// These calls exceed the limit only together with the step of their caller, so the workflow finds that.
const inner = defineTask({
  name: 'inner',
  description: 'Fills its task',
  input: z.null(),
  run: (_input, context) => fill(context, CALLS_MAXIMUM - 1),
});
const signer = defineTask({
  name: 'signer',
  description: 'Books and waits',
  input: z.null(),
  run: async (_input, { call, receive }) => [await call(book, 'car'), await receive('signed')],
});
const stage = useStage({ tasks: [inner, signer] });

describe.each<[string, string, (context: RunContext) => Promise<string>, string[]]>([
  ['`run`', 'run', fill, []],
  ['a called task', 'inner', async ({ call }) => (await call(inner, null)).toUpperCase(), []],
  ['an agent', 'lead', async ({ call }) => String(await call(lead, 'trip')), ['undo trip']],
])('if %s makes one call too many, the task waits', (_title, step, run, undoneCallers) => {
  async function reachLimit() {
    world.lead = (_input, context) => fill(context);
    const task = await stage.start(run);
    const message = expect.stringMatching(/at most 1000 calls.*`schedule`.*`cadre batch`/);
    expect((await stepIs(task, step, 'parked')).phase).toMatchObject({
      failure: { type: 'TaskFull', message },
    });
    return task;
  }

  test('`skip` keeps its work, and ends it with a warning', async () => {
    const task = await reachLimit();
    await task.resolve(step, 'skip', 'enough');
    expect(await stage.end(task)).toBeNull();
    expect(world.log).toEqual(['room']);
    expect(listWarnings((await task.describe()).state)).toContainEqual(
      expect.objectContaining({ step, kind: 'cutOff' }),
    );
  });

  test('`fail` undoes its work', async () => {
    const task = await reachLimit();
    await task.resolve(step, 'fail', 'a loop');
    expect(await stage.end(task)).toMatchObject({ type: 'StepFailed' });
    expect(world.log).toEqual(['room', 'undo room', ...undoneCallers]);
  });
});

test('`skip` waits for running steps, and keeps the work of other callers', async () => {
  let finish = (_output: string): void => undefined;
  const running = new Promise((resolve) => (finish = resolve));
  world.lead = () => running;
  const task = await stage.start(({ call, receive }) =>
    Promise.all([call(lead, 'trip'), call(signer, null), receive('go').then(() => call(inner, null))]),
  );
  await stepIs(task, 'signer.receive', 'suspended');
  await task.send('go');
  await stepIs(task, 'inner', 'parked');
  await expect(task.resolve('inner', 'skip')).rejects.toThrow('"lead" is still running');
  finish('booked');
  await stepIs(task, 'lead', 'completed');
  await task.resolve('inner', 'skip');
  expect(await stage.end(task)).toBeNull();
  expect(world.log).toEqual(['car', 'room']);
});

test('a row waits at the limit too, and completes with its work', async () => {
  world.run = fill;
  const batch = await stage.client().batch({ task: 'job', rows: [{}], id: stage.batchId() });
  const row = stage.client().task(rowTaskId(batch.id, 1));
  await stepIs(row, 'run', 'parked');
  await until(() =>
    row.resolve('run', 'skip').then(
      () => true,
      () => false,
    ),
  );
  for await (const _row of batch.results());
  expect(await batch.status()).toMatchObject({ failed: 0 });
  expect(world.log).toEqual(['room']);
});

test('calls that an earlier release has recorded still fail at the limit, so its histories replay', () => {
  const calls = numbers(CALLS_MAXIMUM + 1).map((index) => ({
    id: `s${index}`,
    agent: 'echo',
    instruction: '',
  }));
  expect(callsProblem(INITIAL_TASK_STATE, 'run', calls)?.type).toBe('CallInvalid');
  expect(callsProblem(INITIAL_TASK_STATE, 'run', calls, true)?.type).toBe('TaskFull');
});

test('a task and its fork get the time to replay a long history', async () => {
  const task = await stage.start(({ call }) => call(broken, 1));
  await stage.end(task);
  const fork = stage.client().task((await stage.client().fork(task.id)).id);
  await stage.end(fork);
  for (const { id } of [task, fork]) {
    const { raw } = await stage.client().temporal.workflow.getHandle(id).describe();
    expect(Number(raw.executionConfig?.defaultWorkflowTaskTimeout?.seconds)).toBe(10);
  }
});
