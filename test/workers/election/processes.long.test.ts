// Cancellations, lost connections and missing candidates, with workers as separate processes.
import { setTimeout as delay } from 'node:timers/promises';
import { type LeaderReport, readLeader } from '../../../src/client/election/leader';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { LEASE_RETRY_INTERVAL } from '../../../src/core/election/election';
import { electionId } from '../../../src/core/naming/names';
import { leaderQuery } from '../../../src/workflows/messages';
import { step } from '../../support/agents';
import { until } from '../../support/cli';
import { expectOneHolderATerm, stands } from '../../support/election-log';
import { rounds } from '../../support/size';
import { TcpProxy } from '../../support/tcp-proxy';
import { type Act, TeamProcesses } from '../../support/team-processes';

/** Factor by which everything may take longer on a busy machine. */
const SLACK = 5;
const LEASE = 1500;

let team: TeamProcesses;

beforeAll(async () => {
  team = await TeamProcesses.start({ lease: LEASE });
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

  test('aborts its agents within two heartbeats, and starts no step', async () => {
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

  test('during its planning aborts the planner, and starts no step', async () => {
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

  test('without a leader ends, and leaves the next leader nothing to do', async () => {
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

// A candidate is paused with SIGSTOP while it is offered a term, and wakes up in a later one.
describe('a candidate that is paused', () => {
  test('leads nothing if it wakes up after the end of its term', async () => {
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

// Workers lose their connection to the server for a while. A proxy interrupts it.
describe('a leader that is disconnected', () => {
  let proxy: TcpProxy;

  beforeAll(async () => {
    proxy = await TcpProxy.listen(team.server.address);
  });

  afterEach(() => proxy.set('pass'));
  afterAll(() => proxy.close());

  test.each(['blackhole', 'cut'] as const)(
    'by a %s stops leading automatically, another one leads, and the first becomes a candidate again',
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
      expect(Date.now() - since).toBeLessThan(SLACK * 2 * LEASE);
      const aborted = (): Act | undefined =>
        team.acts('planner', cadre).find(({ what }) => what === 'aborted');
      await until(() => aborted() !== undefined);
      expect(aborted()?.pid).toBe(far.pid);
      expect(Number(aborted()?.at) - since).toBeLessThan(SLACK * (LEASE + 2 * LEASE_RETRY_INTERVAL));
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
  test('without candidates, a task waits and can be cancelled, and it continues when there is one', async () => {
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
  });

  test.each(['terminate', 'cancel'] as const)(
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

  test('if two workers have the same identity, one leads at a time', async () => {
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
  test('adds no events to the history of the election while tasks run', async () => {
    const cadre = 'stable';
    await Promise.all([team.worker(cadre), team.worker(cadre)]);
    const { term } = await team.leader(cadre);
    const { temporal } = await team.client(cadre);
    const length = async (): Promise<number> =>
      (await temporal.workflow.getHandle(electionId(cadre)).describe()).historyLength;
    // The query is answered only when the events of the registration are in the history.
    expect(await temporal.workflow.getHandle(electionId(cadre)).query(leaderQuery)).toMatchObject({ term });
    const before = await length();
    const end = Date.now() + rounds(1, 3) * LEASE;
    for (let task = 0; Date.now() < end; task += 1) {
      await (await team.task(cadre, `${cadre}-${task}`, 'take 2 steps')).result();
    }
    // The test checks that nothing happens during this time.
    await delay(LEASE);
    expect(await length()).toBe(before);
    expect((await team.election(cadre))?.term).toBe(term);
  });
});
