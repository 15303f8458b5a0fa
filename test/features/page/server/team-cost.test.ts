// The page's cost, on a real server without a worker. A task here is a terminated workflow with a usage memo.
import type { Client } from '@temporalio/client';
import { costQuery, readCost } from '../../../../src/client/budget/cadre-cost';
import { connect } from '../../../../src/client/connection/connection';
import { TASK_WORKFLOW, TENANT_MEMO, USAGE_MEMO, resumeId, taskQueue } from '../../../../src/core/names';
import { TeamCost } from '../../../../src/features/page/server/team-cost';
import { mapConcurrently } from '../../../../src/util/map-concurrently';
import { until } from '../../../support/cli';
import { type DevServer, startDevServer } from '../../../support/dev-server';
import { longTest } from '../../../support/long';

let server: DevServer;
let client: Client;
beforeAll(async () => {
  server = await startDevServer();
  client = await connect({ address: server.address, namespace: server.namespace, configured: true });
});
afterEach(() => jest.restoreAllMocks());
afterAll(async () => {
  await client.connection.close();
  await server.stop();
});

async function start(cadre: string, workflowId: string, calls = 1): Promise<void> {
  const tokens = { tokens: 3 * calls, inputTokens: 2 * calls, cachedTokens: 0, outputTokens: calls };
  const usage = [{ model: 'm', calls, microUsd: 7 * calls, unseen: 0, ...tokens }];
  const memo = { [USAGE_MEMO]: { writer: usage }, [TENANT_MEMO]: `tenant-${calls}` };
  await client.workflow.start(TASK_WORKFLOW, { workflowId, taskQueue: taskQueue(cadre), memo });
}

async function addEnded(cadre: string, id: string, calls = 1): Promise<void> {
  await start(cadre, id, calls);
  await client.workflow.getHandle(id).terminate();
}

async function remove(workflowId: string): Promise<void> {
  const { namespace } = client.options;
  await client.workflowService.deleteWorkflowExecution({ namespace, workflowExecution: { workflowId } });
}

/** Waits until the server lists this many ended runs. */
async function untilEnded(cadre: string, count: number): Promise<void> {
  const query = `${costQuery(cadre)} AND ExecutionStatus != "Running"`;
  await until(async () => (await client.workflow.count(query)).count === count);
}

/** Returns the requests of `work`, and the number of runs in their responses. */
async function requestsOf(work: () => Promise<unknown>) {
  const lists = jest.spyOn(client.workflowService, 'listWorkflowExecutions');
  const counts = jest.spyOn(client.workflowService, 'countWorkflowExecutions');
  const describes = jest.spyOn(client.workflowService, 'describeWorkflowExecution');
  await work();
  const pages = (await Promise.all(lists.mock.results.map(({ value }) => value))) as { executions: [] }[];
  const requests = {
    lists: pages.length,
    runs: pages.flatMap(({ executions }) => executions).length,
    counts: counts.mock.calls.length,
    describes: describes.mock.calls.length,
  };
  jest.restoreAllMocks();
  return requests;
}

const FLAT = { lists: 1, runs: 0, counts: 1, describes: 0 };

test('the figures equal those of `cadre cost` while tasks end, resume and are deleted', async () => {
  const cost = new TeamCost(client, 'changes', { lag: 0, range: 2 });
  const expectCalls = async (ended: number, calls: number): Promise<void> => {
    await untilEnded('changes', ended);
    await until(async () => (await readCost(client, 'changes')).total.calls === calls);
    for (const by of ['model', 'tenant', 'task'] as const)
      expect(await cost.read(by)).toEqual(await readCost(client, 'changes', { by }));
  };
  for (let number = 0; number < 12; number += 1) await addEnded('changes', `task-${number}`);
  await start('changes', 'open', 5);
  await expectCalls(12, 17);
  await client.workflow.getHandle('open').terminate();
  await expectCalls(13, 17);
  await addEnded('changes', resumeId('task-3'), 3);
  await expectCalls(14, 19);
  expect(await requestsOf(() => Promise.all([cost.read('model'), cost.read('tenant')]))).toEqual(FLAT);

  await remove('task-7');
  await untilEnded('changes', 13);
  const { runs } = await requestsOf(() => cost.read('model'));
  expect(runs).toBeLessThan(6);
  await expectCalls(13, 18);

  // The resumed task now counts the call of the deleted one.
  await remove('task-3');
  await expectCalls(12, 18);
});

test('a task counts even if the server lists it long after its end', async () => {
  await addEnded('late', 'late-1');
  await untilEnded('late', 1);
  const cost = new TeamCost(client, 'late', { lag: 0 });
  jest
    .spyOn(client.workflowService, 'listWorkflowExecutions')
    .mockResolvedValueOnce({ executions: [] } as never);
  expect((await cost.read('model')).tasks).toBe(0);
  expect((await cost.read('model')).tasks).toBe(1);
});

test('more runs than the limit are not kept', async () => {
  for (const id of ['many-1', 'many-2']) await addEnded('many', id);
  await untilEnded('many', 2);
  const cost = new TeamCost(client, 'many', { lag: 0, kept: 1 });
  await cost.read('model');
  expect(await requestsOf(() => cost.read('model'))).toMatchObject({ runs: 2, counts: 0 });
});

longTest(
  'a refresh makes the same requests with 200 and with 2,000 tasks',
  async () => {
    const cost = new TeamCost(client, 'sizes', { lag: 0 });
    let added = 0;
    for (const size of [200, 2000]) {
      const ids = Array.from({ length: size - added }, (_, index) => `size-${added + index}`);
      await mapConcurrently(ids, 16, (id) => addEnded('sizes', id));
      await untilEnded('sizes', (added = size));
      expect((await cost.read('model')).tasks).toBe(size);
      expect(await requestsOf(() => cost.read('model'))).toEqual(FLAT);
    }
  },
  600_000,
);
