// Checks that an agent's state can be rebuilt from its history, from the first run and from each checkpoint,
// and that its answers agree with it.
import {
  type AgentReport,
  type KnowledgePart,
  agentReport,
  knowledgePart,
} from '../../../src/core/crdt/replicas/replica-report';
import type { AgentEvent } from '../../../src/core/crdt/replicas/replica-state';
import { AgentProjection } from '../../../src/core/crdt/replicas/replica-projection';
import { MESSAGE_VERSION } from '../../../src/core/crdt/replicas/replica-messages';
import type { Member } from '../../../src/core/crdt/replicas/members';
import { canonicalJson } from '../../../src/core/values/json';
import { Replica } from '../../../src/knowledge/replica';
import { AgentReplicas, rememberOf, runsOf } from '../../support/agent-replicas';
import { type Boundary, boundariesOf, rebuildProblems, stateAt } from '../../support/agent-rebuild';
import { until } from '../../support/cli';
import { rounds } from '../../support/size';
import { OperationLedger } from '../../support/operation-ledger';

const AGENTS = ['ada', 'ben', 'cyd'];
/** Agent that no worker knows. */
const STRANGER = 'old';
const ROUNDS = rounds(6, 36);
const RUN_EVENTS = rounds(30, 40);
const DAY = 24 * 60 * 60 * 1000;

interface Answer {
  readonly runId: string;
  readonly report: AgentReport;
}

let cadre: AgentReplicas;
beforeAll(async () => {
  cadre = await AgentReplicas.start({
    agents: AGENTS.map((name) => ({ name })),
    settings: [{ key: 'limit.historyCount.suggestContinueAsNew', value: RUN_EVENTS }],
  });
  await cadre.worker(['workflows', 'agents']);
});
afterAll(() => cadre.close());

const ledger = new OperationLedger(8);
const answers: Record<Member, Answer[]> = {};
const parts: Record<Member, KnowledgePart[]> = {};

beforeAll(async () => {
  for (const member of [...AGENTS, STRANGER]) await cadre.replicas.ensure(member);
  await cadre.converged(4);
  await cadre.client.temporal.workflow.getHandle(cadre.idOf(STRANGER)).terminate();
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const name of AGENTS.slice(0, 2)) await tell(name, round);
    await quiet();
    for (const name of AGENTS) await ask(name);
    if (round === ROUNDS / 2) await cadre.client.agents.leave('cyd');
  }
  await until(async () => !(await cadre.report('ada')).members.includes(STRANGER));
  await cadre.converged(2);
  await cadre.client.temporal.workflow.getHandle(cadre.idOf('ben')).cancel();
  await until(async () => !(await cadre.report('ada')).members.includes('ben'));
  for (const name of AGENTS) await askClosed(name);
});

test('the state is the same when it is rebuilt from any checkpoint or from the first run', async () => {
  for (const name of AGENTS) {
    const facts = await cadre.factsOf(name);
    const { problems, compared } = rebuildProblems(facts);
    expect(problems).toEqual([]);
    if (name !== 'cyd') expect(runsOf(facts).length).toBeGreaterThan(3);
    if (name !== 'cyd') expect(compared).toBeGreaterThan(rounds(30, 100));
  }
});

test('the reported decisions and rejections match the history', async () => {
  let compared = 0;
  for (const name of AGENTS) {
    const boundaries = boundariesOf(await cadre.factsOf(name));
    for (const { runId, report } of answers[name] ?? []) {
      const at = boundaryOf(boundaries, runId, report.historyLength);
      if (at === undefined) continue;
      const { historyLength, searching } = report;
      expect(report).toEqual(agentReport(stateAt(at), { historyLength, searching }));
      compared += 1;
    }
  }
  expect(compared).toBeGreaterThan(rounds(10, 50));
});

test('the reported knowledge matches the history', async () => {
  let compared = 0;
  for (const name of AGENTS) {
    const boundaries = boundariesOf(await cadre.factsOf(name));
    const known = new Map(
      boundaries.map((one) => {
        const part = knowledgePart(stateAt(one));
        return [canonicalJson(part.seen), part] as const;
      }),
    );
    for (const part of parts[name] ?? []) {
      expect(part).toEqual(known.get(canonicalJson(part.seen)));
      compared += 1;
    }
  }
  expect(compared).toBeGreaterThan(rounds(20, 100));
});

