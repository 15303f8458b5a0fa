// Kills, freezes and disconnects the processes that run the breakers' workflows, in each state of a breaker,
// while tasks wait.
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { BreakerPhase, BreakerState } from '../../../src/core/breaker/breaker';
import { NO_CALLS, type Tally } from '../../../src/core/breaker/window';
import { breakerId } from '../../../src/core/naming/names';
import { BreakerFleet, type BreakerTeam, type GuardedPolicy } from '../../support/breaker-fleet';
import { type CliProcess, until } from '../../support/cli';
import { mostAtOnce } from '../../support/http-agent';

const PATIENCE = 60_000;
const CALLERS = 2;
const CONCURRENCY = 10;
const PROBES = 2;
/** Cooldown in ms of breakers that must still be open after a fault. */
const OPEN = 8000;
const TASKS = 6;
const DOWN = { kind: 'fail', status: 503 } as const;
const UP = { kind: 'ok' } as const;

const policy = (breaker: GuardedPolicy['breaker'], more: Partial<GuardedPolicy> = {}): GuardedPolicy => ({
  startToClose: '2m',
  retry: { initialInterval: 200, backoffCoefficient: 1, maximumAttempts: 20 },
  ...more,
  breaker: {
    window: { seconds: 600 },
    minimumCalls: 2,
    cooldown: 400,
    cooldownMax: 2000,
    // Time for which a permit is lost if its answer comes too late.
    maxProbeTime: '4s',
    probes: PROBES,
    ...breaker,
  },
});

const AGENTS = {
  /** Never opens, but receives every failed call. */
  closed: policy(
    { minimumCalls: 100_000 },
    { retry: { initialInterval: 200, backoffCoefficient: 1, maximumAttempts: 1000 } },
  ),
  open: policy({ cooldown: OPEN, cooldownMax: OPEN }),
  /** Its probes must hang from before a fault until the check, however long that takes. */
  probed: policy({ maxProbeTime: '10m' }, { startToClose: '10m', heartbeatTimeout: '1m' }),
  isolated: policy({}),
  /** Its agent fails while no process runs workflows. */
  alone: policy({}),
  terminated: policy({}),
};

let fleet: BreakerFleet;
let team: BreakerTeam<keyof typeof AGENTS>;
let hosts: CliProcess[];
beforeAll(async () => {
  fleet = await BreakerFleet.start({ onDisk: true });
  team = await fleet.team('kills', { agents: AGENTS, concurrency: CALLERS * CONCURRENCY });
  await team.workers(CALLERS, 'agents');
  hosts = await team.workers(1, 'workflows');
});
afterAll(() => fleet.close());

type Agent = keyof typeof AGENTS;

/** Waits for an answer, however long no process runs workflows. */
async function stateOf(agent: Agent): Promise<BreakerState> {
  let state: BreakerState | undefined;
  await until(async () => {
    state = await team.client.breakers.read(agent).then(
      (standing) => standing.state,
      () => undefined,
    );
    return state !== undefined;
  }, PATIENCE);
  if (state === undefined) throw new Error('No state');
  return state;
}

async function reaches<Kind extends BreakerPhase['kind']>(
  agent: Agent,
  kind: Kind,
  holds: (phase: BreakerPhase & { kind: Kind }) => boolean = () => true,
): Promise<BreakerState & { phase: BreakerPhase & { kind: Kind } }> {
  let found: BreakerState | undefined;
  await until(async () => {
    const state = await stateOf(agent);
    found =
      state.phase.kind === kind && holds(state.phase as BreakerPhase & { kind: Kind }) ? state : undefined;
    return found !== undefined;
  }, PATIENCE);
  return found as BreakerState & { phase: BreakerPhase & { kind: Kind } };
}

/** Returns tasks that all wait because their agent fails and its breaker is open. */
async function waiting(agent: Agent): Promise<TaskHandle[]> {
  team.http[agent].becomes(DOWN);
  const { opened } = await stateOf(agent);
  const tasks = await team.start(agent, TASKS);
  await until(async () => (await stateOf(agent)).opened > opened, PATIENCE);
  await Promise.all(tasks.map(refused));
  return tasks;
}

async function refused(task: TaskHandle): Promise<void> {
  for await (const { type } of task.events({ follow: true })) if (type === 'stepRefused') return;
}

