// Agents block the event loop of their worker for longer than the server waits, on a real server.
import type { Plan } from '../../../src/core/task/plan';
import { agent, step } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const runs = { planner: 0, counter: 0 };
const plan: Plan = { steps: [step('tides', 'counter')] };

let cadre: ServerCadre;
beforeAll(async () => {
  const blocks = (name: keyof typeof runs, result: unknown) => (): unknown => {
    runs[name] += 1;
    for (const end = Date.now() + 4000; Date.now() < end;);
    return result;
  };
  cadre = await startServerCadre([
    agent('planner', blocks('planner', plan)),
    agent('counter', blocks('counter', 'noon'), { policy: { heartbeatTimeout: '1s' } }),
  ]);
});
afterAll(() => cadre.close());

test('agents that block run once, and the task completes', async () => {
  const task = await cadre.client.start({ goal: 'when is high water?' });
  expect(await task.result()).toEqual({ tides: 'noon' });
  expect(runs).toEqual({ planner: 1, counter: 1 });
});
