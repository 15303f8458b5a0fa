// Leaders and candidates run as separate processes that are killed and paused, on a real server.
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { AGGREGATE_STEP } from '../../../src/core/naming/names';
import { type CliProcess, until } from '../../support/cli';
import { expectOneHolderATerm } from '../../support/election-log';
import { FencedStore } from '../../support/fenced-store';
import { rounds } from '../../support/size';
import { TeamProcesses, logOf } from '../../support/team-processes';

let team: TeamProcesses;

beforeAll(async () => {
  team = await TeamProcesses.start({ lease: 1500 });
});

afterEach(() => team.stopWorkers());
afterAll(() => team.close());

// Kills leaders with SIGKILL during their work. A ledger outside Temporal records what really ran.
describe('a leader that is killed', () => {
  test.each(['planner', 'aggregator'] as const)(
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

  test('overwrites the data of the next leader if the store checks no terms', async () => {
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
