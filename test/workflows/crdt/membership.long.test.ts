// Agents join, leave and lose their state while others exchange updates, on a real server.
import type { Operation } from '../../../src/core/crdt/replica';
import { AgentReplicas, rememberOf } from '../../support/agent-replicas';
import { until } from '../../support/cli';
import { OperationLedger } from '../../support/operation-ledger';

/** Interval in ms between messages to the same agent. */
const PACE = 100;
/** Agent that no worker knows. */
const STRANGER = 'old';
const REPLICAS = 3;
const TASKS = 12;

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({
    agents: [{ name: 'ada' }, { name: 'ben' }, { name: 'cyd' }, { name: 'gus', replicas: REPLICAS }],
  });
  await cadre.worker(['workflows', 'agents']);
});
afterAll(() => cadre.close());

const ledger = new OperationLedger(11);
let told = 0;

/** Sends messages to `members`, each every {@link PACE} ms, until {@link stop}. */
class Traffic {
  private timer: NodeJS.Timeout;
  private readonly sent: Promise<void>[] = [];

  constructor(members: readonly string[]) {
    this.timer = setInterval(() => {
      for (const member of members) this.sent.push(tell(member));
    }, PACE);
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.sent);
  }
}

async function tell(member: string, operation: Operation = ledger.draw()): Promise<void> {
  const operations = [operation];
  await cadre.replicas.remember(member, rememberOf(`task ${(told += 1)}`, operations));
  ledger.acknowledge(operations);
}

/** Returns acknowledged operations that `members` lack, and entries that no operation wrote. */
async function lost(...members: string[]): Promise<string[]> {
  const standings = await Promise.all(members.map((member) => cadre.client.knowledge.read(member)));
  return standings.flatMap((standing) => ledger.problemsOf(standing));
}

async function statusOf(member: string): Promise<string> {
  const { status } = await cadre.client.temporal.workflow.getHandle(cadre.idOf(member)).describe();
  return status.name;
}

/** Terminates an agent, which loses its state, like an accident of an operator. */
async function terminate(member: string): Promise<void> {
  await cadre.client.temporal.workflow.getHandle(cadre.idOf(member)).terminate();
}

test('agents that start at the same time find each other', async () => {
  await Promise.all(['ada', 'ben'].map((member) => tell(member)));
  await cadre.converged(2);
  expect(await lost('ada', 'ben')).toEqual([]);
});

test('a new agent joins while others exchange updates, and gets all knowledge', async () => {
  const traffic = new Traffic(['ada', 'ben']);
  await until(() => told > 10);
  await tell('cyd');
  await until(async () => (await cadre.report('ada')).members.includes('cyd'));
  await until(() => told > 30);
  await traffic.stop();
  await cadre.converged(3);
  expect(await lost('ada', 'ben', 'cyd')).toEqual([]);
});

test('an agent leaves while others exchange updates, shares its latest knowledge first, and stays away', async () => {
  const traffic = new Traffic(['ada', 'ben']);
  await tell('cyd');
  expect(await cadre.client.agents.leave('cyd')).toEqual(['cyd']);
  await until(async () => (await statusOf('cyd')) === 'COMPLETED');
  const before = told;
  await until(() => told > before + 20);
  await traffic.stop();
  await cadre.converged(2);
  expect(await lost('ada', 'ben')).toEqual([]);
  for (const member of ['ada', 'ben']) {
    expect((await cadre.report(member)).members).toEqual(['ada', 'ben']);
  }
  expect(await statusOf('cyd')).toBe('COMPLETED');
  await expect(cadre.client.agents.read('cyd')).rejects.toMatchObject({ type: 'AgentNotFound' });
});

test('the last agent but one can leave, too', async () => {
  await tell('ben');
  await cadre.client.agents.leave('ben');
  await until(async () => (await statusOf('ben')) === 'COMPLETED');
  await until(async () => (await cadre.report('ada')).members.length === 1);
  expect(await lost('ada')).toEqual([]);
  await tell('ben');
  await cadre.converged(2);
  expect(await lost('ada', 'ben')).toEqual([]);
});

test('an agent that lost its state is started again by other agents, as a new replica, and gets all knowledge back', async () => {
  const { replica } = await cadre.report('ben');
  const decision = { type: 'noted', rationale: 'before the accident', task: 'noting', step: 'note' };
  await cadre.replicas.remember('ben', rememberOf('noting', [], { decisions: [decision] }));
  await until(async () => (await cadre.report('ben')).decided === 1);
  await terminate('ben');
  await tell('ada');
  await until(async () => (await statusOf('ben')) === 'RUNNING');
  await cadre.converged(2);
  expect((await cadre.report('ben')).replica).not.toBe(replica);
  await tell('ben');
  await cadre.converged(2);
  expect(await lost('ada', 'ben')).toEqual([]);
  // Decisions are not knowledge, and stay in the history of the ended workflow.
  expect((await cadre.report('ben')).decided).toBe(0);
  await until(async () => (await decisionsOf('ben')).length === 1);
  expect(await decisionsOf('ben')).toMatchObject([decision]);
});

