// A real server, and steps whose replica never processes its messages.
import { setTimeout as delay } from 'node:timers/promises';
import { TemporalReplicas } from '../../../src/client/crdt/temporal-replicas';
import { AGENT_WORKFLOW, agentId } from '../../../src/core/naming/names';
import { Replica } from '../../../src/knowledge';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const START_TO_CLOSE = 30_000;
/** Time in ms for which the agent `late` works before it reads. */
const WORK = 2000;

const reads = jest.spyOn(TemporalReplicas.prototype, 'read');
/** The outcome of the read of the agent `cancelled`. */
let outcome: unknown;
/** The results of the reads of the agent `retried`. */
const seen: boolean[] = [];
const gates = new Gates();

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([
    agent(
      'late',
      async (_input, { knowledge, attempt }) => {
        await delay(WORK);
        return { attempt, knows: await knowledge.set('facts').has('x') };
      },
      { policy: { startToClose: START_TO_CLOSE } },
    ),
    agent('cancelled', async (_input, { knowledge, signal }) => {
      const [read] = await Promise.allSettled([knowledge.set('facts').has('x')]);
      outcome = { ...read, aborted: signal.aborted };
      signal.throwIfAborted();
    }),
    agent('retried', async (_input, { knowledge, attempt, signal }) => {
      if (attempt > 1) await gates.pass('replica has caught up');
      seen.push(await knowledge.set('notes').has('x'));
      if (attempt === 1) await until(() => signal.aborted);
      signal.throwIfAborted();
    }),
  ]);
});
afterAll(async () => {
  gates.openAll();
  await cadre.close();
});

/** Starts a step of `name`, whose replica is on a task queue without a worker. */
async function start(name: string, { sharesKnowledge = false } = {}) {
  const { cadre: team, temporal } = cadre.client;
  await temporal.workflow.start(AGENT_WORKFLOW, {
    workflowId: agentId(team, name),
    workflowIdConflictPolicy: 'TERMINATE_EXISTING',
    taskQueue: 'no-worker',
    args: [{ cadre: team, member: name, seeds: [] }],
  });
  const steps = [{ id: 'one', agent: name, instruction: 'ask' }];
  return sharesKnowledge
    ? cadre.client.start({ goal: name, plan: { sharesKnowledge, steps } })
    : cadre.client.startSaga({ name, steps });
}

function readOf(name: string) {
  const index = reads.mock.calls.findIndex(([member]) => member === name);
  return { wait: reads.mock.calls[index]?.[1], result: reads.mock.results[index]?.value };
}

test.concurrent('a step waits for half of the time that it has left, and completes in its first attempt', async () => {
  const task = await start('late');
  expect(await task.result()).toEqual({ one: { attempt: 1, knows: false } });
  const decisions = [];
  for await (const event of task.events())
    if (event.type === 'decisionsRecorded') decisions.push(event.decisions);
  expect(decisions).toMatchObject([{ value: [{ type: 'knowledgeIncomplete' }] }]);
  // A timer can fire a millisecond early.
  expect(readOf('late').wait?.timeLimit).toBeLessThanOrEqual((START_TO_CLOSE - WORK) / 2 + 1);
});

// A rejection would end the worker if the agent had not yet awaited a promise that it derived from the read.
test.concurrent("a cancellation ends a step's wait, and does not reject its read", async () => {
  const task = await start('cancelled');
  await until(() => readOf('cancelled').wait !== undefined);
  await task.cancel();
  await expect(task.result()).rejects.toThrow(/cancel/i);
  await until(() => outcome !== undefined);
  expect(outcome).toEqual({ status: 'fulfilled', value: false, aborted: true });
  // The worker stops its long wait, too.
  await expect(readOf('cancelled').result).rejects.toMatchObject({ name: 'AbortError' });
});

// A timed-out attempt may already have delegated. Its retry must read the same knowledge to make the same calls.
test.concurrent('in a task that shares knowledge, the next attempt uses the read of an aborted one', async () => {
  const { cadre: team, temporal } = cadre.client;
  const task = await start('retried', { sharesKnowledge: true });
  await until(() => readOf('retried').wait !== undefined);
  const { raw } = await temporal.workflow.getHandle(task.id).describe();
  const activityId = raw.pendingActivities?.[0]?.activityId ?? '';
  await temporal.activity.fail({ workflowId: task.id, activityId }, new Error('ended by the server'));
  await until(() => seen.length > 0);

  await temporal.workflow.getHandle(agentId(team, 'retried')).terminate();
  const replicas = new TemporalReplicas(temporal, team);
  const laptop = Replica.create('laptop');
  laptop.knowledge.set('notes').add('x');
  await replicas.ensure('retried');
  await replicas.tell('retried', laptop.id, laptop.seen, laptop.delta());
  gates.open('replica has caught up');
  await task.result();
  expect(seen).toEqual([false, false]);
  expect(JSON.stringify((await replicas.read('retried')).delta)).toContain('laptop');
});
