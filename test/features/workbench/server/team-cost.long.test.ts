// The page's cost, on a real server without a worker. A task here is a terminated workflow with a usage memo.
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { costQuery, readCost } from '../../../../src/client/budget/cadre-cost';
import { connect } from '../../../../src/client/connection/connection';
import {
  TASK_WORKFLOW,
  TENANT_MEMO,
  USAGE_MEMO,
  resumeId,
  taskQueue,
} from '../../../../src/core/naming/names';
import type { ShownCost } from '../../../../src/features/workbench/list-api';
import { TeamCost } from '../../../../src/features/workbench/server/team-cost';
import { mapConcurrently } from '../../../../src/util/map-concurrently';
import { until } from '../../../support/cli';
import { type DevServer, startDevServer } from '../../../support/dev-server';
import { rounds } from '../../../support/size';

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

const FLAT = { lists: 2, runs: 0, counts: 1, describes: 0 };

test('the figures equal those of `cadre cost` while tasks end, resume and are deleted', async () => {
  const cost = new TeamCost(client, 'changes', { lag: 0, range: 2 });
  const expectCalls = async (ended: number, calls: number): Promise<void> => {
    await untilEnded('changes', ended);
    await until(async () => (await readCost(client, 'changes')).total.calls === calls);
    for (const by of ['model', 'tenant', 'task'] as const)
      expect(await cost.read(by)).toEqual({
        ...(await readCost(client, 'changes', { by })),
        gaps: { unread: 0 },
      });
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
    .mockResolvedValueOnce({ executions: [] } as never)
    .mockResolvedValueOnce({ executions: [] } as never);
  expect((await cost.read('model')).tasks).toBe(0);
  expect((await cost.read('model')).tasks).toBe(1);
});

/** Refreshes until the cost has stopped loading. Returns each cost with its requests. */
async function load(cost: TeamCost) {
  const refreshes = [];
  for (let isLoading = true; isLoading;) {
    let shown!: ShownCost;
    const requests = await requestsOf(async () => (shown = await cost.read('model')));
    refreshes.push({ ...shown, requests });
    isLoading = shown.gaps.coverage?.isLoading === true;
  }
  return refreshes;
}

describe('with 4 and with 40 tasks', () => {
  beforeAll(async () => {
    for (const size of [4, 40]) {
      for (let number = 0; number < size; number += 1) {
        // A query reads all runs of its last millisecond, so each run gets its own.
        await delay(2);
        await addEnded(`of-${size}`, `of-${size}-${number}`);
      }
      await untilEnded(`of-${size}`, size);
    }
  });

  test('the first refresh makes the same requests, says what it lacks, and later ones add the rest', async () => {
    const small = await load(new TeamCost(client, 'of-4', { lag: 0, step: 3 }));
    const large = await load(new TeamCost(client, 'of-40', { lag: 0, step: 3 }));
    expect(large[0]?.requests).toEqual(small[0]?.requests);
    expect(Math.max(...large.map(({ requests }) => requests.runs))).toBe(4);
    expect(large.map(({ tasks }) => tasks)).toEqual([
      ...Array.from({ length: 13 }, (_, at) => 3 * at + 3),
      40,
    ]);
    expect(large.filter(({ gaps }) => gaps.coverage === undefined)).toHaveLength(1);
    const from = large[0]?.gaps.coverage?.from ?? 0;
    expect(large[0]?.total).toEqual((await readCost(client, 'of-40', { since: from })).total);
  });

  test('above its limit, the cost keeps the latest tasks, says so, and lists none of them again', async () => {
    for (const cadre of ['of-4', 'of-40']) {
      const cost = new TeamCost(client, cadre, { lag: 0, step: 2, kept: 3 });
      expect((await load(cost)).at(-1)).toMatchObject({ tasks: 3, gaps: { coverage: { isLoading: false } } });
      expect(await requestsOf(() => cost.read('model'))).toEqual(FLAT);
      expect((await cost.readDays()).days[0]).toMatchObject({ partial: true });
    }
  });

  test('after many deletions, a refresh checks a part and says that it is behind', async () => {
    const cost = new TeamCost(client, 'of-40', { lag: 0, step: 4, range: 4 });
    await load(cost);
    for (const number of [2, 15, 25, 38]) await remove(`of-40-${number}`);
    await untilEnded('of-40', 36);
    const refreshes = await load(cost);
    expect(refreshes.map(({ tasks }) => tasks)).toEqual([39, 38, 37, 36]);
    expect(refreshes[0]?.gaps.coverage).toEqual({ from: 0, isLoading: true });
  });
});

test('more running or newly ended tasks than a refresh lists are reported as missing', async () => {
  const cost = new TeamCost(client, 'burst', { lag: 0, step: 2 });
  await addEnded('burst', 'burst-old');
  await untilEnded('burst', 1);
  await load(cost);
  const ids = Array.from({ length: 5 }, (_, number) => `burst-${number}`);
  for (const id of ids) await start('burst', id);
  await until(async () => (await readCost(client, 'burst')).tasks === 6);
  expect(await cost.read('model')).toMatchObject({ tasks: 3, gaps: { unread: 3 } });
  for (const id of ids) {
    await delay(2);
    await client.workflow.getHandle(id).terminate();
  }
  await untilEnded('burst', 6);
  expect((await load(cost)).map(({ tasks }) => tasks)).toEqual([2, 4, 6]);
});

test('a refresh makes the same requests with ten times as many tasks', async () => {
  const cost = new TeamCost(client, 'sizes', { lag: 0 });
  let added = 0;
  for (const size of [rounds(20, 200), rounds(200, 2000)]) {
    const ids = Array.from({ length: size - added }, (_, index) => `size-${added + index}`);
    await mapConcurrently(ids, 16, (id) => addEnded('sizes', id));
    await untilEnded('sizes', (added = size));
    expect((await cost.read('model')).tasks).toBe(size);
    expect(await requestsOf(() => cost.read('model'))).toEqual(FLAT);
  }
}, 600_000);
