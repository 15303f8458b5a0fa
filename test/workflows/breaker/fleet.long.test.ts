// Several worker processes call an agent that fails and recovers. The agent itself counts the calls.
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { BreakerFleet, type BreakerTeam, type GuardedPolicy } from '../../support/breaker-fleet';
import { until } from '../../support/cli';
import { type AgentCall, type Behaviour, mostAtOnce } from '../../support/http-agent';
import { SOAK, rounds } from '../../support/size';

const WORKERS = rounds(2, 4);
const CONCURRENCY = rounds(3, 10);
const IN_FLIGHT = WORKERS * CONCURRENCY;
const COOLDOWN = rounds(500, 1000);
const COOLDOWN_MAXIMUM = 4 * COOLDOWN;
/**
 * Longer than a worker needs to start a call, or to give up a probe after the longest cooldown, even on a
 * busy machine.
 */
const START_TO_CLOSE = COOLDOWN_MAXIMUM + 3000;
const RETRY_AFTER = 2 * COOLDOWN;
/** Maximum time in ms between the admission of a call and its arrival. */
const ON_THE_WAY = 1000;
/**
 * Maximum time in ms until all waiting tasks have ended, in addition to the cooldown and its jitter. It is
 * long because the machine may be busy.
 */
const PATIENCE = 40_000;

const policy = (probes: number, more: Partial<GuardedPolicy> = {}): GuardedPolicy => ({
  startToClose: '2m',
  heartbeatTimeout: '1m',
  retry: { initialInterval: 50, maximumAttempts: 2 },
  ...more,
  // The permit of a lost probe is given out again no sooner than after a failed probe.
  breaker: {
    window: { seconds: 60 },
    minimumCalls: 2,
    cooldown: COOLDOWN,
    cooldownMax: COOLDOWN_MAXIMUM,
    maxProbeTime: COOLDOWN_MAXIMUM,
    probes,
  },
});

let fleet: BreakerFleet;
let team: BreakerTeam<'failing' | 'hanging' | 'pacing'>;
beforeAll(async () => {
  fleet = await BreakerFleet.start();
  team = await fleet.team('fleet', {
    concurrency: CONCURRENCY,
    pools: true,
    // The checks need an answer for every worker, and a busy machine gives none within 0.5 s. Workers wait
    // 3 s, which is less than the time limit of any call.
    patience: 6,
    agents: {
      failing: policy(1),
      // All calls under way hang at once. On a busy machine, some are retried before the workers know about
      // the outage.
      hanging: policy(2, {
        startToClose: START_TO_CLOSE,
        retry: { initialInterval: 50, maximumAttempts: 4 },
      }),
      pacing: policy(1),
    },
  });
  await Promise.all([team.workers(1, 'workflows', 'agents'), team.workers(WORKERS - 1, 'agents')]);
});
afterAll(() => fleet.close());

type Agent = keyof typeof team.http;

/** Observations of an outage. Times are in ms since 1970. */
interface Outage {
  readonly tasks: readonly TaskHandle[];
  readonly results: readonly PromiseSettledResult<unknown>[];
  /** Calls that reached the agent during the outage, including those under way when it began. */
  readonly calls: readonly AgentCall[];
  readonly from: number;
  readonly to: number;
  /** Time when all workers knew about the outage. Their later calls were probes. */
  readonly heard: number;
  /** Time when the last task had ended. */
  readonly ended: number;
  /** Number of times that the shared breaker did not answer in time while calls waited. */
  readonly alone: number;
}

/** Large outages come one after the other, because each uses the whole machine. */
function outage(agent: Agent, behaviour: Behaviour, count: number): Promise<Outage> {
  const seen = SOAK ? previous.then(() => goAway(agent, behaviour, count)) : goAway(agent, behaviour, count);
  previous = seen.catch(() => undefined);
  return seen;
}
let previous: Promise<unknown> = Promise.resolve();

/**
 * Starts tasks. Their agent fails when the workers have as many calls under way as possible, and recovers
 * later.
 */
async function goAway(agent: Agent, behaviour: Behaviour, count: number): Promise<Outage> {
  const http = team.http[agent];
  http.becomes({ kind: 'hang' });
  const tasks = await team.start(agent, count);
  await until(() => http.calls.length >= IN_FLIGHT, PATIENCE);
  const from = http.becomes(behaviour);
  if (behaviour.kind !== 'hang') http.release();
  const heard = behaviour.kind === 'pace' ? from + 2 * RETRY_AFTER : await heardBy(agent, from);
  // Wait for several more calls.
  await until(() => http.calls.filter(({ at }) => at > heard).length >= 2, PATIENCE);
  const to = http.becomes({ kind: 'ok', latency: 5 });
  const calls = http.calls.slice();
  const alone = team.unanswered(agent);
  const results = await Promise.allSettled(tasks.map((task) => task.result()));
  return { tasks, results, calls, from, to, heard, ended: Date.now(), alone };
}

/** Waits until every worker knows that the shared breaker is not closed, and earlier calls have arrived. */
async function heardBy(agent: Agent, from: number): Promise<number> {
  const first = new Map<number, number>();
  await until(() => {
    for (const { worker, at, kind } of team.exchanges(agent)) {
      if (at >= from && kind !== undefined && kind !== 'closed' && !first.has(worker)) first.set(worker, at);
    }
    return first.size === WORKERS;
  }, PATIENCE);
  return Math.max(...first.values()) + ON_THE_WAY;
}

