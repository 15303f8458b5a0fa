// Unit tests of one worker's copy of a shared breaker. The test controls the clock, random numbers, timers
// and answers.
import { type Admission, LocalBreaker } from '../../../src/activities/breaker/local-breaker';
import type { BreakerView } from '../../../src/core/breaker/breaker';
import type { BreakerReply, BreakerReport } from '../../../src/core/breaker/report';
import type { BreakerSettings } from '../../../src/core/breaker/settings';

const SETTINGS: BreakerSettings = {
  failureRate: 0.5,
  slowCallRate: 1,
  slowCallDuration: 1000,
  window: { seconds: 100 },
  minimumCalls: 4,
  cooldown: 10_000,
  cooldownMax: 40_000,
  probes: 1,
  maxProbeTime: 60_000,
};
const BEGIN = 5000;

interface Told {
  readonly report: BreakerReport;
  answer(view: BreakerView, permits?: readonly string[]): Promise<void>;
  /** Lets the shared breaker not answer. */
  fail(): Promise<void>;
}

class Stage {
  at = BEGIN;
  random = 0;
  readonly told: Told[] = [];
  readonly breaker: LocalBreaker;
  private timers: { readonly at: number; readonly work: () => void }[] = [];

  constructor(settings: Partial<BreakerSettings> = {}) {
    this.breaker = new LocalBreaker({ ...SETTINGS, ...settings }, (report) => this.tell(report), {
      id: 'w',
      now: () => this.at,
      random: () => this.random,
      later: (work, wait) => void this.timers.push({ at: this.at + wait, work }),
    });
  }

  get last(): Told {
    return found(this.told.at(-1));
  }

  /** Times until the timers fire. */
  get due(): number[] {
    return this.timers.map(({ at }) => at - this.at).sort((a, b) => a - b);
  }

  /** Advances the clock and runs all timers that are due. */
  pass(time: number): void {
    this.at += time;
    const due = this.timers.filter(({ at }) => at <= this.at);
    this.timers = this.timers.filter(({ at }) => at > this.at);
    for (const { work } of due) work();
  }

  /** Starts a call that is admitted at once. */
  begin(): Admission & { kind: 'admitted' } {
    const admission = this.breaker.admit(false);
    if (admission instanceof Promise || admission.kind === 'refused') throw new TypeError('It may not go');
    return admission;
  }

  call(outcome: 'success' | 'failure', time = 10): void {
    const admission = this.begin();
    this.at += time;
    this.breaker.record(admission, outcome, outcome === 'failure' ? 'HTTP 500' : undefined);
  }

  /** Returns a decision that the breaker makes without asking the shared breaker. */
  decided(): Admission {
    const admission = this.breaker.admit(false);
    if (admission instanceof Promise) throw new TypeError('It asks');
    return admission;
  }

  ask(waited = true): Promise<Admission> {
    const admission = this.breaker.admit(waited);
    if (!(admission instanceof Promise)) throw new TypeError('It does not ask');
    return admission;
  }

  /** Opens the breaker by its own calls while the shared breaker does not answer. */
  async openAlone(): Promise<void> {
    for (let index = 0; index < 4; index += 1) this.call('failure', 0);
    await this.last.fail();
  }

  private tell(report: BreakerReport): Promise<BreakerReply> {
    return new Promise((resolve, reject) => {
      this.told.push({
        report: structuredClone(report),
        answer: (view, permits = []) => {
          resolve({ view, permits });
          return settled();
        },
        fail: () => {
          reject(new Error('No answer'));
          return settled();
        },
      });
    });
  }
}

const CLOSED: BreakerView = { kind: 'closed', retryAfter: 0, pacedFor: 0 };
const FAILURES = { by: 'failures', calls: 4, failures: 4, slow: 0 } as const;
const openFor = (retryAfter: number): BreakerView => ({
  kind: 'open',
  retryAfter,
  pacedFor: 0,
  why: FAILURES,
});
const refused = (why: string, retryAfter: number): unknown =>
  expect.objectContaining({ kind: 'refused', why, retryAfter });

function found<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new RangeError('Expected a value');
  return value;
}

function admitted(admission: Admission): Admission & { kind: 'admitted' } {
  if (admission.kind === 'refused') throw new TypeError(`Refused: ${admission.why}`);
  return admission;
}

