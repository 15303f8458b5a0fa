// Throttles on the test server, which skips waiting times.
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { throttleId } from '../../../src/core/naming/names';
import { TestCadre } from '../../../src/testing/test-cadre';

/** Times of the calls, by the server's clock. */
const calls: number[] = [];
const crm = defineAgent({
  name: 'crm',
  description: 'Calls the CRM',
  input: z.unknown(),
  output: z.string(),
  throttle: { perSecond: 0.05 },
  async act() {
    calls.push(await team.environment.currentTimeMs());
    return 'yes';
  },
});

let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create({ agents: [crm] });
});
afterAll(() => team.close());
beforeEach(() => void calls.splice(0));

test('the voters of a vote take turns', async () => {
  const vote = { agents: ['crm', 'crm'], timeLimit: 600_000 };
  const { outputs } = await team.run({
    goal: 'Vote',
    plan: { steps: [{ id: 'a', instruction: 'Vote', vote }] },
  });
  expect(outputs).toMatchObject({ a: { choice: 'yes', by: 'quorum' } });
  const [first = 0, second = 0] = calls;
  expect(second - first).toBeGreaterThan(19_000);
});

test('an idle throttle ends, and the next step starts it again', async () => {
  const run = () =>
    team.run({ goal: 'Read', plan: { steps: [{ id: 'a', instruction: 'Read', agent: 'crm' }] } });
  const throttle = team.environment.client.workflow.getHandle(throttleId(team.client.cadre, 'crm'));
  await run();
  await throttle.result();
  await run();
  expect(calls).toHaveLength(2);
});