test('the histories contain every kind of message', async () => {
  const seen = new Set<string>();
  for (const name of AGENTS) {
    const projection = new AgentProjection();
    for (const fact of await cadre.factsOf(name)) {
      for (const event of projection.next(fact)) seen.add(kindOf(event));
    }
  }
  expect([...seen].sort()).toEqual([
    'heard malformed',
    'heard message',
    'heard unknown',
    'joined',
    'left',
    'memberGone',
    'remembered malformed',
    'remembered message',
    'remembered unknown',
  ]);
  const { refused, unread, refusals } = await cadre.report('ada');
  expect({ refused, unread }).toEqual({ refused: 4 * (ROUNDS / 6), unread: 2 * (ROUNDS / 6) });
  expect(refusals.map(({ why }) => why)).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/`operations`/),
      expect.stringMatching(/cadre "other"/),
      expect.stringMatching(/hours after the clock here/),
    ]),
  );
});

/**
 * Waits until no agent has a workflow task to start. If a query is answered while events wait for a workflow
 * task, the workflow gets these events too early (SDK Core 1.24). The worker's state then differs from that
 * of a replay.
 */
function quiet(): Promise<void> {
  const { workflowService, options } = cadre.client.temporal;
  const isQuiet = async (name: Member): Promise<boolean> => {
    const execution = { workflowId: cadre.idOf(name) };
    const { namespace } = options;
    const described = await workflowService.describeWorkflowExecution({ namespace, execution });
    return !described.pendingWorkflowTask;
  };
  return until(async () => (await Promise.all(AGENTS.map(isQuiet))).every(Boolean));
}

/**
 * Sends ordinary messages, every second one twice. Some rounds also have invalid messages and messages of a
 * later build.
 */
async function tell(member: Member, round: number): Promise<void> {
  const decision = { type: 'noted', rationale: `round ${round}`, task: 'task', step: 'note' };
  const message = rememberOf(`task ${round}`, [ledger.draw(), ledger.draw()], { decisions: [decision] });
  await cadre.replicas.remember(member, message);
  if (round % 2 === 0) await cadre.replicas.remember(member, message);
  if (round % 6 !== 0) return;
  const ahead = Replica.create('ahead', { now: () => Date.now() + 2 * DAY });
  ahead.knowledge.register('topic').assign('tomorrow');
  const gossip = { version: MESSAGE_VERSION, from: 'ahead:1', seen: {}, asks: false };
  await cadre.signal(member, 'remember', { ...message, id: `bad ${round}`, operations: 'none' });
  await cadre.signal(member, 'gossip', { ...gossip, cadre: 'cadre', asks: 'maybe' });
  await cadre.signal(member, 'gossip', { ...gossip, cadre: 'other' });
  await cadre.signal(member, 'gossip', { ...gossip, cadre: 'cadre', seen: ahead.seen, delta: ahead.delta() });
  await cadre.signal(member, 'remember', { ...message, version: 7, novelty: round });
  await cadre.signal(member, 'gossip', { ...gossip, version: 7, novelty: round });
}

/** Reads the answers of the current run. The report does not name the run. */
async function ask(member: Member): Promise<void> {
  const handle = cadre.client.temporal.workflow.getHandle(cadre.idOf(member));
  const { runId } = await handle.describe();
  await askRun(member, runId);
}

async function askRun(member: Member, runId: string): Promise<void> {
  const run = cadre.client.temporal.workflow.getHandle(cadre.idOf(member), runId);
  (answers[member] ??= []).push({ runId, report: await run.query<AgentReport>('agent') });
  (parts[member] ??= []).push(await run.query<KnowledgePart>('knowledge'));
}

/** Reads the state that every run reports at its end. */
async function askClosed(member: Member): Promise<void> {
  for (const runId of runsOf(await cadre.factsOf(member))) await askRun(member, runId);
}

/** The workflow task that started with the event `historyLength` adds the event of its completion. */
function boundaryOf(
  boundaries: readonly Boundary[],
  runId: string,
  historyLength: number,
): Boundary | undefined {
  return boundaries.find((one) => one.runId === runId && one.eventId === historyLength + 1);
}

function kindOf(event: AgentEvent): string {
  return 'read' in event ? `${event.type} ${event.read.kind}` : event.type;
}