function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/**
 * Returns the calls in a report: their number, how many failed and were slow, and how long ago they started
 * and ended.
 */
const callsOf = ({ calls }: BreakerReport): number[][] =>
  calls.map((one) => [one.calls, one.failures, one.slow, one.began, one.ended]);

describe('while calls succeed, the breaker', () => {
  test('decides at once and reports nothing', () => {
    const stage = new Stage();
    for (let index = 0; index < 500; index += 1) stage.call('success');
    expect(stage.decided()).toEqual({ kind: 'admitted', beganAt: stage.at });
    expect(stage.told).toEqual([]);
    expect(stage.due).toEqual([]);
  });

  test.each(['ignored', 'final'] as const)('does not report or count a call that is %s', (end) => {
    const stage = new Stage({ minimumCalls: 1 });
    stage.breaker.record(stage.begin(), end, 'HTTP 400');
    expect(stage.told).toEqual([]);
    expect(stage.decided().kind).toBe('admitted');
  });
});

describe('a report', () => {
  test('is sent at once after the first failure, with the earlier calls and their ages', () => {
    const stage = new Stage();
    stage.call('success', 20);
    stage.pass(50_000);
    stage.call('failure', 30);
    expect(stage.told).toHaveLength(1);
    expect(stage.last.report).toEqual({
      settings: SETTINGS,
      calls: [
        { calls: 1, failures: 0, slow: 0, began: 50_050, ended: 50_030 },
        { calls: 1, failures: 1, slow: 0, began: 30, ended: 0 },
      ],
      error: 'HTTP 500',
      probes: [],
      holds: { worker: 'w', turn: 1, permits: [] },
      refused: 0,
      wanted: 0,
    });
  });

  test.each([
    [1000, 0],
    [1001, 1],
  ])('of a call that took %i ms comes %i times', (time, times) => {
    const stage = new Stage();
    stage.call('success', time);
    expect(stage.told.map(({ report }) => callsOf(report))).toEqual(
      times === 0 ? [] : [[[1, 0, 1, 1001, 0]]],
    );
  });

  test('is the only one under way, and later events go into the next one', async () => {
    const stage = new Stage({ minimumCalls: 100 });
    stage.call('failure');
    stage.call('failure');
    stage.call('success');
    expect(stage.told).toHaveLength(1);
    await stage.last.answer(CLOSED);
    expect(stage.told).toHaveLength(2);
    expect(callsOf(stage.last.report)).toEqual([[2, 1, 0, 20, 0]]);
    await stage.last.answer(CLOSED);
    expect(stage.told).toHaveLength(2);
    expect(stage.due).toEqual([]);
  });

  test('does not repeat what was answered, and waits for the next failure before it includes successful calls', async () => {
    const stage = new Stage({ minimumCalls: 100 });
    stage.call('failure');
    await stage.last.answer(CLOSED);
    stage.call('success');
    expect(stage.told).toHaveLength(1);
    stage.call('failure');
    expect(callsOf(stage.last.report)).toEqual([[2, 1, 0, 20, 0]]);
  });

  test('without an answer is sent again with all its contents and later events', async () => {
    const stage = new Stage({ minimumCalls: 100 });
    stage.call('failure', 0);
    await stage.last.fail();
    stage.call('success', 0);
    stage.call('failure', 0);
    expect(stage.told).toHaveLength(1);
    stage.pass(1000);
    expect(stage.told).toHaveLength(2);
    expect(callsOf(stage.last.report)).toEqual([
      [1, 1, 0, 1000, 1000],
      [2, 1, 0, 1000, 1000],
    ]);
    expect(stage.last.report.repeats).toEqual([{ turn: 1, groups: 1, refused: 0 }]);
    await stage.last.answer(CLOSED);
    stage.call('failure', 0);
    expect(stage.last.report.repeats).toBeUndefined();
  });

  test('that was lost many times repeats a limited number of parts, and loses no call', async () => {
    const stage = new Stage({ minimumCalls: 1000 });
    for (let count = 0; count < 30; count += 1) {
      stage.call('failure', 0);
      if (count > 0) void stage.ask();
      await stage.last.fail();
    }
    void stage.ask();
    const { calls, repeats = [] } = stage.last.report;
    expect(calls.reduce((sum, one) => sum + one.calls, 0)).toBe(30);
    expect(repeats).toHaveLength(20);
  });

  test('is sent again after 1 s, and then with a doubling wait of up to 30 s', async () => {
    const stage = new Stage({ minimumCalls: 100 });
    stage.call('failure', 0);
    for (const wait of [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]) {
      await stage.last.fail();
      const { length } = stage.told;
      expect(stage.due).toEqual([wait]);
      stage.pass(wait - 1);
      expect(stage.told).toHaveLength(length);
      stage.pass(1);
      expect(stage.told).toHaveLength(length + 1);
    }
    await stage.last.answer(CLOSED);
    expect(stage.due).toEqual([]);
    stage.call('failure', 0);
    await stage.last.fail();
    expect(stage.due).toEqual([1000]);
  });

  test('is sent earlier with a call that asks, and then not again', async () => {
    const stage = new Stage({ minimumCalls: 100 });
    stage.call('failure', 0);
    await stage.last.fail();
    void stage.ask();
    expect(stage.last.report).toMatchObject({ calls: [{ failures: 1 }], wanted: 1 });
    await stage.last.answer(CLOSED);
    stage.pass(100_000);
    expect(stage.told).toHaveLength(2);
    stage.call('failure', 0);
    expect(stage.told).toHaveLength(3);
  });

  test('that was lost repeatedly is scheduled once, however many calls asked', async () => {
    const stage = new Stage({ minimumCalls: 100 });
    stage.call('failure', 0);
    await stage.last.fail();
    for (let index = 0; index < 5; index += 1) {
      void stage.ask();
      await stage.last.fail();
    }
    const { length } = stage.told;
    stage.pass(31_000);
    expect(stage.told).toHaveLength(length + 1);
  });

  test('leaves out calls that have left the window in the meantime', async () => {
    const stage = new Stage({ minimumCalls: 100, window: { seconds: 1 } });
    stage.call('failure', 0);
    await stage.last.fail();
    stage.pass(1000);
    expect(stage.last.report.calls).toEqual([]);
  });

  test('includes probes and refusals of an unanswered report', async () => {
    const stage = new Stage();
    const asked = stage.ask();
    await stage.last.answer(openFor(0), ['7']);
    stage.breaker.record(admitted(await asked), 'success');
    await stage.last.fail();
    stage.pass(1000);
    expect(stage.last.report.probes).toEqual([{ permit: '7', end: { failed: false, slow: false } }]);
  });

  test('contains the number of refused calls', async () => {
    const stage = new Stage();
    void stage.ask();
    await stage.last.answer(openFor(8000));
    stage.decided();
    stage.decided();
    void stage.ask();
    expect(stage.last.report.refused).toBe(3);
    await stage.last.fail();
    void stage.ask();
    // The call that asked last has become a probe.
    expect(stage.last.report.refused).toBe(3);
    await stage.last.answer(openFor(8000));
    void stage.ask();
    expect(stage.last.report.refused).toBe(1);
  });

  test('cuts a long error', () => {
    const stage = new Stage();
    stage.breaker.record(stage.begin(), 'failure', 'x'.repeat(5000));
    expect(stage.last.report.error).toHaveLength(300);
  });
});

