// Hours of backlog on a virtual clock. The throttle's rules are real; its workflow, one worker and the tasks are simulated.
import { type Sleeper, addSleeper } from '../../../../src/features/throttle/core/backlog';
import {
  type Claim,
  IDLE_THROTTLE,
  LEASE,
  type ThrottleState,
  answerReport,
  removeSleepers,
  wakeSleepers,
} from '../../../../src/features/throttle/core/throttle';
import { SOAK } from '../../../support/size';

const MINUTE = 60_000;
/** Time from a signal or a timer to the claim of the step. */
const LATENCY = 200;
/** An activity, an update and a timer. */
const ACTIONS_PER_REFUSAL = 3;

interface Scenario {
  readonly steps: number;
  readonly limits: Pick<Claim, 'atOnce' | 'perSecond'>;
  readonly duration: (now: number) => number;
  /** After 30 minutes, all steps but the last ten are cancelled, with or without their tasks. */
  readonly cancels?: 'tasks' | 'steps';
  readonly tenant?: (step: number) => string;
  /** Time of a step's first claim. */
  readonly arrival?: (step: number) => number;
  /** True for a batch row, which no signal can wake. */
  readonly isRow?: (step: number) => boolean;
}

/** `cost`: actions per step and minute of waiting. `idle`: longest time without a running call. */
function simulate({
  steps,
  limits,
  duration,
  cancels,
  tenant,
  arrival = (step) => step * 10,
  isRow,
}: Scenario) {
  let state: ThrottleState = tenant ? { ...IDLE_THROTTLE, turns: [] } : IDLE_THROTTLE;
  let longest = 0;
  let [now, turn, actions, waited, idle, busyUntil, reportAt, checkAt, seed] = [0, 0, 0, 0, 0, 0, 0, 0, 1];
  const random = (): number => (seed = (seed * 48271) % 2147483647) / 2147483647;
  const timers = Array.from({ length: steps }, (_, step) => arrival(step));
  const refusals = timers.map(() => 0);
  const attempts = new Map<number, { askedAt: number; from?: number; to?: number }>();
  const started: number[] = [];
  const startedAt: number[] = [];
  const isCancelled = (step: number): boolean =>
    cancels !== undefined && now > 30 * MINUTE && step < steps - 10;

  const report = (): void => {
    const claims = [...attempts].map(
      ([step, { askedAt, from, to = Infinity }]): Claim => ({
        id: `${step}`,
        ...limits,
        ...(!isRow?.(step) && { address: { workflowId: `${step}`, step: 'call' } }),
        ...(tenant && { tenant: tenant(step) }),
        throttled: refusals[step] ?? 0,
        ...(from === undefined && { patience: Math.max(0, askedAt + 2000 - now) }),
        ...(from !== undefined && from <= now && { calledAgo: now - from, ran: now - from }),
        ...(to <= now && { ended: true }),
      }),
    );
    const [after, { granted, refused }] = answerReport(
      state,
      { worker: 'a', turn: (turn += 1), claims },
      now,
      random,
    );
    state = after;
    longest = Math.max(longest, state.backlog?.length ?? 0, state.turns?.length ?? 0);
    reportAt = Infinity;
    for (const [step, attempt] of attempts) {
      const [wait, retryAfter] = [granted[step], refused[step]];
      if (retryAfter !== undefined) {
        timers[step] = now + retryAfter + LATENCY;
        refusals[step] = (refusals[step] ?? 0) + 1;
        actions += ACTIONS_PER_REFUSAL;
      } else if (wait !== undefined && attempt.from === undefined) {
        attempt.from = now + wait + 20;
        attempt.to = attempt.from + duration(now);
        idle = Math.max(idle, attempt.from - busyUntil);
        busyUntil = Math.max(busyUntil, attempt.to);
        waited += now - arrival(step);
        startedAt.push(now);
        started.push(step);
      }
      const { from = now + 300, to = Infinity } = attempt;
      if (retryAfter !== undefined || to <= now) attempts.delete(step);
      else reportAt = Math.min(reportAt, now + 5000, from > now ? from : to);
    }
    if ([...attempts.values()].some(({ from }) => from === undefined)) actions += 1;
  };

  const wake = (): void => {
    const result = wakeSleepers(state, now);
    state = result.state;
    if (checkAt <= now || result.checkAt < checkAt) [checkAt, actions] = [result.checkAt, actions + 1];
    actions += result.woken.length;
    for (const { workflowId } of result.woken) {
      const step = Number(workflowId);
      timers[step] = now + LATENCY;
      if (cancels === 'tasks' && isCancelled(step))
        [state, checkAt] = [removeSleepers(state, workflowId), now + LATENCY];
    }
  };

  for (; now < Infinity; now = Math.min(reportAt, checkAt, ...timers)) {
    for (let step = timers.indexOf(now); step >= 0; step = timers.indexOf(now)) {
      timers[step] = Infinity;
      if (isCancelled(step)) waited += 30 * MINUTE;
      else {
        attempts.set(step, { askedAt: now });
        reportAt = now;
      }
    }
    if (reportAt <= now) report();
    wake();
  }
  /** Counts the calls that start between the first claim of a step and its own call. */
  const countPassing = (step: number): number =>
    startedAt.slice(0, started.indexOf(step)).filter((at) => at >= arrival(step)).length;
  const cost = actions / (waited / MINUTE);
  return { cost, actions, minutes: busyUntil / MINUTE, idle, started, countPassing, longest };
}

