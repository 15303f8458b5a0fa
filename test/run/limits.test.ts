// Tasks with `run` at the limit of 1,000 calls.
import { CALLS_MAXIMUM } from '../../src/core/delegation/call-limits';
import { longTest } from '../support/long';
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

longTest(
  '1,000 calls of 10 KiB continue as new, and their values stay out of the history',
  async () => {
    const text = (index: number): string => `${index}`.padEnd(10 * 1024);
    const task = await stage.start(async ({ call }) => {
      let unchanged = 0;
      for (const index of numbers(CALLS_MAXIMUM))
        if ((await call(echo, text(index))) === text(index)) unchanged += 1;
      return unchanged;
    });
    expect(await stage.end(task)).toBe(CALLS_MAXIMUM);
    const lastRun = await stage.client().temporal.workflow.getHandle(task.id).describe();
    expect(lastRun.runId).not.toBe(lastRun.raw.workflowExecutionInfo?.firstRunId);
    // A call has seven events, so one inline value per call would add 1.4 KiB per event.
    expect((lastRun.historySize ?? Infinity) / lastRun.historyLength).toBeLessThan(1024);
  },
  900_000,
);
