// A real server, and steps whose replica never processes its messages.
import { TemporalReplicas } from '../../../src/client/knowledge/temporal-replicas';
import { AGENT_WORKFLOW, agentId } from '../../../src/core/names';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** What each agent has done. */
const done = { short: [] as string[], cancelled: [] as string[] };
const reader = (name: keyof typeof done, policy: object) =>
  agent(
    name,
    async (_input, { knowledge }) => {
      done[name].push('began');
      try {
        await knowledge.set('facts').has('x');
      } catch (error) {
        done[name].push('rejected');
        throw error;
      }
      done[name].push('continued');
      return 'answered';
    },
    { policy },
  );

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([reader('short', { startToClose: 15_000 }), reader('cancelled', {})]);
});
afterAll(() => cadre.close());

/** Starts a step of `name`, whose replica is on a task queue without a worker. */
async function start(name: keyof typeof done) {
  const { cadre: team, temporal } = cadre.client;
  await temporal.workflow.start(AGENT_WORKFLOW, {
    workflowId: agentId(team, name),
    workflowIdConflictPolicy: 'TERMINATE_EXISTING',
    taskQueue: 'no-worker',
    args: [{ cadre: team, member: name, seeds: [] }],
  });
  return cadre.client.startSaga({ name, steps: [{ id: 'one', agent: name, instruction: 'ask' }] });
}

test.concurrent('a step with a short time limit stops waiting, and completes in its first attempt', async () => {
  const task = await start('short');
  expect(await task.result()).toEqual({ one: 'answered' });
  expect(done.short).toEqual(['began', 'continued']);
});

test.concurrent('a step that is cancelled while it waits does not continue', async () => {
  const reads = jest.spyOn(TemporalReplicas.prototype, 'read');
  const task = await start('cancelled');
  await until(() => done.cancelled.length > 0);
  await task.cancel();
  await expect(task.result()).rejects.toThrow(/cancel/i);
  await until(() => done.cancelled.length > 1);
  expect(done.cancelled).toEqual(['began', 'rejected']);
  // The worker stops reading the replica's history, too.
  const read = reads.mock.results[reads.mock.calls.findIndex(([member]) => member === 'cancelled')];
  await expect(read?.value).rejects.toMatchObject({ name: 'AbortError' });
});
