// Results that came too late because the agent blocked the event loop.
import { randomUUID } from 'node:crypto';
import type { Context } from '@temporalio/activity';
import { reuseBlockedAnswer, reuseBlockedResult } from '../../src/activities/attempt/blocked-event-loop';
import { type AttemptScope, makeActivityScope } from '../../src/activities/attempt/scope';
import { DECISION_HEARTBEAT_TIMEOUT } from '../../src/core/election/election';

const LIMIT = 150;
const warnings: string[] = [];
beforeEach(() => void warnings.splice(0));

function activity(attempt: number, runId: string): AttemptScope {
  const info = {
    attempt,
    activityId: 'a',
    isLocal: false,
    heartbeatTimeoutMs: LIMIT,
    workflowExecution: { runId, workflowId: 'w' },
  };
  return makeActivityScope({
    info,
    log: { warn: (text: string) => void warnings.push(text) },
  } as unknown as Context);
}

function block(milliseconds: number): void {
  for (const end = Date.now() + milliseconds; Date.now() < end;);
}

test('an agent that blocked for too long does not run again, and later attempts return its result', async () => {
  const run = randomUUID();
  const late = await reuseBlockedResult(activity(1, run), 'counter', async () => {
    block(2 * LIMIT);
    return 'noon';
  });
  expect(late).toBe('noon');
  expect(warnings).toEqual([]);
  const again = jest.fn(async () => 'again');
  expect(await reuseBlockedResult(activity(2, run), 'counter', again)).toBe('noon');
  expect(warnings).toEqual([expect.stringMatching(/"counter" blocked the event loop .* for 0\.\d s: move/)]);
  expect(await reuseBlockedResult(activity(3, run), 'counter', again)).toBe('noon');
  expect(again).not.toHaveBeenCalled();
});

test('failures, and results in time, are not reused', async () => {
  const run = randomUUID();
  await expect(
    reuseBlockedResult(activity(1, run), 'counter', async () => {
      block(2 * LIMIT);
      throw new Error('no tide');
    }),
  ).rejects.toThrow('no tide');
  expect(await reuseBlockedResult(activity(2, run), 'counter', async () => 'second')).toBe('second');
  expect(await reuseBlockedResult(activity(3, run), 'counter', async () => 'third')).toBe('third');
  expect(warnings).toEqual([]);
});

test('an answer that came after the loss of leadership is used once, for the same question of the same task', async () => {
  const about = { name: 'planner', root: randomUUID(), question: { goal: 'a plan' } };
  const ask = jest.fn(async () => ({ steps: [] }));
  await reuseBlockedAnswer(
    activity(1, ''),
    about,
    () => false,
    async () => {
      block(900);
      return ask();
    },
  );
  await reuseBlockedAnswer(activity(1, ''), { ...about, root: 'other' }, () => true, ask);
  expect(ask).toHaveBeenCalledTimes(2);
  expect(await reuseBlockedAnswer(activity(1, ''), about, () => true, ask)).toEqual({ steps: [] });
  expect(ask).toHaveBeenCalledTimes(2);
  await reuseBlockedAnswer(activity(1, ''), about, () => true, ask);
  expect(ask).toHaveBeenCalledTimes(3);
});

test('an answer that came after the timeout of its decision is used, although the lease has lasted', async () => {
  const about = { name: 'planner', root: randomUUID(), question: { goal: 'a plan' } };
  const ask = (answer: () => Promise<string>) =>
    reuseBlockedAnswer(activity(1, ''), about, () => true, answer);
  await ask(async () => {
    block(DECISION_HEARTBEAT_TIMEOUT);
    return 'late';
  });
  expect(await ask(async () => 'repeated')).toBe('late');
});

test('an agent of the leader that never ends does not delay the next question', async () => {
  const about = { name: 'planner', root: randomUUID(), question: { goal: 'a plan' } };
  void reuseBlockedAnswer(
    activity(1, ''),
    about,
    () => false,
    () => new Promise(() => undefined),
  );
  expect(
    await reuseBlockedAnswer(
      activity(1, ''),
      about,
      () => true,
      async () => 'planned',
    ),
  ).toBe('planned');
});
