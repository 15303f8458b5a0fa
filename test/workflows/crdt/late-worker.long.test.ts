// A real server, and a worker process that starts after a read has begun.
import { AgentReplicas, rememberOf } from '../../support/agent-replicas';

let team: AgentReplicas;
beforeAll(async () => {
  team = await AgentReplicas.start({ agents: [{ name: 'archivist' }] });
});
afterAll(() => team.close());

test("a step's read waits until the replica has processed the changes of an earlier task", async () => {
  const worker = await team.worker(['workflows', 'agents']);
  await team.replicas.ensure('archivist');
  await team.report('archivist');
  worker.child.kill('SIGSTOP');
  const changes = rememberOf('first', [{ type: 'appendLog', name: 'facts', append: 'late' }]);
  await team.replicas.remember('archivist', changes);

  const reading = team.replicas.read('archivist');
  // A report waits for less time than a step, and then shows the earlier state.
  for (let count = 0; count < 2; count += 1) await team.replicas.report('archivist');
  worker.child.kill('SIGCONT');
  expect(JSON.stringify((await reading).delta)).toContain('late');
  worker.child.kill('SIGKILL');
});

test("a step's read gives up on a replica without a worker, and checks it only a few times", async () => {
  const worker = await team.worker(['workflows', 'agents']);
  await team.replicas.ensure('archivist');
  await team.report('archivist');
  worker.child.kill('SIGSTOP');
  const changes = rememberOf('second', [{ type: 'appendLog', name: 'facts', append: 'unseen' }]);
  await team.replicas.remember('archivist', changes);

  const reads = jest.spyOn(team.client.temporal.workflowService, 'describeWorkflowExecution');
  expect(JSON.stringify((await team.replicas.read('archivist')).delta)).not.toContain('unseen');
  // A slow machine makes fewer reads. One every 100 ms would be 200.
  expect(reads.mock.calls.length).toBeGreaterThan(1);
  expect(reads.mock.calls.length).toBeLessThanOrEqual(20);
});
