// Leaders and candidates run as separate processes that are killed, paused and disconnected, on a real
// server.
import { setTimeout as delay } from 'node:timers/promises';
import { type LeaderReport, readLeader } from '../../../src/client/election/leader';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { LEASE_DURATION, LEASE_RENEWAL_INTERVAL } from '../../../src/core/election/election';
import { AGGREGATE_STEP, electionId } from '../../../src/core/naming/names';
import { leaderQuery } from '../../../src/workflows/messages';
import { step } from '../../support/agents';
import { type CliProcess, until } from '../../support/cli';
import { expectOneHolderATerm, stands } from '../../support/election-log';
import { FencedStore } from '../../support/fenced-store';
import { LONG, longTest } from '../../support/long';
import { rounds } from '../../support/size';
import { TcpProxy } from '../../support/tcp-proxy';
import { type Act, TeamProcesses, logOf } from '../../support/team-processes';

/** Factor by which everything may take longer on a busy machine. */
const SLACK = 5;

let team: TeamProcesses;

beforeAll(async () => {
  team = await TeamProcesses.start();
});

afterEach(() => team.stopWorkers());
afterAll(() => team.close());

// Cancels a task with a leader, without a leader, and while an agent runs. A ledger records what really ran.
describe('a task that is cancelled', () => {
  /** Heartbeat timeout of the team's agents. */
  const HEARTBEAT_TIMEOUT = 1000;

  async function isCancelled(task: TaskHandle): Promise<void> {
    await expect(task.result()).rejects.toThrow(/cancelled/i);
    const { state, pending } = await task.describe();
    expect([state.phase.kind, pending]).toEqual(['cancelled', []]);
  }

  /** Checks that the agent's signal aborts about two heartbeats after `since` (ms since 1970). */
  async function abortsSoon(agent: string, id: string, since: number): Promise<void> {
    const aborted = (): Act | undefined => team.acts(agent, id).find(({ what }) => what === 'aborted');
    await until(() => aborted() !== undefined);
    expect(Number(aborted()?.at) - since).toBeLessThan(SLACK * 2 * HEARTBEAT_TIMEOUT);
  }

  longTest('aborts its agents within two heartbeats, and starts no step', async () => {
    const cadre = 'at-work';
    await team.worker(cadre);
    team.hold('gate', cadre);
    const plan = { steps: [step('a', 'gate'), step('b', 'echo', { needs: ['a'] }), step('c', 'gate')] };
    const task = await (await team.client(cadre)).start({ goal: 'wait', plan }, { id: cadre });
    await team.waits('gate', cadre, 2);
    const asked = Date.now();
    await task.cancel();
    await abortsSoon('gate', cadre, asked);
    await isCancelled(task);
    expect(team.acts('gate', cadre).filter(({ what }) => what === 'aborted')).toHaveLength(2);
    expect(team.acts('echo', cadre)).toEqual([]);
  });

  longTest('during its planning aborts the planner, and starts no step', async () => {
    const cadre = 'at-plan';
    await Promise.all([team.worker(cadre), team.worker(cadre)]);
    const { term } = await team.leader(cadre);
    team.hold('planner', cadre);
    const task = await team.task(cadre, cadre);
    await team.waits('planner', cadre);
    const asked = Date.now();
    await task.cancel();
    await abortsSoon('planner', cadre, asked);
    await isCancelled(task);
    expect(team.acts('planner', cadre).map(({ what }) => what)).toEqual(['began', 'waits', 'aborted']);
    expect(team.acts('echo', cadre)).toEqual([]);
    expect((await team.election(cadre))?.term).toBe(term);
  });

  longTest('without a leader ends, and leaves the next leader nothing to do', async () => {
    const cadre = 'nobody';
    const worker = await team.worker(cadre);
    await team.leader(cadre);
    worker.kill('SIGKILL');
    await worker.ended;
    const task = await team.task(cadre, cadre);
    await task.cancel();
    await team.worker(cadre);
    await isCancelled(task);
    const next = await team.task(cadre, `${cadre}-next`);
    await next.result();
    expect(team.acts('planner', cadre)).toEqual([]);
  });
});