async function decisionsOf(agent: string): Promise<unknown[]> {
  const decisions: unknown[] = [];
  for await (const decision of cadre.client.agents.decisions(agent)) decisions.push(decision);
  return decisions;
}

test('an agent that lost its state is started again by a task that reads, and gets all knowledge at once', async () => {
  await terminate('ben');
  await tell('ada', { type: 'orSet', name: 'facts', add: 'of the time without ben' });
  await until(async () => (await lost('ada')).length === 0);
  const facts = (await cadre.client.knowledge.read('ada')).crdts.find(({ name }) => name === 'facts');
  const known = facts?.entries.length ?? 0;
  const input = { additions: ['of a task'], counted: 3, fails: 1 };
  const steps = [{ id: 'learn', agent: 'ben', instruction: 'learn', input }];
  const task = await cadre.client.startSaga({ name: 'learn', steps });
  expect(await task.result()).toEqual({ learn: { known: known + 1 } });
  // Operations and decisions of the failed attempt do not count.
  ledger.acknowledge([
    { type: 'orSet', name: 'facts', add: 'of a task' },
    { type: 'gCounter', name: 'sources', by: 3 },
  ]);
  await cadre.converged(2);
  expect(await lost('ada', 'ben')).toEqual([]);
  expect((await cadre.client.agents.read('ben')).decided).toBe(1);
});

test('an agent that no worker knows is removed from the members', async () => {
  await cadre.replicas.ensure(STRANGER);
  await cadre.converged(3);
  await terminate(STRANGER);
  await tell('ada');
  for (const member of ['ada', 'ben']) {
    await until(async () => !(await cadre.report(member)).members.includes(STRANGER));
  }
  expect(await statusOf(STRANGER)).toBe('TERMINATED');
  await cadre.converged(2);
});

test(`${REPLICAS} replicas of one agent share its tasks, and are shown as one`, async () => {
  const members = ['gus', 'gus.1', 'gus.2'];
  let tasks = 0;
  const learn = async (): Promise<void> => {
    const fact = `gus ${(tasks += 1)}`;
    const input = { additions: [fact], counted: 1 };
    const steps = [{ id: 'learn', agent: 'gus', instruction: 'learn', input }];
    const task = await cadre.client.startSaga({ name: 'learn', steps });
    await task.result();
    ledger.acknowledge([
      { type: 'orSet', name: 'facts', add: fact },
      { type: 'gCounter', name: 'sources', by: 1 },
    ]);
  };
  await Promise.all(Array.from({ length: TASKS }, learn));
  // The random run id of a task determines which replica remembers it.
  const areThere = async (): Promise<boolean> =>
    (await Promise.all(members.map((member) => cadre.replicas.part(member)))).every(Boolean);
  while (!(await areThere())) await learn();
  await cadre.converged(2 + REPLICAS);
  expect(await lost('ada', 'gus')).toEqual([]);
  const { decided, remembered, decisions, replicas } = await cadre.client.agents.read('gus');
  expect({ decided, remembered }).toEqual({ decided: tasks, remembered: tasks });
  expect(decisions).toHaveLength(tasks);
  expect(replicas.map(({ member }) => member)).toEqual(members);
  for (const one of replicas) {
    expect(one.remembered).toBeGreaterThan(0);
    expect(one.remembered).toBeLessThan(tasks);
  }
  expect((await cadre.client.agents.list()).map(({ agent }) => agent)).toEqual(['ada', 'ben', 'gus']);
});

test('no workflow task fails', async () => {
  for (const member of ['ada', 'ben', 'gus', 'gus.1', 'gus.2']) {
    expect(await cadre.failedWorkflowTasks(member)).toEqual([]);
  }
});

describe('without a worker for agents', () => {
  let others: AgentReplicas;
  beforeAll(async () => {
    others = await cadre.anotherCadre('others', [{ name: 'ada' }, { name: 'ben' }, { name: 'cyd' }]);
    await others.worker(['workflows']);
    for (const name of ['ada', 'ben', 'cyd']) await others.replicas.ensure(name);
    await others.converged(3);
  });
  afterAll(() => others.close());

  test('a member that cannot be started again does not delay the others', async () => {
    await others.client.temporal.workflow.getHandle(others.idOf('cyd')).terminate();
    for (let round = 0; round < 3; round += 1) {
      await others.replicas.remember(
        'ada',
        rememberOf(`round ${round}`, [{ type: 'gCounter', name: 'rounds', by: 1 }]),
      );
      // This is well within the minute in which the third agent is started again.
      await others.converged(2, 40_000);
    }
    // It stays a member anyway.
    expect((await others.report('ada')).members).toEqual(['ada', 'ben', 'cyd']);
    await others.worker(['agents']);
    await others.converged(3);
  }, 120_000);
});