const limits = { atOnce: 1 };

/** Each with its ideal duration in minutes. */
const BACKLOGS: (Scenario & { ideal: number })[] = [
  { steps: 10, limits, duration: () => 20 * MINUTE, ideal: 200 },
  { steps: 100, limits: { perSecond: 0.01 }, duration: () => 100, ideal: 165 },
  { steps: 1000, limits, duration: () => 15_000, ideal: 250 },
  { steps: 1500, limits: { atOnce: 3 }, duration: () => 15_000, ideal: 125 },
];

test.each(BACKLOGS.filter(({ steps }) => SOAK || steps < 1000))(
  '$steps steps behind $limits wait cheaply, and use the permits',
  (scenario) => {
    const { cost, minutes, started } = simulate(scenario);
    expect(started).toHaveLength(scenario.steps);
    expect(cost).toBeLessThan(0.5);
    expect(minutes).toBeLessThan(1.1 * scenario.ideal);
  },
);

test('the throttle is not idle when calls suddenly get faster', () => {
  const { idle, started } = simulate({
    steps: 200,
    limits,
    duration: (now) => (now < 60 * MINUTE ? 5 * MINUTE : 100),
  });
  expect(started).toHaveLength(200);
  expect(idle).toBeLessThan(1000);
});

test('a sleeper is woken when the permit of a dead worker returns', () => {
  const claim = {
    ...limits,
    id: '1',
    patience: 0,
    throttled: 3,
    address: { workflowId: 'task', step: 'call' },
  };
  const [held] = answerReport(
    IDLE_THROTTLE,
    { worker: 'dead', turn: 1, claims: [{ ...limits, id: '1', ran: 10_000 }] },
    0,
    Math.random,
  );
  const [state] = answerReport(held, { worker: 'b', turn: 1, claims: [claim] }, 4000, Math.random);
  expect(wakeSleepers(state, 4000)).toMatchObject({ woken: [], checkAt: LEASE });
  expect(wakeSleepers(state, LEASE).woken).toMatchObject([claim.address]);
});

test.each([
  ['tasks', 3000],
  ['steps', 45_000],
] as const)('cancelled %s delay the others by less than %i ms', (cancels, maximum) => {
  const { idle, started } = simulate({ steps: 200, limits, duration: () => 5 * MINUTE, cancels });
  expect(started.filter((step) => step >= 190)).toHaveLength(10);
  expect(idle).toBeLessThan(maximum);
});

