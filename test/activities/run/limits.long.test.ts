// Tasks with `run` that make hundreds of calls.
import { z } from 'zod';
import { defineTask } from '../../../src';
import type { RunContext } from '../../../src/activities/run/run-context';
import { CALLS_MAXIMUM } from '../../../src/core/delegation/call-limits';
import { until } from '../../support/cli';
import { rounds } from '../../support/size';
import { echo, mail, useStage } from './stage';

const inner = defineTask({
  name: 'inner',
  description: 'Works',
  input: z.null(),
  run: (_input, { call }) => call(echo, 'x'.repeat(5000)),
});

describe('in sequence', () => {
  const stage = useStage({ runEvents: rounds(400, 4000) });

  test('many calls of 10 KiB continue as new, and their values stay out of the history', async () => {
    const count = rounds(100, CALLS_MAXIMUM);
    const text = (index: number): string => `${index}`.padEnd(10 * 1024);
    const task = await stage.start(async ({ call }) => {
      let unchanged = 0;
      for (const index of Array(count).keys())
        if ((await call(echo, text(index))) === text(index)) unchanged += 1;
      return unchanged;
    });
    expect(await stage.end(task)).toBe(count);
    const lastRun = await stage.client().temporal.workflow.getHandle(task.id).describe();
    expect(lastRun.runId).not.toBe(lastRun.raw.workflowExecutionInfo?.firstRunId);
    // A call has seven events, so one inline value per call would add 1.4 KiB per event.
    expect((lastRun.historySize ?? Infinity) / lastRun.historyLength).toBeLessThan(1024);
  }, 900_000);
});

describe('in parallel', () => {
  const { start, end, run } = useStage({ tasks: [inner] });

  test('many called tasks run in parallel, and share the limit of calls', async () => {
    const count = rounds(30, 300);
    const many = (length: number) =>
      start(async ({ call }) => (await Promise.all(Array.from({ length }, () => call(inner, null)))).length);
    expect(await end(await many(count))).toBe(count);
    const full = await many(501);
    await until(async () => (await full.describe()).state.phase.kind === 'needsAttention', 500_000);
    expect((await full.describe()).state.phase).toMatchObject({ failure: { type: 'TaskFull' } });
    await full.cancel();
    await end(full);
  }, 600_000);

  test.each([
    ['approvals', 320, ({ call }: RunContext, index: number) => call(mail, index, { approval: true })],
    ['questions', 110, ({ ask }: RunContext, index: number) => ask(`Is ${index} right?`)],
  ])('a step runs next to many open %s', async (_title, length, wait) => {
    const result = await run((context) => {
      const waits = Array.from({ length }, (_, index): Promise<unknown> => wait(context, index));
      return Promise.race([...waits, context.call(echo, 'ran')]);
    });
    expect(result).toBe('ran');
  });
});