describe('the window of a worker', () => {
  test('opens the breaker at minimumCalls, with refusals of at most a second until the shared breaker answers', () => {
    const stage = new Stage();
    for (let index = 0; index < 4; index += 1) stage.call('failure', 0);
    expect(stage.decided()).toEqual(refused('open', 1000));
    stage.random = 1;
    expect(stage.decided()).toEqual(refused('open', 1100));
  });

  test('blocks new calls while those under way may open the breaker', () => {
    const stage = new Stage();
    stage.call('failure', 0);
    // With these two calls, there are three of the four that are needed to open the breaker.
    expect([stage.decided().kind, stage.decided().kind]).toEqual(['admitted', 'admitted']);
    expect(stage.decided().kind).toBe('admitted');
    expect(stage.decided()).toEqual(refused('failing', 1000));
  });

  test('admits calls next to those under way if most calls succeeded', () => {
    const stage = new Stage();
    for (let index = 0; index < 3; index += 1) stage.call('success', 0);
    stage.call('failure', 0);
    expect(Array.from({ length: 20 }, () => stage.decided().kind)).toEqual(
      Array.from({ length: 20 }, () => 'admitted'),
    );
  });

  test('ignores a failure that has left it', () => {
    const stage = new Stage();
    stage.call('failure', 0);
    stage.pass(100_000);
    expect(Array.from({ length: 20 }, () => stage.decided().kind)).toEqual(
      Array.from({ length: 20 }, () => 'admitted'),
    );
  });

  test('makes a long-open breaker ask again 5 s after the last answer, before it refuses a call', async () => {
    const stage = new Stage();
    stage.call('failure', 0);
    await stage.last.answer({ kind: 'open', retryAfter: 60_000, pacedFor: 0 });
    stage.pass(5000);
    expect(stage.decided()).toMatchObject({ kind: 'refused', retryAfter: 55_000 });
    const told = stage.told.length;
    stage.pass(1);
    const asked = stage.breaker.admit(false);
    expect(stage.told).toHaveLength(told + 1);
    await stage.last.answer(CLOSED);
    expect(await asked).toMatchObject({ kind: 'admitted' });
  });

  test('causes no refusal that is longer than the cooldown', () => {
    const stage = new Stage({ cooldown: 200 });
    for (let index = 0; index < 4; index += 1) stage.call('failure', 0);
    expect(stage.decided()).toEqual(refused('open', 200));
  });

  test('reports at once if a successful call opens the breaker', async () => {
    const stage = new Stage();
    stage.call('failure', 0);
    stage.call('failure', 0);
    await stage.last.answer(CLOSED);
    await stage.last.answer(CLOSED);
    stage.call('success', 0);
    expect(stage.told).toHaveLength(2);
    stage.call('success', 0);
    expect(stage.decided().kind).toBe('refused');
    expect(stage.told).toHaveLength(3);
  });

  test('keeps the breaker open if the answer does not include the calls that opened it', async () => {
    const stage = new Stage();
    for (let index = 0; index < 4; index += 1) stage.call('failure', 0);
    await stage.last.answer(CLOSED);
    expect(stage.decided().kind).toBe('refused');
    expect(callsOf(stage.last.report)).toEqual([[3, 3, 0, 0, 0]]);
  });

  test('is empty after the shared breaker has received all calls and is closed', async () => {
    const stage = new Stage();
    for (let index = 0; index < 4; index += 1) stage.call('failure', 0);
    await stage.last.answer(CLOSED);
    await stage.last.answer(CLOSED);
    for (let index = 0; index < 3; index += 1) stage.call('failure', 0);
    expect(stage.decided().kind).toBe('admitted');
  });

  test('ignores calls that started before the breaker opened and ended later', async () => {
    const stage = new Stage({ minimumCalls: 1 });
    const [slow, another] = [stage.begin(), stage.begin()];
    stage.call('failure', 0);
    await stage.last.answer(openFor(5000));
    stage.breaker.record(slow, 'failure');
    stage.pass(5000);
    void stage.ask();
    await stage.last.answer(CLOSED);
    stage.pass(1);
    stage.breaker.record(another, 'failure');
    expect(stage.decided().kind).toBe('admitted');
    expect(stage.told.map(({ report }) => callsOf(report))).toEqual([[[1, 1, 0, 0, 0]], []]);
  });
});