/** Returns the maximum number of whole cooldowns in this time. No cooldown is shorter than an earlier one. */
function cooldownsIn(duration: number): number {
  let count = 0;
  let over = COOLDOWN;
  while (over <= duration) {
    count += 1;
    over += Math.min(COOLDOWN_MAXIMUM, COOLDOWN * 2 ** count);
  }
  return count;
}

/** Checks that each task completed in time and had its effect once. */
function expectAllDone(agent: Agent, { tasks, results, to, ended }: Outage): void {
  expect(results).toEqual(tasks.map(({ id }) => ({ status: 'fulfilled', value: { one: `done ${id}` } })));
  const done = team.http[agent].calls.filter(({ answered }) => answered === 'ok');
  expect(done.map(({ task }) => task).sort()).toEqual(tasks.map(({ id }) => id).sort());
  expect(new Set(done.map(({ key }) => key)).size).toBe(tasks.length);
  expect(ended - to).toBeLessThan(COOLDOWN_MAXIMUM * 1.1 + PATIENCE);
}

/** Checks the number of calls: those under way, one per worker, and the probes of each cooldown. */
function expectFewCalls({ calls, from, to, alone }: Outage, probes: number): void {
  const perCooldown = probes * cooldownsIn(to - from);
  // If the shared breaker did not answer, a worker may have made as many probes of its own.
  expect(calls.length).toBeLessThanOrEqual(WORKERS * (CONCURRENCY + 1) + perCooldown + probes * alone);
}

/** Returns the time when the caller stopped waiting for the call: after `longest` ms at the latest. */
function endOf({ at, endedAt = Infinity }: AgentCall, longest: number): number {
  return Math.min(endedAt, at + longest);
}

function expectFewProbesAtOnce(seen: Outage, probes: number, longest = Infinity): void {
  const { calls, alone, heard } = seen;
  const made = calls
    .filter(({ at }) => at > heard)
    .map((call) => ({ ...call, endedAt: endOf(call, longest) }));
  expect(made).not.toEqual([]);
  expect(mostAtOnce(made)).toBeLessThanOrEqual(probes + Math.min(alone, WORKERS) * probes);
}

/**
 * Checks that a task's attempts are those that reached the agent before its breaker opened. Waits and probes
 * use up no attempts.
 */
function expectNoAttemptSpent(agent: Agent, { heard }: Outage): void {
  const { calls } = team.http[agent];
  const used = new Map<string, number>();
  for (const { task, at } of calls) if (at <= heard) used.set(task, (used.get(task) ?? 0) + 1);
  const spent = calls.filter(({ task, at, attempt }) => at > heard && attempt > 1 + (used.get(task) ?? 0));
  expect(spent.map(({ task }) => calls.filter((call) => call.task === task))).toEqual([]);
}

/** Checks the same with the log, for calls that may have timed out before they arrived. */
async function expectNoneSpentLater({ tasks, heard }: Outage): Promise<void> {
  const used = tasks.map(async (task) => {
    const spent = new Set<number>();
    for await (const event of task.events()) {
      if (event.type === 'stepRefused' && event.time > heard) spent.add(event.attemptsUsed);
    }
    return [...spent];
  });
  const all = await Promise.all(used);
  expect(all.filter(({ length }) => length > 0)).not.toEqual([]);
  expect(all.filter(({ length }) => length > 1)).toEqual([]);
}

test.concurrent('a failing agent gets the calls under way and one probe per cooldown, and all tasks complete when it is back', async () => {
  const seen = await outage('failing', { kind: 'fail', status: 503, latency: 20 }, rounds(10, 200));
  expectFewCalls(seen, 1);
  expectFewProbesAtOnce(seen, 1);
  expectNoAttemptSpent('failing', seen);
  expectAllDone('failing', seen);
  expect((await team.client.breakers.read('failing')).kind).toBe('closed');
}, 300_000);

test.concurrent('a hanging agent gets the calls under way and two probes per cooldown, and all tasks complete when it is back', async () => {
  const seen = await outage('hanging', { kind: 'hang' }, rounds(8, 100));
  expectFewCalls(seen, 2);
  expectFewProbesAtOnce(seen, 2, START_TO_CLOSE);
  await expectNoneSpentLater(seen);
  expectAllDone('hanging', seen);
  expect((await team.client.breakers.read('hanging')).kind).toBe('closed');
}, 300_000);

test.concurrent('an agent that asks for pauses is not called during them, and no attempt is used up', async () => {
  const seen = await outage('pacing', { kind: 'pace', retryAfter: RETRY_AFTER / 1000 }, rounds(8, 100));
  const { calls } = seen;
  for (const { task, worker, at, endedAt = at } of calls) {
    const during = calls.filter((call) => call.at > endedAt && call.at < endedAt + RETRY_AFTER);
    expect(during.filter((call) => call.task === task)).toEqual([]);
    // Calls that the worker had under way when it learned of the pause, and those that waited for the shared
    // breaker without an answer.
    const mayCome = CONCURRENCY - 1 + team.letAlone('pacing', worker, endedAt, endedAt + RETRY_AFTER);
    expect(during.filter((call) => call.worker === worker).length).toBeLessThanOrEqual(mayCome);
  }
  const pauses = 1 + Math.floor((seen.to - seen.from) / RETRY_AFTER);
  expect(calls.length).toBeLessThanOrEqual(IN_FLIGHT * pauses);
  expect(new Set(team.http.pacing.calls.map(({ attempt }) => attempt))).toEqual(new Set([1]));
  expectAllDone('pacing', seen);
  expect(await team.client.breakers.read('pacing')).toMatchObject({ kind: 'closed', opened: 0 });
}, 300_000);
