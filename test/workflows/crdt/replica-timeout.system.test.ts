// The time that a worker has for a workflow task of a replica. A busy worker can need over 5 s for a replay.
import { AGENT_WORKFLOW, taskQueue } from '../../../src/core/naming/names';
import { AgentReplicas, rememberOf } from '../../support/agent-replicas';
import { until } from '../../support/cli';

let team: AgentReplicas;
beforeAll(async () => {
  team = await AgentReplicas.start({ agents: [{ name: 'new' }, { name: 'old' }] });
});
afterAll(() => team.close());

async function secondsOf(member: string): Promise<number> {
  const { raw } = await team.client.temporal.workflow.getHandle(team.idOf(member)).describe();
  return Number(raw.executionConfig?.defaultWorkflowTaskTimeout?.seconds);
}

test('a new replica gives its worker 10 s', async () => {
  await team.replicas.ensure('new');
  expect(await secondsOf('new')).toBe(10);
});

test('a replica of an earlier version gives 10 s after it has continued as new', async () => {
  const { cadre, temporal } = team.client;
  const handle = await temporal.workflow.start(AGENT_WORKFLOW, {
    workflowId: team.idOf('old'),
    taskQueue: taskQueue(cadre),
    args: [{ cadre, member: 'old', seeds: [] }],
    workflowTaskTimeout: '5s',
  });
  await team.worker(['workflows', 'agents']);
  let count = 0;
  await until(async () => {
    await team.replicas.remember('old', rememberOf(`task-${(count += 1)}`, []));
    // A run cannot end while messages keep arriving.
    if (count % 20 === 0) await team.report('old');
    return (await handle.describe()).runId !== handle.firstExecutionRunId;
  });
  expect(await secondsOf('old')).toBe(10);
});