describe('an answer of the shared breaker', () => {
  test.each<[string, BreakerView, unknown]>([
    ['closed', CLOSED, { kind: 'admitted', beganAt: BEGIN }],
    ['open', openFor(7000), refused('open', 7000)],
    ['half-open', { ...openFor(3000), kind: 'halfOpen' }, refused('open', 3000)],
    [
      'isolated',
      { kind: 'isolated', retryAfter: 10_000, pacedFor: 0, why: { by: 'hand', note: 'n' } },
      refused('isolated', 10_000),
    ],
    ['paced', { ...CLOSED, pacedFor: 2000 }, refused('paced', 2000)],
  ])('holds for the next call: %s', async (_name, view, expected) => {
    const stage = new Stage();
    void stage.ask();
    await stage.last.answer(view);
    expect(stage.decided()).toEqual(expected);
  });

  test.each<[string, BreakerView, unknown]>([
    ['closed', CLOSED, { kind: 'admitted', beganAt: BEGIN }],
    ['open', openFor(7000), refused('open', 7000)],
    ['open no longer', openFor(0), refused('open', 1000)],
    ['half-open', { ...openFor(3000), kind: 'halfOpen' }, refused('halfOpen', 3000)],
    ['paced', { ...CLOSED, pacedFor: 2000 }, refused('paced', 2000)],
    ['open and paced', { ...openFor(3000), pacedFor: 9000 }, refused('open', 9000)],
  ])('holds for the call that asked: %s', async (_name, view, expected) => {
    const stage = new Stage();
    const asked = stage.ask();
    await stage.last.answer(view);
    expect(await asked).toEqual(expected);
  });

  test('refuses no call for less than a second, or less than a shorter cooldown', async () => {
    const stage = new Stage({ cooldown: 200 });
    const asked = stage.ask();
    await stage.last.answer(openFor(0));
    expect(await asked).toEqual(refused('open', 200));
  });

  test('holds for the time that it contains; after that, a call asks again', async () => {
    const stage = new Stage();
    void stage.ask();
    await stage.last.answer(openFor(7000));
    stage.pass(6999);
    expect(stage.decided()).toEqual(refused('open', 1));
    stage.pass(1);
    const asked = stage.ask(false);
    await stage.last.answer(CLOSED);
    expect((await asked).kind).toBe('admitted');
  });

  test('decides for a call that has waited, even if the worker has another state', async () => {
    const stage = new Stage();
    const first = stage.ask();
    await stage.last.answer(openFor(60_000));
    expect((await first).kind).toBe('refused');
    const second = stage.ask();
    await stage.last.answer(CLOSED);
    expect((await second).kind).toBe('admitted');
  });

  test('is shared by all calls that arrive in the meantime', async () => {
    const stage = new Stage();
    const asked = [stage.ask(), stage.ask(), stage.ask()];
    expect(stage.told.map(({ report }) => report.wanted)).toEqual([1]);
    await stage.last.answer(openFor(1000));
    expect(stage.told.map(({ report }) => report.wanted)).toEqual([1, 2]);
    await stage.last.answer(openFor(2000));
    expect(await Promise.all(asked)).toEqual([1000, 2000, 2000].map((wait) => refused('open', wait)));
  });

  test.each([
    [300, 100],
    [3000, 300],
    [20_000, 2000],
    [100_000, 5000],
  ])('gives a wait of %i ms and up to %i ms more', async (wait, jitter) => {
    const stage = new Stage();
    void stage.ask();
    await stage.last.answer(openFor(wait));
    expect(stage.decided()).toEqual(refused('open', wait));
    stage.random = 1;
    expect(stage.decided()).toEqual(refused('open', wait + jitter));
  });
});

