// Temporal limits calls that list workflows: by default to 10 per second for all clients of a namespace.
import { setTimeout as delay } from 'node:timers/promises';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { CadreStatus } from '../../../src/client/status/cadre-status';
import { agent, step } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

/** The default limit of 1 s would test the speed of the machine. */
const PATIENT = { timeLimit: 30_000 };

let cadre: ServerCadre;

beforeAll(async () => {
  cadre = await startServerCadre([agent('quick', () => 'done')], {
    settings: [{ key: 'frontend.namespaceRPS.visibility', value: 10 }],
  });
});

afterAll(() => cadre.close());

test('three clients that read the status twice per second get complete answers', async () => {
  await cadre.client.startSaga({ name: 'a saga', steps: [{ ...step('a', 'quick'), approval: {} }] });
  await delay(1000);
  const statuses: CadreStatus[] = [];
  const poll = async (): Promise<void> => {
    const { address, namespace } = cadre.server;
    const client = await CadreClient.connect({ address, namespace });
    const { workflowService } = client.temporal;
    const lists = jest.spyOn(workflowService, 'listWorkflowExecutions');
    const counts = jest.spyOn(workflowService, 'countWorkflowExecutions');
    for (let asked = 0; asked < 8; asked += 1) {
      const [status] = await Promise.all([client.status(PATIENT), delay(500)]);
      statuses.push(status);
    }
    await client.close();
    // The SDK retries calls above the limit, so count them: one per status makes six per second.
    expect(lists).toHaveBeenCalled();
    expect(lists.mock.calls.length + counts.mock.calls.length).toBeLessThanOrEqual(8);
  };
  await Promise.all([poll(), poll(), poll()]);
  for (const { open, attention, agents, breakers } of statuses) {
    expect([open.kind, attention.kind, agents.kind, breakers.kind]).toEqual(['read', 'read', 'read', 'read']);
  }
});

test('more tasks than the server lists at once are counted', async () => {
  const { address, namespace } = cadre.server;
  const client = await CadreClient.connect({ address, namespace, cadre: 'busy' });
  const saga = { name: 'a saga', steps: [step('a', 'quick')] };
  for (let started = 0; started < 1010; started += 10) {
    await Promise.all(Array.from({ length: 10 }, () => client.startSaga(saga)));
  }
  const last = await client.startSaga(saga);
  await until(async () => {
    const { open } = await client.status(PATIENT);
    return open.kind === 'read' && open.value.sagas === 1011 && open.value.latest[0]?.id === last.id;
  });
  const { attention, agents, breakers } = await client.status(PATIENT);
  expect([attention.kind, agents.kind, breakers.kind]).toEqual(['read', 'read', 'read']);
  await client.close();
}, 120_000);
