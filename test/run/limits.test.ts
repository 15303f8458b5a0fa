// Tasks with `run` at the limit of 1,000 calls.
import { CALLS_MAXIMUM } from '../../src/core/delegation/call-limits';
import { book, broken, echo, useStage, world } from './stage';

const stage = useStage();
const numbers = (length: number): number[] => Array.from({ length }, (_, index) => index);

test('one call too many undoes the task, and the error points to batches', async () => {
  const error = await stage.run(async ({ call }) => {
    await call(book, 'room');
    await Promise.all(numbers(CALLS_MAXIMUM).map((index) => call(echo, index)));
  });
  expect(error).toMatchObject({ message: expect.stringMatching(/at most 1000 calls.*`cadre batch`/) });
  expect(world.log).toEqual(['room', 'undo room']);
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