describe('if the server reports that the breaker is not closed', () => {
  test('the next call asks, and the answer holds', async () => {
    const stage = new Stage();
    stage.breaker.suspect();
    const asked = stage.ask(false);
    await stage.last.answer(CLOSED);
    expect((await asked).kind).toBe('admitted');
    expect(stage.decided().kind).toBe('admitted');
    expect(stage.told).toHaveLength(1);
  });

  test('no call asks if the worker already knows it', async () => {
    const stage = new Stage();
    void stage.ask();
    await stage.last.answer(openFor(7000));
    stage.breaker.suspect();
    expect(stage.decided()).toEqual(refused('open', 7000));
  });

  test('a call starts if there is no answer', async () => {
    const stage = new Stage();
    stage.breaker.suspect();
    const asked = stage.ask(false);
    await stage.last.fail();
    expect((await asked).kind).toBe('admitted');
    expect(stage.decided().kind).toBe('admitted');
  });
});

describe('a pause that the provider asks for', () => {
  test('is reported at once, and also holds for the calls of this worker', () => {
    const stage = new Stage();
    stage.breaker.record(stage.begin(), { paced: 3000 });
    expect(stage.last.report).toMatchObject({ pacedFor: 3000, calls: [] });
    stage.pass(1000);
    expect(stage.decided()).toEqual(refused('paced', 2000));
    stage.pass(2000);
    expect(stage.decided().kind).toBe('admitted');
  });

  test('that began during a report stays valid after the answer, and is reported next', async () => {
    const stage = new Stage();
    const another = stage.begin();
    stage.call('failure', 0);
    stage.breaker.record(another, { paced: 3000 });
    await stage.last.answer(CLOSED);
    expect(stage.decided()).toEqual(refused('paced', 3000));
    expect(stage.last.report.pacedFor).toBe(3000);
  });

  test('is reported again with the remaining time if there was no answer', async () => {
    const stage = new Stage();
    stage.breaker.record(stage.begin(), { paced: 3000 });
    await stage.last.fail();
    stage.pass(1000);
    expect(stage.last.report.pacedFor).toBe(2000);
    await stage.last.fail();
    stage.pass(2000);
    expect(stage.last.report.pacedFor).toBe(0);
  });

  test('ends when the shared breaker says so', async () => {
    const stage = new Stage();
    stage.breaker.record(stage.begin(), { paced: 3000 });
    await stage.last.answer(CLOSED);
    expect(stage.decided().kind).toBe('admitted');
  });
});

