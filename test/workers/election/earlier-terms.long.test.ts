// Elections that have lost the record of earlier terms, after a reset or a wrong clock.
import { randomUUID } from 'node:crypto';
import type { AgentContext } from '../../../src/activities/agent-context';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { LeaderReport } from '../../../src/client/election/leader';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { electionId } from '../../../src/core/naming/names';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { logOf } from '../../support/team-processes';

const waiting = new Set<string>();
const released = new Set<string>();
const gate = agent('gate', async (_input, { task, signal }: AgentContext) => {
  waiting.add(task);
  await until(() => released.has(task) || signal.aborted);
  signal.throwIfAborted();
  return 'open';
});
const plan = { steps: [step('wait', 'gate')] };
let cadre: ServerCadre;

beforeAll(async () => {
  cadre = await startServerCadre([gate], { lease: 1500 });
});

afterAll(() => cadre.close());

/** Starts a task. Returns it while its step waits, with the term in which it was planned. */
async function planned(client: CadreClient, id: string): Promise<{ task: TaskHandle; term: number }> {
  const task = await client.start({ goal: 'wait for the gate', plan }, { id });
  await until(() => waiting.has(id));
  const event = (await logOf(task)).find(({ type }) => type === 'planned');
  return { task, term: event?.type === 'planned' ? event.term : 0 };
}

/** Lets the task's step end. Returns the term in which the result was made. */
async function finished(task: TaskHandle, id: string): Promise<number> {
  released.add(id);
  expect(await task.result()).toEqual({ wait: 'open' });
  const event = (await logOf(task)).find(({ type }) => type === 'aggregated');
  return event?.type === 'aggregated' ? event.term : 0;
}

/** Waits for a leader in a term higher than `after`. */
async function leads(client: CadreClient, after = 0): Promise<LeaderReport> {
  let report = await client.leader.read();
  await until(async () => {
    report = await client.leader.read();
    return report.leader !== undefined && report.term > after;
  });
  return report;
}

/** Resets the election to its first or last workflow task, like `temporal workflow reset`. */
async function reset({ temporal, cadre: name }: CadreClient, to: 'first' | 'last'): Promise<void> {
  const workflowId = electionId(name);
  const { events } = await temporal.workflow.getHandle(workflowId).fetchHistory();
  const completed = (events ?? []).filter((event) => event.workflowTaskCompletedEventAttributes);
  const { eventId } = (to === 'first' ? completed[0] : completed.at(-1)) ?? {};
  await temporal.workflowService.resetWorkflowExecution({
    namespace: temporal.options.namespace,
    workflowExecution: { workflowId },
    workflowTaskFinishEventId: eventId ?? null,
    requestId: randomUUID(),
    reason: 'a test',
  });
}

test.each(['first', 'last'] as const)(
  'after a reset to its %s workflow task, the election grants higher terms, and a task that was planned before completes',
  async (to) => {
    const { client } = cadre;
    const { term: first } = await leads(client);
    await until(() => client.leader.resign().then(Boolean, () => false));
    await leads(client, first);
    const { task, term } = await planned(client, to);
    expect(term).toBeGreaterThan(first);
    await reset(client, to);
    const next = await leads(client, term);
    if (to === 'last') {
      // The copied history contained the offer of the current term, so a candidate got it again.
      expect(next.past[0]).toMatchObject({
        term,
        how: 'failed',
        reason: `Term ${term} was used before the election was reset`,
      });
    }
    expect(await finished(task, to)).toBeGreaterThanOrEqual(next.term);
  },
);

test("a task that has seen a much higher term than the leader's raises the term, and completes", async () => {
  const { connection, client: first } = cadre;
  const { artifacts, temporal } = first;
  const client = new CadreClient(temporal, { cadre: 'ahead', artifacts });
  const options = { connection, cadre: client.cadre, artifacts, agents: [gate], shutdownGrace: 0 };
  const far = Math.floor(Date.now() / 1000) + 1_000_000;
  const before = await CadreWorker.create({ ...options, term: far });
  const { task, term } = await before.runUntil(() => planned(client, client.cadre));
  expect(term).toBe(far);
  const workers = await CadreWorker.create({ ...options, leadership: 'elected' });
  await workers.runUntil(async () => {
    const { term: low } = await leads(client);
    expect(low).toBeLessThan(far);
    expect(await finished(task, client.cadre)).toBe(far + 1);
    expect((await client.leader.read()).past[0]).toMatchObject({
      term: low,
      how: 'failed',
      reason: `A task has seen the higher term ${far}`,
    });
  });
});
