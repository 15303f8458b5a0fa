// Unit tests of calls behind a breaker: what is reported to the breaker, and how the activity ends.
import { MockActivityEnvironment } from '@temporalio/testing';
import { Context } from '@temporalio/activity';
import { type Guard, runGuarded } from '../../../src/activities/breaker/guard';
import { LocalBreaker } from '../../../src/activities/breaker/local-breaker';
import { BREAKER_DEFAULTS } from '../../../src/core/breaker/settings';
import type { BreakerReply, BreakerReport } from '../../../src/core/breaker/report';
import { makeActivityScope } from '../../../src/activities/attempt/scope';

const attempt = { kept: () => ({ attemptsUsed: 0 }), abort: () => undefined };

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
