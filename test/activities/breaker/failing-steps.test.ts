// Runs steps with retries through real breakers of several workers. The shared breaker is its state machine, and the
// clock is fake.
import type { AttemptScope } from '../../../src/activities/attempt/scope';
import { type Guard, runGuarded } from '../../../src/activities/breaker/guard';
import { LocalBreaker } from '../../../src/activities/breaker/local-breaker';
import { type BreakerPolicy, resolveBreaker } from '../../../src/activities/breaker/policy';
import { type BreakerState, evolveBreaker, newBreaker } from '../../../src/core/breaker/breaker';
import { formatWhy } from '../../../src/core/breaker/details';
import { OUTAGE_MAXIMUM } from '../../../src/core/breaker/outage';
import { isRefusal, readRefusal } from '../../../src/core/breaker/refusal';
import {
  type BreakerReply,
  type BreakerReport,
  foldBreaker,
  readReport,
  replyTo,
  reportEvents,
} from '../../../src/core/breaker/report';
import { BREAKER_DEFAULTS } from '../../../src/core/breaker/settings';
import { isCadreError } from '../../../src/core/errors/failures';

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const ATTEMPTS = 5;

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
const pass = (ms: number): Promise<void> => jest.advanceTimersByTimeAsync(ms);

interface StepRun {
  state: 'running' | 'completed' | 'failed';
  refusals: number;
  /** The times of its calls. */
  readonly calls: number[];
}

class Fleet {
  shared: BreakerState;
  /** The messages to and from the shared breaker that get lost. */
  loses: 'nothing' | 'reports' | 'replies' = 'nothing';
  private readonly guards: Guard[];
  private steps = 0;

  constructor(workers: number, policy: BreakerPolicy = {}, more: Partial<Guard> = {}) {
    const settings = resolveBreaker('reader', { breaker: policy })?.settings ?? BREAKER_DEFAULTS;
    this.shared = newBreaker(settings);
    this.guards = Array.from({ length: workers }, (_, index) => {
      const dependencies = {
        id: `w${index}`,
        now: Date.now,
        random: () => 0.5,
        later: (work: () => void, wait: number) => void setTimeout(work, wait),
      };
      const breaker = new LocalBreaker(settings, (report) => this.receive(report), dependencies);
      return { key: 'model', breaker, fails: false, classify: undefined, policy, ...more };
    });
  }

  /** Starts steps whose calls fail while `fails` returns true. Each try goes to the next worker. */
  start(count: number, fails: () => boolean): StepRun[] {
    return Array.from({ length: count }, () => {
      const run: StepRun = { state: 'running', refusals: 0, calls: [] };
      void this.retry(run, (this.steps += 1), fails).then((state) => (run.state = state));
      return run;
    });
  }

  private async receive(report: BreakerReport): Promise<BreakerReply> {
    await sleep(5);
    if (this.loses === 'reports') throw new Error('No answer');
    const before = this.shared;
    this.shared = foldBreaker(before, reportEvents(readReport(report), before, Date.now(), 0));
    if (this.loses === 'replies') throw new Error('No answer');
    return replyTo(before, this.shared, Date.now(), report.wanted);
  }

  private async retry(run: StepRun, number: number, fails: () => boolean): Promise<StepRun['state']> {
    const call = async (): Promise<void> => {
      run.calls.push(Date.now());
      await sleep(100);
      if (fails()) throw Object.assign(new Error('The server had an error'), { status: 500 });
    };
    let activity = { attempt: 1, firstScheduledAt: Date.now() };
    for (let attemptsUsed = 0, turn = number; attemptsUsed < ATTEMPTS; turn += 1) {
      const scope = {
        ...activity,
        scheduledAt: Date.now(),
        timeLimit: MINUTE,
        signal: new AbortController().signal,
        readCancellation: () => undefined,
      } as AttemptScope;
      const attempt = { stepKey: `step ${number}`, kept: () => ({ attemptsUsed }), abort: () => undefined };
      const guard = this.guards[turn % this.guards.length] as Guard;
      try {
        await runGuarded(guard, scope, attempt, run.refusals > 0, call);
        return 'completed';
      } catch (error) {
        if (isCadreError(error) && isRefusal(error)) {
          run.refusals += 1;
          await sleep(readRefusal(error.details).retryAfter);
          activity = { attempt: 1, firstScheduledAt: Date.now() };
        } else {
          await sleep(SECOND * 2 ** attemptsUsed);
          attemptsUsed += 1;
          activity = { ...activity, attempt: activity.attempt + 1 };
        }
      }
    }
    return 'failed';
  }
}

const listStates = (runs: readonly StepRun[]): string[] => [...new Set(runs.map(({ state }) => state))];