describe('tenants', () => {
  const fast = { limits: { perSecond: 2 }, duration: () => 10 };
  const slow = { limits, duration: () => 15_000 };

  /** The first five steps belong to a small tenant, and arrive after the others. */
  function withSmallTenant(steps: number, rows?: 'small' | 'big' | 'both') {
    const tenant = (step: number): string => (step < 5 ? 'small' : 'big');
    return {
      steps,
      tenant,
      arrival: (step: number) => (step < 5 ? 4000 + steps * 10 : step * 10),
      isRow: (step: number) => rows === 'both' || rows === tenant(step),
    };
  }

  /** Returns the most calls that pass a step of the small tenant. Also checks the cost of the turns. */
  function countPassing(scenario: Scenario): number {
    const { tenant: _tenant, ...withoutTenants } = scenario;
    const [fair, oldestFirst] = [simulate(scenario), simulate(withoutTenants)];
    const passing = Math.max(...[0, 1, 2, 3, 4].map(fair.countPassing));
    expect(fair.started).toHaveLength(scenario.steps);
    expect(fair.actions).toBeLessThan(1.05 * oldestFirst.actions);
    expect(fair.minutes).toBeLessThan(1.1 * oldestFirst.minutes);
    expect(fair.longest).toBeLessThanOrEqual(2000);
    return passing;
  }

  test.each([
    { name: 'steps that ask again', ...fast, ...withSmallTenant(60) },
    { name: 'sleeping steps', ...fast, ...withSmallTenant(150) },
    { name: 'slow calls', ...slow, ...withSmallTenant(100) },
    { name: 'rows', ...fast, ...withSmallTenant(200, 'big') },
    { name: 'rows with slow calls', ...slow, ...withSmallTenant(50, 'big') },
  ])('five steps do not wait for the $name of another tenant', (scenario) =>
    expect(countPassing(scenario)).toBeLessThanOrEqual(15),
  );

  test.each([
    { name: 'sleeping steps', ...fast, ...withSmallTenant(150, 'small') },
    { name: 'slow calls', ...slow, ...withSmallTenant(100, 'small') },
    { name: 'rows', ...fast, ...withSmallTenant(200, 'both') },
    { name: 'rows with slow calls', ...slow, ...withSmallTenant(60, 'both') },
  ])('five rows do not wait for the $name of another tenant', (scenario) =>
    expect(countPassing(scenario)).toBeLessThanOrEqual(25),
  );

  test('a full backlog has a place for another tenant, and stays bounded', () => {
    const sleep = (backlog: Sleeper[], tenant: string): Sleeper[] =>
      addSleeper(backlog, { workflowId: `${backlog.length}`, step: 'call', tenant }, 0, 0, []) ?? backlog;
    const filled = (length: number, tenant: string): Sleeper[] =>
      Array.from({ length }, (_, step) => ({ workflowId: tenant, step: `${step}`, since: 0, tenant }));
    expect(sleep(filled(1000, 'a'), 'a')).toHaveLength(1000);
    expect(sleep([...filled(1000, 'a'), ...filled(374, 'b')], 'b')).toHaveLength(1375);
    expect(sleep([...filled(1000, 'a'), ...filled(375, 'b')], 'b')).toHaveLength(1375);
    expect(sleep(filled(1999, 'a'), 'b')).toHaveLength(2000);
    expect(sleep(filled(2000, 'a'), 'b')).toHaveLength(2000);
  });

  test('a stream of new tenants does not starve a large one', () => {
    const { started } = simulate({
      ...slow,
      steps: 150,
      tenant: (step) => (step < 50 ? 'big' : `${step}`),
      arrival: (step) => (step < 50 ? step * 10 : (step - 49) * 14_000),
    });
    expect(started.slice(0, 100).filter((step) => step < 50).length).toBeGreaterThan(10);
  });

  test('a tenant does not wait for more steps than the backlog holds', () => {
    expect(countPassing({ ...slow, ...withSmallTenant(1200) })).toBeLessThanOrEqual(15);
  });

  test('many tenants wait as cheaply as one', () => {
    for (const tenants of [2, 30, 200])
      for (const calls of [fast, slow])
        expect(countPassing({ ...calls, steps: 200, tenant: (step) => `${step % tenants}` })).toBeLessThan(
          200,
        );
  });
});