// Kills leaders with SIGKILL during their work. A ledger outside Temporal records what really ran.
describe('a leader that is killed', () => {
  test.each(LONG ? (['planner', 'aggregator'] as const) : (['planner'] as const))(
    'leaves the work of its %s to the next leader, and no completed step runs again',
    async (agent) => {
      const cadre = `killed-${agent}`;
      await Promise.all([team.worker(cadre), team.worker(cadre)]);
      const first = await team.leader(cadre);
      team.hold(agent, cadre);
      const task = await team.task(cadre, cadre, 'take 3 steps');
      const began = await team.waits(agent, cadre);
      expect([began.pid, began.term]).toEqual([first.worker.pid, first.term]);
      first.worker.kill('SIGKILL');
      const again = await team.waits(agent, cadre, 2);
      team.release(agent, cadre);
      expect(await task.result()).toEqual({ [AGGREGATE_STEP]: { s3: 3 } });
      const second = await team.leader(cadre, first.term);
      expect([again.pid, again.term, again.key]).toEqual([second.worker.pid, second.term, began.key]);
      const steps = team.acts('echo', cadre).filter(({ what }) => what === 'began');
      expect(steps.map(({ step: id }) => id)).toEqual(['s1', 's2', 's3']);
      const returned = (await logOf(task)).filter(({ type }) => type === 'leaderWorkReturned');
      expect(returned).toMatchObject([
        { work: agent === 'planner' ? 'plan' : 'aggregate', why: 'heartbeatLost' },
      ]);
      expectOneHolderATerm(await team.terms(cadre));
    },
  );
});

// A candidate is paused with SIGSTOP while it is offered a term, and wakes up in a later one.
describe('a candidate that is paused', () => {
  longTest('leads nothing if it wakes up after the end of its term', async () => {
    const cadre = 'overslept';
    const standing = { cadre, roles: ['leader'] } as const;
    await team.workerOf({ cadre, roles: ['workflows', 'agents'] });
    await team.workerOf(standing);
    const first = await team.leader(cadre);
    const sleeper = await team.workerOf(standing);
    await team.stands(cadre, sleeper);
    sleeper.kill('SIGSTOP');
    first.worker.kill('SIGKILL');
    await until(async () => Number((await team.election(cadre))?.past[0]?.term) > first.term);
    const taken = (await team.terms(cadre)).find(({ term }) => term > first.term);
    const overslept = Number(taken?.term);
    expect(taken?.takenBy).toMatch(new RegExp(`^${sleeper.pid}@`));
    await team.workerOf(standing);
    const second = await team.leader(cadre, overslept);
    // The pause is shorter than the lease. The current leader has already taken the first task, and the
    // others wait for the next leader.
    second.worker.kill('SIGSTOP');
    const ids = Array.from({ length: 5 }, (_, index) => `${cadre}-${index}`);
    const tasks = await Promise.all(ids.map((id) => team.task(cadre, id)));
    const woken = Date.now();
    sleeper.kill('SIGCONT');
    await team.stands(cadre, sleeper, woken);
    second.worker.kill('SIGCONT');
    await Promise.all(tasks.map((task) => task.result()));
    const planned = ids.flatMap((id) => team.acts('planner', id));
    expect(planned.filter(({ term }) => term === overslept)).toEqual([]);
    expectOneHolderATerm(await team.terms(cadre));
  });
});

// A leader is paused with SIGSTOP for longer than its lease, and then wakes up. A store either checks terms
// or does not.
describe('a leader that is paused', () => {
  let store: FencedStore;

  beforeAll(async () => {
    store = await FencedStore.listen();
  });

  beforeEach(() => {
    store.value = [];
    store.taken.length = 0;
    store.refused.length = 0;
  });

  afterAll(() => store.close());

  interface Zombie {
    readonly worker: CliProcess;
    /** Term in which the leader was paused. */
    readonly term: number;
    /** Term that was granted in the meantime. */
    readonly next: number;
    readonly task: TaskHandle;
  }

  /**
   * Pauses a leader whose planner has read the store, lets the next leader plan and write, and then wakes the
   * first one.
   */
  async function wakeAfterTheNextWrote(cadre: string): Promise<Zombie> {
    await Promise.all([team.worker(cadre), team.worker(cadre)]);
    const { term, worker } = await team.leader(cadre);
    team.hold('planner', cadre);
    const task = await team.task(cadre, cadre, `add to ${store.url}`);
    await team.waits('planner', cadre);
    worker.kill('SIGSTOP');
    const { term: next } = await team.leader(cadre, term);
    team.release('planner', cadre);
    await until(() => store.value.includes(String(next)));
    worker.kill('SIGCONT');
    await until(() => [...store.taken, ...store.refused].some(({ token }) => token === term));
    return { worker, term, next, task };
  }

  longTest('overwrites the data of the next leader if the store checks no terms', async () => {
    store.checks = false;
    const { term, task } = await wakeAfterTheNextWrote('unchecked');
    expect(store.value).toEqual([String(term)]);
    await task.result();
  });

  test('changes nothing if the store checks terms, and becomes a candidate again', async () => {
    const cadre = 'checked';
    store.checks = true;
    const { worker, term, next, task } = await wakeAfterTheNextWrote(cadre);
    expect(store.refused).toEqual([{ token: term, value: [String(term)] }]);
    expect(store.value).toEqual([String(next)]);
    await task.result();
    const log = (await logOf(task)).filter(({ type }) => type === 'planned');
    expect(log).toMatchObject([{ term: next }]);
    const ids = Array.from({ length: rounds(4, 10) }, (_, index) => `${cadre}-${index}`);
    await Promise.all(ids.map(async (id) => (await team.task(cadre, id)).result()));
    const planned = ids.flatMap((id) => team.acts('planner', id));
    expect(new Set(planned.map((act) => act.term))).toEqual(new Set([next]));
    expect(planned.map(({ pid }) => pid)).not.toContain(worker.pid);
    const second = await team.leader(cadre, term);
    expect(second.term).toBe(next);
    second.worker.kill('SIGKILL');
    const third = await team.leader(cadre, next);
    expect(third.worker.pid).toBe(worker.pid);
    expectOneHolderATerm(await team.terms(cadre));
  });
});