/** Checks that all tasks complete, and that the effect of each happened once. */
async function expectAllDone(agent: Agent, tasks: readonly TaskHandle[]): Promise<void> {
  for (const task of tasks) expect(await task.result()).toEqual({ one: `done ${task.id}` });
  const ids = new Set(tasks.map(({ id }) => id));
  const done = team.http[agent].calls.filter(({ task, answered }) => answered === 'ok' && ids.has(task));
  expect(done.map(({ task }) => task).sort()).toEqual([...ids].sort());
}

/**
 * Waits until the breaker is closed, which needs enough probes. New calls make them if no task waits any
 * more.
 */
async function closes(agent: Agent): Promise<void> {
  while ((await stateOf(agent)).phase.kind !== 'closed') {
    await expectAllDone(agent, await team.start(agent, 1));
  }
}

/** True if a worker has received the permit and its probe hangs. A permit in a late answer is granted again. */
function isHanging(permit: string): boolean {
  const received = team.exchanges('probed').find(({ permits }) => permits.includes(permit));
  const probe = team.http.probed.calls.find(
    ({ worker, at }) => worker === received?.worker && at >= received.at,
  );
  return probe?.met === 'hang';
}

async function newHost(): Promise<void> {
  hosts = await team.workers(1, 'workflows');
}

/** Faults that stop the breakers' workflows, and the functions that end them. */
const FAULTS: Record<string, { away: () => unknown; back: () => Promise<unknown> }> = {
  'the process that runs it is killed': {
    away: () => hosts.map((host) => host.kill('SIGKILL')),
    back: newHost,
  },
  'the process that runs it freezes': {
    away: () => hosts.map((host) => host.kill('SIGSTOP')),
    // The process wakes up when another has taken over.
    async back() {
      const frozen = hosts;
      await newHost();
      await stateOf('closed');
      for (const host of frozen) host.kill('SIGCONT');
      hosts.push(...frozen);
    },
  },
  'the server is killed': { away: () => undefined, back: () => fleet.restartServer() },
};

