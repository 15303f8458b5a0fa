// Calls an agent from an existing workflow that has its own activities.
import { join } from 'node:path';
import { TestCadre } from 'cadre/testing';
import * as activities from '../../examples/own-workflow/activities';
import { assess } from '../../examples/own-workflow/agents';

let cadre: TestCadre;

beforeAll(async () => {
  cadre = await TestCadre.create({
    agents: [assess],
    activities,
    workflowsPath: join(__dirname, '../../examples/own-workflow/workflows.ts'),
  });
});

afterAll(() => cadre?.close());

test.each([
  ['It arrived cracked.', 'refunded 30 for order 42'],
  ['It whistles out of tune.', 'sent to the workshop: the kettle can be repaired'],
])('a workflow uses the decision of the agent: %s', async (complaint, result) => {
  const options = { taskQueue: cadre.client.cadre, workflowId: complaint, args: ['42', complaint] };
  await expect(cadre.client.temporal.workflow.execute('handleReturn', options)).resolves.toBe(result);
});

test('tasks run on the same worker', async () => {
  const input = { item: 'kettle', complaint: 'broken' };
  const plan = { steps: [{ id: 'a', agent: 'assess', instruction: 'assess', input }] };
  const { outputs } = await cadre.run({ goal: 'assess a return', plan });
  expect(outputs).toMatchObject({ a: { decision: 'refund' } });
});