// Workers lose their connection to the server for a while. A proxy interrupts it.
describe('a leader that is disconnected', () => {
  let proxy: TcpProxy;

  beforeAll(async () => {
    proxy = await TcpProxy.listen(team.server.address);
  });

  afterEach(() => proxy.set('pass'));
  afterAll(() => proxy.close());

  longTest.each(['blackhole', 'cut'] as const)(
    'by a %s stops leading by itself, another one leads, and the first becomes a candidate again',
    async (mode) => {
      const cadre = `off-${mode}`;
      await team.workerOf({ cadre, roles: ['workflows', 'agents'] });
      const far = await team.workerOf({ cadre, roles: ['leader'] }, proxy.address);
      const first = await team.leader(cadre);
      await team.workerOf({ cadre, roles: ['leader'] });
      team.hold('planner', cadre);
      const task = await team.task(cadre, cadre);
      expect(await team.waits('planner', cadre)).toMatchObject({ pid: far.pid, term: first.term });
      const since = Date.now();
      proxy.set(mode);
      const second = await team.leader(cadre, first.term);
      expect(Date.now() - since).toBeLessThan(SLACK * 2 * LEASE_DURATION);
      const aborted = (): Act | undefined =>
        team.acts('planner', cadre).find(({ what }) => what === 'aborted');
      await until(() => aborted() !== undefined);
      expect(aborted()?.pid).toBe(far.pid);
      expect(Number(aborted()?.at) - since).toBeLessThan(
        SLACK * (LEASE_DURATION + 2 * LEASE_RENEWAL_INTERVAL),
      );
      team.release('planner', cadre);
      await task.result();
      expect(team.acts('planner', cadre).at(-1)).toMatchObject({ what: 'ended', term: second.term });
      const healed = Date.now();
      proxy.set('pass');
      await stands((await team.client(cadre)).temporal, cadre, `${far.pid}@`, healed);
      second.worker.kill('SIGKILL');
      const third = await team.leader(cadre, second.term);
      expect(third.worker.pid).toBe(far.pid);
      await (await team.task(cadre, `${cadre}-next`)).result();
      expectOneHolderATerm(await team.terms(cadre));
    },
  );
});