describe.each([1, 2, 5])('with %i workers', (workers) => {
  test.each<BreakerPolicy>([{}, { window: { calls: 20 } }])(
    'three bad requests fail, and no other step waits, with the settings %j',
    async (policy) => {
      const fleet = new Fleet(workers, policy);
      const bad = fleet.start(3, () => true);
      const healthy: StepRun[] = [];
      for (let round = 0; round < 18; round += 1) {
        await pass(10 * SECOND);
        healthy.push(...fleet.start(1, () => false));
      }
      await pass(SECOND);
      expect(listStates(bad)).toEqual(['failed']);
      expect(healthy.filter(({ state, refusals }) => state !== 'completed' || refusals > 0)).toEqual([]);
      expect(fleet.shared.opened).toBe(0);
    },
  );

  test('three steps survive an outage of 50 minutes, with few calls', async () => {
    const fleet = new Fleet(workers);
    const end = Date.now() + 50 * MINUTE;
    const steps = fleet.start(3, () => Date.now() < end);
    await pass(49 * MINUTE);
    expect(formatWhy(fleet.shared, Date.now())).toContain('open only for steps that keep failing');
    await pass(7 * MINUTE);
    expect(listStates(steps)).toEqual(['completed']);
    expect(Math.max(...steps.map(({ calls }) => calls.length))).toBeLessThan(22);
    expect(fleet.shared).not.toHaveProperty('retries');
  });

  test('ten different steps open the breaker', async () => {
    const fleet = new Fleet(workers);
    fleet.start(10, () => true);
    await pass(SECOND / 2);
    expect(fleet.shared.phase.kind).toBe('open');
  });

  test('a step that has not failed makes the probe', async () => {
    const fleet = new Fleet(workers);
    fleet.start(10, () => true);
    await pass(SECOND / 2);
    const healthy = fleet.start(workers, () => false);
    await pass(BREAKER_DEFAULTS.cooldown + 2.5 * SECOND);
    expect(listStates(healthy)).toEqual(['completed']);
    expect(fleet.shared.opened).toBe(1);
  });
});

test.each([
  [2, 5 * SECOND],
  [1, 20 * MINUTE],
])('three steps on %i workers survive an outage if reports get lost for %i ms', async (workers, silence) => {
  const fleet = new Fleet(workers);
  fleet.loses = 'reports';
  const end = Date.now() + 10 * MINUTE;
  const steps = fleet.start(3, () => Date.now() < end);
  await pass(silence);
  fleet.loses = 'nothing';
  await pass(20 * MINUTE);
  expect(listStates(steps)).toEqual(['completed']);
});

test('a retry counts once if its report is sent again', async () => {
  const fleet = new Fleet(1);
  fleet.loses = 'replies';
  fleet.start(1, () => true);
  await pass(40 * SECOND);
  expect(fleet.shared.retries).toMatchObject({ window: { failures: ATTEMPTS - 1 } });
});

test('without other calls, bad requests fail after the longest outage', async () => {
  const bad = new Fleet(1).start(3, () => true);
  await pass(OUTAGE_MAXIMUM + 10 * MINUTE);
  expect(listStates(bad)).toEqual(['failed']);
});

test('one bad request fails after its attempts, without a wait', async () => {
  const bad = new Fleet(1).start(1, () => true);
  await pass(MINUTE);
  expect(bad).toMatchObject([{ state: 'failed', refusals: 0 }]);
});

test("steps with `onOpen: 'fail'` do not wait in an outage", async () => {
  const steps = new Fleet(1, {}, { fails: true }).start(3, () => true);
  await pass(MINUTE);
  expect(steps.filter(({ state, refusals }) => state !== 'failed' || refusals > 0)).toEqual([]);
});

test.each([{ minimumCalls: 2 }, { window: { calls: 2 } }])(
  'the retries of one step count with %j',
  async (policy) => {
    const fleet = new Fleet(1, policy);
    fleet.start(1, () => true);
    await pass(2 * SECOND);
    expect(fleet.shared.phase).toMatchObject({ kind: 'open', why: { calls: 2, failures: 2 } });
  },
);

test('a reset ends an outage', async () => {
  const fleet = new Fleet(1);
  fleet.start(3, () => true);
  await pass(20 * SECOND);
  expect(fleet.shared.retries).toHaveProperty('outageAt');
  expect(evolveBreaker(fleet.shared, { type: 'reset', at: Date.now() })).not.toHaveProperty('retries');
});

test('a failed step asks again within 1.3 s while the shared breaker has not answered', async () => {
  const settings = { ...BREAKER_DEFAULTS, minimumCalls: 1, cooldown: MINUTE };
  const dependencies = { id: 'w', now: Date.now, random: () => 1, later: () => undefined };
  const breaker = new LocalBreaker(settings, () => new Promise(() => undefined), dependencies);
  const first = await breaker.admit(false);
  if (first.kind === 'admitted') breaker.record(first, 'failure', 'The server had an error');
  const second = await breaker.admit(false);
  expect(second.kind === 'refused' && breaker.putLast(second).retryAfter).toBeLessThan(1300);
});
