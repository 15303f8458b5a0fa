// Hours of backlog on a virtual clock. The throttle's rules are real; its workflow, one worker and the tasks are simulated.
import {
  type Claim,
  IDLE_THROTTLE,
  LEASE,
  answerReport,
  removeSleepers,
  wakeSleepers,
} from '../../../../src/features/throttle/core/throttle';
import { LONG } from '../../../support/long';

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
}

/** `cost`: actions per step and minute of waiting. `idle`: longest time without a running call. */
function simulate({ steps, limits, duration, cancels }: Scenario) {
  let state = IDLE_THROTTLE;
  let [now, turn, actions, waited, idle, busyUntil, reportAt, checkAt, seed] = [0, 0, 0, 0, 0, 0, 0, 0, 1];
  const random = (): number => (seed = (seed * 48271) % 2147483647) / 2147483647;
  const timers = Array.from({ length: steps }, (_, step) => step * 10);
  const refusals = timers.map(() => 0);
  const attempts = new Map<number, { askedAt: number; from?: number; to?: number }>();
  const started: number[] = [];
  const isCancelled = (step: number): boolean =>
    cancels !== undefined && now > 30 * MINUTE && step < steps - 10;

  const report = (): void => {
    const claims = [...attempts].map(
      ([step, { askedAt, from, to = Infinity }]): Claim => ({
        id: `${step}`,
        ...limits,
        address: { workflowId: `${step}`, step: 'call' },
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
        waited += now - step * 10;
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
  return { cost: actions / (waited / MINUTE), minutes: busyUntil / MINUTE, idle, started };
}

const limits = { atOnce: 1 };

/** Each with its ideal duration in minutes. */
const BACKLOGS: (Scenario & { ideal: number })[] = [
  { steps: 10, limits, duration: () => 20 * MINUTE, ideal: 200 },
  { steps: 100, limits: { perSecond: 0.01 }, duration: () => 100, ideal: 165 },
  { steps: 1000, limits, duration: () => 15_000, ideal: 250 },
  { steps: 1500, limits: { atOnce: 3 }, duration: () => 15_000, ideal: 125 },
];

test.each(BACKLOGS.filter(({ steps }) => LONG || steps < 1000))(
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