// Elections that are ended by hand, and teams without a candidate.
describe('an election that is ended by hand, or has no candidate', () => {
  longTest(
    'without candidates, a task waits and can be cancelled, and it continues when there is one',
    async () => {
      const cadre = 'all-gone';
      const [, first] = await Promise.all([
        team.workerOf({ cadre, roles: ['workflows', 'agents'] }),
        team.workerOf({ cadre, roles: ['leader'] }),
      ]);
      const { term } = await team.leader(cadre);
      first.kill('SIGKILL');
      const [task, other] = await Promise.all([team.task(cadre, cadre), team.task(cadre, `${cadre}-other`)]);
      const { temporal } = await team.client(cadre);
      const report = (): Promise<LeaderReport> => readLeader(temporal, cadre);
      await until(async () => (await report()).leader === undefined);
      expect((await report()).past[0]).toMatchObject({ term, how: 'lostHeartbeat' });
      expect(await task.pending()).toMatchObject([{ step: 'plan', kind: 'scheduled', attempt: 1 }]);
      await other.cancel();
      await expect(other.result()).rejects.toThrow(/cancelled/i);
      expect((await report()).leader).toBeUndefined();
      const next = await team.workerOf({ cadre, roles: ['leader'] });
      await task.result();
      expect(team.acts('planner', cadre)).toMatchObject([
        { what: 'began', pid: next.pid },
        { what: 'ended', pid: next.pid },
      ]);
      expect(team.acts('planner', `${cadre}-other`)).toEqual([]);
      expect((await team.election(cadre))?.term).toBeGreaterThan(term);
    },
  );

  longTest.each(LONG ? (['terminate', 'cancel'] as const) : (['terminate'] as const))(
    'after a %s by hand, the election starts again with a higher term, and no work of a task is lost',
    async (how) => {
      const cadre = how;
      await Promise.all([team.worker(cadre), team.worker(cadre)]);
      const { term } = await team.leader(cadre);
      team.hold('planner', cadre);
      const task = await team.task(cadre, cadre);
      await team.waits('planner', cadre);
      const { temporal } = await team.client(cadre);
      await temporal.workflow.getHandle(electionId(cadre))[how]();
      const next = await team.leader(cadre, term);
      team.release('planner', cadre);
      await task.result();
      expect(team.acts('planner', cadre).at(-1)).toMatchObject({ what: 'ended', term: next.term });
      expectOneHolderATerm(await team.terms(cadre));
    },
  );

  longTest('if two workers have the same identity, one leads at a time', async () => {
    const cadre = 'twins';
    const identity = 'twin';
    const twins = await Promise.all([team.workerOf({ cadre, identity }), team.workerOf({ cadre, identity })]);
    await (await team.task(cadre, `${cadre}-1`)).result();
    const [first] = team.acts('planner', `${cadre}-1`);
    twins.find(({ pid }) => pid === first?.pid)?.kill('SIGKILL');
    await (await team.task(cadre, `${cadre}-2`)).result();
    const [second] = team.acts('planner', `${cadre}-2`);
    expect(new Set([first?.pid, second?.pid])).toEqual(new Set(twins.map(({ pid }) => pid)));
    expect(Number(second?.term)).toBeGreaterThan(Number(first?.term));
    expectOneHolderATerm(await team.terms(cadre));
  });
});

describe('an undisturbed leader', () => {
  longTest('adds no events to the history of the election while tasks run', async () => {
    const cadre = 'stable';
    await Promise.all([team.worker(cadre), team.worker(cadre)]);
    const { term } = await team.leader(cadre);
    const { temporal } = await team.client(cadre);
    const length = async (): Promise<number> =>
      (await temporal.workflow.getHandle(electionId(cadre)).describe()).historyLength;
    // The query is answered only when the events of the registration are in the history.
    expect(await temporal.workflow.getHandle(electionId(cadre)).query(leaderQuery)).toMatchObject({ term });
    const before = await length();
    const end = Date.now() + rounds(1, 3) * LEASE_DURATION;
    for (let task = 0; Date.now() < end; task += 1) {
      await (await team.task(cadre, `${cadre}-${task}`, 'take 2 steps')).result();
    }
    // The test checks that nothing happens during this time.
    await delay(LEASE_DURATION);
    expect(await length()).toBe(before);
    expect((await team.election(cadre))?.term).toBe(term);
  });
});

describe('the terms of real processes', () => {
  const cadre = 'deaths';

  /** Lets the current leader plan a task, so that the ledger shows the leader of each term. */
  async function plan(id: string): Promise<void> {
    await (await team.task(cadre, id)).result();
  }

  test('have one holder each, and increase when a worker or the server dies', async () => {
    await Promise.all([team.worker(cadre), team.worker(cadre)]);
    const first = await team.leader(cadre);
    await plan('before');
    first.worker.kill('SIGKILL');
    const second = await team.leader(cadre, first.term);
    await plan('after-a-worker');
    await team.worker(cadre);
    await team.restartServer();
    await plan('after-the-server');
    const terms = await team.terms(cadre);
    expectOneHolderATerm(terms);
    const ids = ['before', 'after-a-worker', 'after-the-server'];
    const planned = team
      .allActs()
      .filter(({ what, agent, task }) => what === 'ended' && agent === 'planner' && ids.includes(task));
    const tasks = planned.map(({ task }) => task);
    expect(tasks.slice(0, 3)).toEqual(ids);
    // Plans of a leader that was replaced in the meantime do not count.
    expect(tasks.slice(3).every((task) => task === 'after-the-server')).toBe(true);
    expect(planned.slice(0, 2).map(({ term, pid }) => [term, pid])).toEqual([
      [first.term, first.worker.pid],
      [second.term, second.worker.pid],
    ]);
    for (const { term, pid } of planned) {
      expect(terms.find((logged) => logged.term === term)?.takenBy).toMatch(new RegExp(`^${pid}@`));
    }
  });
});