describe('a probe of the shared breaker', () => {
  const granted = async (stage: Stage): Promise<Admission & { kind: 'admitted' }> => {
    const asked = stage.ask();
    await stage.last.answer({ ...openFor(4000), kind: 'halfOpen' }, ['3']);
    return admitted(await asked);
  };

  test('is in each report until it ends', async () => {
    const stage = new Stage();
    const probe = await granted(stage);
    void stage.ask();
    expect(stage.last.report.holds).toEqual({ worker: 'w', turn: 2, permits: ['3'] });
    await stage.last.answer(openFor(4000));
    stage.breaker.record(probe, 'success');
    expect(stage.last.report).toMatchObject({ holds: { turn: 3, permits: [] }, probes: [{ permit: '3' }] });
  });

  test('goes to the calls that asked first, and the others wait', async () => {
    const stage = new Stage();
    void stage.ask();
    const [first, second] = [stage.ask(), stage.ask()];
    await stage.last.answer(openFor(4000));
    await stage.last.answer({ ...openFor(4000), kind: 'halfOpen' }, ['3']);
    expect(await first).toEqual({ kind: 'admitted', beganAt: BEGIN, probe: { permit: '3', own: false } });
    expect(await second).toEqual(refused('halfOpen', 4000));
  });

  test.each([
    ['success', 10, { failed: false, slow: false }],
    ['success', 1001, { failed: false, slow: true }],
    ['failure', 10, { failed: true, slow: false }],
    ['ignored', 10, 'ignored'],
    ['final', 10, 'ignored'],
  ] as const)(
    'that ends as %s after %i ms is reported at once, and is not in the window',
    async (end, time, told) => {
      const stage = new Stage();
      const probe = await granted(stage);
      stage.pass(time);
      stage.breaker.record(probe, end);
      expect(stage.last.report).toMatchObject({ calls: [], probes: [{ permit: '3', end: told }] });
    },
  );

  test('that its provider rejects is ignored, and the pause is reported', async () => {
    const stage = new Stage();
    stage.breaker.record(await granted(stage), { paced: 2000 });
    expect(stage.last.report).toMatchObject({ pacedFor: 2000, probes: [{ permit: '3', end: 'ignored' }] });
  });

  test('that failed waits for the answer of the shared breaker', async () => {
    const stage = new Stage();
    const probe = await granted(stage);
    stage.breaker.record(probe, 'failure');
    const after = stage.breaker.afterProbe();
    await stage.last.answer(openFor(20_000));
    expect(await after).toEqual(refused('open', 20_000));
  });

  test('that failed waits for its own report if another was under way', async () => {
    const stage = new Stage();
    const probe = await granted(stage);
    void stage.ask();
    stage.breaker.record(probe, 'failure');
    const after = stage.breaker.afterProbe();
    await stage.last.answer({ ...openFor(4000), kind: 'halfOpen' });
    await stage.last.answer(openFor(20_000));
    expect(await after).toEqual(refused('open', 20_000));
  });

  test('that failed is retried soon if the shared breaker has closed, without using up an attempt', async () => {
    const stage = new Stage();
    stage.breaker.record(await granted(stage), 'failure');
    const after = stage.breaker.afterProbe();
    await stage.last.answer(CLOSED);
    expect(await after).toEqual(refused('failing', 1000));
  });
});

