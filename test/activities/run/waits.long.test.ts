// Waits for people next to timers, slots and continue-as-new, and the time limit of a step that delegates.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { CadreError } from '../../../src/core/errors/failures';
import type { RunContext } from '../../../src/activities/run/run-context';
import { callTask } from '../../../src/testing/call-task';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { book, broken, hang, lead, mail, stepIs, useStage, world } from './stage';

jest.setTimeout(120_000);

const PIVOT = { kind: 'pivot', approval: true } as const;
const TIMED_OUT = { type: 'TimedOut' };
const failureOf = (error: CadreError) => (error.details as { failed: { failure: unknown } }).failed.failure;
const limited =
  (scheduleToClose: number) =>
  ({ call }: RunContext) =>
    call(lead, 'trip', { policy: { scheduleToClose } }).catch(failureOf);
const slow = agent('slow', (_input, { signal }) => delay(500, null, { signal }));

/** Delegates a minute of work, in parts that are each shorter than the limits in these tests. */
const delegateAMinute: typeof world.lead = async (_input, { call }) => {
  for (let part = 0; part < 120; part += 1) await call(slow, part);
};

async function answer(task: TaskHandle<unknown>, step: string, kind = 'awaitingApproval') {
  await stepIs(task, step, kind);
  await task.answer(step, 'yes', { hash: (await task.question(step)).hash });
}

describe.each([true, false])('`callTask` with full: %s', (full) => {
  const job = defineTask({
    name: 'job',
    description: 'Runs the test',
    input: z.object({}),
    run: (_input, context) => limited(1000)(context),
  });
  const config = { agents: [lead, slow, hang], tasks: [job] };

  test.each<[string, typeof world.lead]>([
    ['many delegates', delegateAMinute],
    [
      'a delegate of a delegate',
      (input, { call }) => (input === 'trip' ? call(lead, 'leg') : call(hang, 'seat')),
    ],
  ])('`scheduleToClose` includes %s', async (_title, act) => {
    world.lead = act;
    expect(await callTask('job', {}, { config, full })).toMatchObject(TIMED_OUT);
  });
});

describe('in one run', () => {
  const { start, end, run, client, batchId } = useStage({ agents: [slow] });

  test('`scheduleToClose` cancels a running delegate, and the caller is undone', async () => {
    world.lead = (_input, { call }) => call(hang, 'seat');
    expect(await run(limited(4000))).toMatchObject(TIMED_OUT);
    expect(world.log).toEqual(['undo seat', 'undo trip']);
  });

  test('`scheduleToClose` includes delegates in a batch row', async () => {
    world.lead = delegateAMinute;
    world.run = limited(1500);
    const rows = [];
    for await (const row of (await client().batch({ task: 'job', rows: [{}], id: batchId() })).results())
      rows.push(row);
    expect(JSON.stringify(rows)).toContain('TimedOut');
  });

  test("`scheduleToClose` does not include the wait for a delegate's approval", async () => {
    world.lead = (_input, { call }) => call(mail, 'hi', { approval: true });
    const task = await start(async (context) => {
      const [result] = await Promise.all([limited(6000)(context), context.sleep(8000)]);
      return result;
    });
    await stepIs(task, 'sleep', 'completed');
    await answer(task, 'lead.mail');
    expect(await end(task)).toBe('hi done');
  });

  test('a timer wins against a pivot that waits for approval', async () => {
    const error = await run(async ({ call, sleep }) => {
      await call(book, 'room');
      if (!(await Promise.race([call(mail, 'pay', PIVOT), sleep(100)]))) throw new Error('Nobody approved');
    });
    expect(error).toMatchObject({ message: expect.stringContaining('Nobody approved') });
    expect(world.log).toEqual(['room', 'undo room']);
  });

  test('an approved pivot waits for calls that started during its approval, and asks once', async () => {
    const task = await start(async ({ call, sleep }) => {
      const paid = call(mail, 'pay', PIVOT);
      await sleep(100);
      await call(mail, 'remind', { id: 'remind', approval: true });
      return paid;
    });
    await stepIs(task, 'remind', 'awaitingApproval');
    await answer(task, 'mail');
    await answer(task, 'remind');
    expect([await end(task), world.log]).toEqual(['pay done', ['remind', 'pay']]);
  });
});

describe('in short runs', () => {
  const { start, end, client } = useStage({ runEvents: 25, agents: [slow] });
  const runOf = async ({ id }: TaskHandle<unknown>) =>
    (await client().temporal.workflow.getHandle(id).describe()).runId;

  /** Sends messages until the task has continued as new. */
  async function nextRun(task: TaskHandle<unknown>): Promise<void> {
    const before = await runOf(task);
    await until(async () => {
      await task.send('noise', null);
      return (await runOf(task)) !== before;
    });
  }

  test('an open approval moves to the next run with its deadline', async () => {
    const task = await start(({ call }) => call(mail, 'hi', { approval: { answerWithin: 3_600_000 } }));
    const { steps } = await stepIs(task, 'mail', 'awaitingApproval');
    await nextRun(task);
    expect((await stepIs(task, 'mail', 'awaitingApproval')).steps['mail']).toEqual({
      ...steps['mail'],
      until: expect.any(Number),
    });
    await answer(task, 'mail');
    expect(await end(task)).toBe('hi done');
  });

  test('a message wins against a pivot whose approval is from an earlier run', async () => {
    const task = await start(({ call, receive }) =>
      Promise.race([call(mail, 'pay', PIVOT), receive('stop')]),
    );
    await stepIs(task, 'mail', 'awaitingApproval');
    await nextRun(task);
    await task.send('stop', 'stopped');
    expect([await end(task), world.log]).toEqual(['stopped', []]);
  });

  test('a parked step moves to the next run', async () => {
    const task = await start(({ call }) => call(broken, 'car', { kind: 'retryable' }));
    await stepIs(task, 'broken', 'parked');
    await nextRun(task);
    world.isBroken = false;
    await task.resolve('broken', 'retry');
    expect(await end(task)).toBe('fixed');
  });

  test('an approved step that asks a question keeps its approval in the next run', async () => {
    world.lead = async (_input, { ask }) => (await ask({ name: 'sure', question: 'Sure?' })).answer;
    const task = await start(({ call }) => call(lead, 'trip', { approval: true }));
    await answer(task, 'lead');
    await stepIs(task, 'lead', 'asking');
    await nextRun(task);
    await answer(task, 'lead', 'asking');
    expect(await end(task)).toBe('yes');
  });

  test('the used part of `scheduleToClose` moves to the next run', async () => {
    world.lead = delegateAMinute;
    const task = await start(limited(6000));
    expect(await end(task)).toMatchObject(TIMED_OUT);
  });
});