describe.each(Object.keys(FAULTS))('after %s, a breaker is still', (fault) => {
  const { away, back } = FAULTS[fault] as (typeof FAULTS)[string];
  const tasks = {} as Record<'closed' | 'open' | 'probed' | 'isolated', TaskHandle[]>;
  const before = {} as Record<keyof typeof tasks, BreakerState>;
  let began: number;
  let since: number;

  beforeAll(async () => {
    began = Date.now();
    team.http.closed.becomes(DOWN);
    tasks.closed = await team.start('closed', TASKS);
    [tasks.isolated, tasks.probed] = await Promise.all([waiting('isolated'), waiting('probed')]);
    await team.client.breakers.operate('isolated', 'isolate', { note: 'maintenance' });
    team.http.probed.becomes({ kind: 'hang' });
    // A probe may have failed before the agent began to hang.
    before.probed = await reaches(
      'probed',
      'halfOpen',
      ({ permits, reported }) =>
        permits.length > 0 &&
        permits.length + reported.calls === PROBES &&
        permits.every(({ id }) => isHanging(id)),
    );
    // Each worker knows the new state, so none decides by an old one.
    const from = Date.now();
    await until(() => {
      const heard = team.exchanges('isolated').filter(({ at, kind }) => at > from && kind === 'isolated');
      return new Set(heard.map(({ worker }) => worker)).size === CALLERS;
    }, PATIENCE);
    team.http.isolated.becomes(UP);
    // This is the last one, so that its cooldown is not over before the fault.
    tasks.open = await waiting('open');
    before.open = await stateOf('open');
    before.closed = await stateOf('closed');
    before.isolated = await stateOf('isolated');
    since = Date.now();
    await away();
    const { length } = team.http.closed.calls;
    // Calls of closed breakers continue, because their retries need no workflow.
    if (fault !== 'the server is killed')
      await until(() => team.http.closed.calls.length >= length + TASKS, PATIENCE);
    await back();
  }, 180_000);

  // Remains of one fault must not affect the next one.
  afterAll(async () => {
    for (const http of Object.values(team.http)) {
      http.becomes(UP);
      http.release();
    }
    const { kind } = (await stateOf('isolated')).phase;
    if (kind === 'isolated') await team.client.breakers.operate('isolated', 'release');
    for (const agent of ['open', 'probed'] as const) await team.client.breakers.operate(agent, 'reset');
  });

  test('closed, with all reports', async () => {
    const state = await reaches(
      'closed',
      'closed',
      ({ window }) => window.failures > windowOf(before.closed).failures,
    );
    expect(state.opened).toBe(0);
    team.http.closed.becomes(UP);
    await expectAllDone('closed', tasks.closed);
    // No failure is lost. If only the answer to a report was lost, its failures count twice, which makes the
    // breaker open sooner.
    const failed = team.http.closed.calls.filter(({ answered }) => answered === 'fail').length;
    await reaches('closed', 'closed', ({ window }) => window.failures >= failed);
  });

  test('isolated, and its agent gets no call', async () => {
    expect((await stateOf('isolated')).phase).toEqual(before.isolated.phase);
    // The waiting calls have asked again.
    const now = Date.now();
    await until(
      () => team.exchanges('isolated').some(({ at, kind }) => at > now && kind === 'isolated'),
      PATIENCE,
    );
    expect(team.http.isolated.calls.filter(({ at }) => at > since)).toEqual([]);
    await team.client.breakers.operate('isolated', 'release');
    await expectAllDone('isolated', tasks.isolated);
  });

  test('half-open, with its permits', async () => {
    const { phase, granted } = await stateOf('probed');
    expect({ phase, granted }).toEqual({ phase: before.probed.phase, granted: before.probed.granted });
    const own = Math.min(CALLERS, team.unanswered('probed', began)) * PROBES;
    const { calls } = team.http.probed;
    const probes = calls.filter(
      ({ at, met, answered }) => at >= began && met === 'hang' && answered === undefined,
    );
    expect(mostAtOnce(probes)).toBeLessThanOrEqual(PROBES + own);
    team.http.probed.becomes(UP);
    team.http.probed.release();
    await expectAllDone('probed', tasks.probed);
    await closes('probed');
  });

  test('open, until its cooldown is over', async () => {
    const { phase, opened, granted } = await stateOf('open');
    if (before.open.phase.kind !== 'open') throw new Error('It was not open');
    const { until: over } = before.open.phase;
    // A failed probe opens the breaker again.
    if (granted === before.open.granted) {
      expect(opened).toBe(before.open.opened);
      expect(phase).toMatchObject(
        Date.now() < over ? before.open.phase : { kind: phase.kind, failedProbes: 0 },
      );
    } else expect(Date.now()).toBeGreaterThanOrEqual(over);
    team.http.open.becomes(UP);
    await expectAllDone('open', tasks.open);
    await closes('open');
    const { calls } = team.http.open;
    const early = calls.filter(({ at }) => at > since && at < over);
    expect(early.length).toBeLessThanOrEqual(PROBES * team.unanswered('open', since));
  });
});

function windowOf({ phase }: BreakerState): Tally {
  return phase.kind === 'closed' ? phase.window : NO_CALLS;
}

test("while no worker runs workflows, a worker's own breaker keeps calls from the agent", async () => {
  const http = team.http.alone;
  http.becomes({ kind: 'hang' });
  const tasks = await team.start('alone', CONCURRENCY);
  await until(() => http.inFlight === CONCURRENCY, PATIENCE);
  for (const host of hosts) host.kill('SIGKILL');
  http.becomes(DOWN);
  http.release();
  await until(() => team.exchanges('alone').some(({ kind }) => kind === undefined), PATIENCE);
  const { length } = http.calls;
  // One more call per worker, because its breaker opens at the second failure.
  expect(length).toBeLessThanOrEqual(CONCURRENCY + CALLERS);
  await newHost();
  http.becomes(UP);
  await expectAllDone('alone', tasks);
});

test('a breaker that is terminated while open starts closed, and opens again', async () => {
  const tasks = await waiting('terminated');
  const handle = team.client.temporal.workflow.getHandle(breakerId(team.cadre, 'terminated'));
  const { runId } = await handle.describe();
  const since = Date.now();
  await handle.terminate('by a person');
  await until(async () => (await handle.describe()).runId !== runId, PATIENCE);
  await until(async () => (await stateOf('terminated')).opened === 1, PATIENCE);
  const { granted } = await stateOf('terminated');
  const most = CALLERS * (CONCURRENCY + 1) + granted + PROBES * (1 + team.unanswered('terminated', since));
  expect(team.http.terminated.calls.filter(({ at }) => at > since).length).toBeLessThanOrEqual(most);
  team.http.terminated.becomes(UP);
  await expectAllDone('terminated', tasks);
  await closes('terminated');
});