describe('if the shared breaker does not answer', () => {
  test("calls start while the worker's own window is closed", async () => {
    const stage = new Stage();
    const asked = stage.ask();
    await stage.last.fail();
    expect((await asked).kind).toBe('admitted');
  });

  test("the worker's own breaker refuses calls for the cooldown", async () => {
    const stage = new Stage();
    await stage.openAlone();
    stage.pass(999);
    expect(stage.decided()).toEqual(refused('open', 9001));
  });

  test.each([1, 2])('calls that have waited become probes, at most %i at once', async (probes) => {
    const stage = new Stage({ probes });
    await stage.openAlone();
    void stage.ask();
    const asked = [stage.ask(), stage.ask(), stage.ask()];
    await stage.last.fail();
    await stage.last.fail();
    const out = (await Promise.all(asked)).filter(({ kind }) => kind === 'admitted');
    expect(out).toHaveLength(probes - 1);
  });

  test('running probes still count after an answer in between', async () => {
    const stage = new Stage();
    const askAlone = async (): Promise<Admission> => {
      const asked = stage.ask();
      await stage.last.fail();
      return asked;
    };
    await stage.openAlone();
    const probe = admitted(await askAlone());
    void stage.ask();
    await stage.last.answer({ ...openFor(1000), kind: 'halfOpen' });
    expect((await askAlone()).kind).toBe('refused');
    stage.breaker.record(probe, 'failure');
    expect(await askAlone()).toMatchObject({ kind: 'admitted', probe: { own: true } });
  });

  test('a call that has not waited becomes a probe only after the cooldown', async () => {
    const stage = new Stage();
    await stage.openAlone();
    stage.pass(9999);
    await stage.last.fail();
    expect(stage.decided()).toEqual(refused('open', 1));
    stage.pass(1);
    const asked = stage.ask(false);
    await stage.last.fail();
    expect(await asked).toMatchObject({ kind: 'admitted', probe: { own: true } });
  });

  test('failed probes of the worker send no step away for more than two cooldowns', async () => {
    const stage = new Stage({ cooldownMax: 600_000 });
    await stage.openAlone();
    for (let probes = 0; probes < 5; probes += 1) {
      const asked = stage.ask();
      await stage.last.fail();
      stage.breaker.record(admitted(await asked), 'failure');
    }
    expect(await stage.breaker.afterProbe(false)).toMatchObject(refused('open', 20_000) as object);
  });

  test.each([
    ['success', { kind: 'admitted' }],
    ['failure', refused('open', 20_000)],
  ] as const)('a probe of the worker decides if it ends as %s', async (end, expected) => {
    const stage = new Stage();
    await stage.openAlone();
    const asked = stage.ask();
    await stage.last.fail();
    const { length } = stage.told;
    stage.breaker.record(admitted(await asked), end);
    expect(stage.decided()).toMatchObject(expected as object);
    expect(stage.told).toHaveLength(length);
  });

  test('a probe of the worker without an outcome returns the permit', async () => {
    const stage = new Stage();
    await stage.openAlone();
    const first = stage.ask();
    await stage.last.fail();
    const second = stage.ask();
    await stage.last.fail();
    expect((await second).kind).toBe('refused');
    stage.breaker.record(admitted(await first), 'ignored');
    const third = stage.ask();
    await stage.last.fail();
    expect(await third).toMatchObject({ kind: 'admitted', probe: { own: true } });
  });

  test('a probe of the worker that ends after the next answer changes nothing', async () => {
    const stage = new Stage();
    await stage.openAlone();
    const asked = stage.ask();
    await stage.last.fail();
    void stage.ask();
    await stage.last.answer(openFor(5000));
    const { length } = stage.told;
    stage.breaker.record(admitted(await asked), 'success');
    expect(stage.decided()).toEqual(refused('open', 5000));
    expect(stage.told).toHaveLength(length);
  });

  test('no call probes a breaker that a person has isolated', async () => {
    const stage = new Stage();
    void stage.ask();
    await stage.last.answer({ kind: 'isolated', retryAfter: 10_000, pacedFor: 0 });
    const asked = stage.ask();
    await stage.last.fail();
    expect(await asked).toMatchObject({ kind: 'refused', why: 'isolated' });
  });

  test("a call that has waited starts even if the pause is not over by the worker's clock", async () => {
    const stage = new Stage();
    stage.breaker.record(stage.begin(), { paced: 3000 });
    await stage.last.fail();
    const asked = stage.ask();
    await stage.last.fail();
    expect((await asked).kind).toBe('admitted');
  });

  test("a later answer replaces the worker's own state", async () => {
    const stage = new Stage();
    await stage.openAlone();
    stage.pass(1000);
    await stage.last.answer(CLOSED);
    expect(stage.decided().kind).toBe('admitted');
  });
});
