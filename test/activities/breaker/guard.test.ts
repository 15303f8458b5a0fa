// Unit tests of calls behind a breaker: what is reported to the breaker, and how the activity ends.
import { MockActivityEnvironment } from '@temporalio/testing';
import { Context } from '@temporalio/activity';
import { type Guard, runGuarded } from '../../../src/activities/breaker/guard';
import { LocalBreaker } from '../../../src/activities/breaker/local-breaker';
import { BREAKER_DEFAULTS } from '../../../src/core/breaker/settings';
import type { BreakerReply, BreakerReport } from '../../../src/core/breaker/report';
import { type AttemptScope, makeActivityScope } from '../../../src/activities/attempt/scope';

const attempt = { stepKey: 'task/step/act', kept: () => ({ attemptsUsed: 0 }), abort: () => undefined };

test('an agent does not start if its activity was cancelled while it asked the breaker, and the permit is released', async () => {
  const reports: BreakerReport[] = [];
  let answer: (reply: BreakerReply) => void = () => undefined;
  const breaker = new LocalBreaker(
    BREAKER_DEFAULTS,
    (report) => {
      reports.push(report);
      return new Promise((resolve) => (answer = resolve));
    },
    { id: 'w', now: () => performance.now(), random: Math.random, later: () => undefined },
  );
  const guard: Guard = { key: 'model', breaker, fails: false, classify: undefined };
  const environment = new MockActivityEnvironment();
  let begun = false;
  const call = environment.run(() =>
    runGuarded(guard, makeActivityScope(Context.current()), attempt, true, async () => {
      begun = true;
      return Promise.resolve('done');
    }),
  );
  environment.cancel();
  answer({
    view: { kind: 'halfOpen', retryAfter: 0, pacedFor: 0 },
    permits: ['7'],
  } as unknown as BreakerReply);
  await expect(call).rejects.toMatchObject({ name: 'CancelledFailure' });
  expect(begun).toBe(false);
  expect(reports.at(-1)?.probes).toEqual([{ permit: '7', end: 'ignored' }]);
});

describe('a call of six minutes', () => {
  const MINUTE = 60_000;
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  /** Returns the result of a call that gets content for `minutes`, and the reports to its breaker. */
  async function callWithContent(minutes: number, more: Pick<Guard, 'policy'> & { probe?: string } = {}) {
    const reports: string[] = [];
    const breaker = {
      maxProbeTime: BREAKER_DEFAULTS.maxProbeTime,
      hasFailed: () => false,
      putLast: (refusal: unknown) => refusal,
      admit: () => ({ kind: 'admitted', probe: more.probe }),
      record: (_admission: unknown, outcome: string, _error: unknown, mayBeSlow: boolean) =>
        reports.push(mayBeSlow ? `${outcome}, timed` : outcome),
      afterProbe: async () => ({ why: 'probing', retryAfter: 0 }),
    } as unknown as LocalBreaker;
    const began = performance.now();
    let contentAt = -Infinity;
    const readProgress = () => ({
      contentAt,
      timeLeft: Math.max(began, contentAt) + 5 * MINUTE - performance.now(),
    });
    const scope = {
      timeLimit: 5 * MINUTE,
      signal: new AbortController().signal,
      readCancellation: () => undefined,
    } as AttemptScope;
    const guard: Guard = { key: 'model', breaker, fails: false, classify: undefined, policy: more.policy };
    const work = () => new Promise((resolve) => setTimeout(resolve, 6 * MINUTE, 'done'));
    const result = runGuarded(guard, scope, { ...attempt, readProgress }, false, work).catch(() => 'aborted');
    for (let seconds = 0; seconds < 360; seconds += 10) {
      if (seconds < minutes * 60) contentAt = performance.now();
      await jest.advanceTimersByTimeAsync(10_000);
    }
    return [await result, ...reports];
  }

  test('is neither failed nor slow while content arrives', async () => {
    expect(await callWithContent(6)).toEqual(['done', 'success']);
    expect(await callWithContent(0)).toEqual(['done', 'failure, timed']);
    expect(await callWithContent(0.5)).toEqual(['done', 'failure']);
  });

  test('succeeds as a probe if content still arrives at its time limit', async () => {
    expect(await callWithContent(6, { probe: '7' })).toEqual(['done', 'success']);
    expect(await callWithContent(0.5, { probe: '7' })).toEqual(['aborted', 'failure']);
  });

  test('keeps the limits that the user has set', async () => {
    const slow = { policy: { slowCallDuration: MINUTE } };
    expect(await callWithContent(6, slow)).toEqual(['done', 'success, timed']);
    const probe = { policy: { maxProbeTime: 2 * MINUTE }, probe: '7' };
    expect(await callWithContent(6, probe)).toEqual(['aborted', 'failure']);
  });
});
