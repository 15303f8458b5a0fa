// Tests when a repair may run a worker, against a real server. The tests answer workflow tasks in place of workers.
import { hostname } from 'node:os';
import { Client, Connection } from '@temporalio/client';
import { defaultPayloadConverter } from '@temporalio/common';
import { temporal as proto } from '@temporalio/proto';
import type { Repair } from '../../../src/cli-kit/repair/repair';
import { RepairCheck } from '../../../src/cli-kit/repair/repair-check';
import type { Session } from '../../../src/cli-kit/session';
import { QUEUE_TYPES } from '../../../src/client/deployment/queue';
import { msToTs } from '../../../src/core/time/sdk-time';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';

type Command = proto.api.command.v1.ICommand;

const { CommandType } = proto.api.enums.v1;
const HERE = `1@${hostname()}/build/team`;
const COMPLETE: Command = {
  commandType: CommandType.COMMAND_TYPE_COMPLETE_WORKFLOW_EXECUTION,
  completeWorkflowExecutionCommandAttributes: {},
};
const ASK: Command = {
  commandType: CommandType.COMMAND_TYPE_MODIFY_WORKFLOW_PROPERTIES,
  modifyWorkflowPropertiesCommandAttributes: {
    upsertedMemo: { fields: { needsAttention: defaultPayloadConverter.toPayload('pay') } },
  },
};
const timer = (ms: number): Command => ({
  commandType: CommandType.COMMAND_TYPE_START_TIMER,
  startTimerCommandAttributes: { timerId: 'timer', startToFireTimeout: msToTs(ms) },
});

let server: DevServer;
let connection: Connection;
/** The client of the team's app. */
let app: Client;

beforeAll(async () => {
  server = await startDevServer();
  connection = await Connection.connect({ address: server.address });
  app = new Client({ connection, identity: 'app' });
});

afterAll(async () => {
  await connection.close();
  await server.stop();
});

/** The server refuses a poll without a deadline. */
function withDeadline<Result>(poll: () => Promise<Result>): Promise<Result> {
  return connection.withDeadline(Date.now() + 60_000, poll);
}

/** Starts a workflow, and waits until it is listed. With `commands`, `identity` answers its first task. */
async function start(team: string, id: string, commands?: Command[], identity = HERE, type = 'task') {
  await app.workflow.start(type, { workflowId: id, taskQueue: team, workflowTaskTimeout: '2m' });
  if (commands !== undefined) {
    const request = { namespace: 'default', identity };
    const { workflowService } = connection;
    const { taskToken } = await withDeadline(() =>
      workflowService.pollWorkflowTaskQueue({
        ...request,
        taskQueue: { name: team },
      }),
    );
    await workflowService.respondWorkflowTaskCompleted({ ...request, taskToken, commands });
  }
  const status = commands?.includes(COMPLETE) ? 'Completed' : 'Running';
  const query = `WorkflowId = "${id}" AND ExecutionStatus = "${status}"`;
  await until(async () => (await app.workflow.count(query)).count > 0);
}

/** `replaced`: answers that replace those of the server. */
async function check(team: string, repair: Repair = {}, replaced: object = {}, config: object = {}) {
  const temporal = new Client({ connection });
  const workflowService: unknown = Object.assign(Object.create(connection.workflowService), replaced);
  const session = {
    client: { temporal: Object.create(temporal, { workflowService: { value: workflowService } }) as Client },
    config: { cadre: team, file: 'cadre.config.ts', agents: [{ pool: 'gpu' }], ...config },
  };
  const obstacles = await new RepairCheck(session as unknown as Session, repair).beforeStart();
  return obstacles.map(({ type, message }) => `${type}: ${message.replace(/.*: /, '')}`);
}

test.concurrent('the repaired work, shared state and tasks that wait for a person allow a worker', async () => {
  await start('own', 'own-asks', [ASK, timer(24 * 3_600_000)]);
  await Promise.all([
    ...['own-a.resume', 'own-a.row-1.resume', 'own-b', 'own-b.row-2'].map((id) => start('own', id)),
    start('own', 'own.election', undefined, HERE, 'election'),
  ]);
  expect(await check('own', { ended: ['own-a'], ids: ['own-b'] })).toEqual([]);
});

test.concurrent('a fork, a batch around the row, and a task that has not ended are unrelated', async () => {
  const ids = ['kin-a', 'kin-a.fork-1', 'kin-b'];
  for (const id of ids) await start('kin', id);
  expect(await check('kin', { ended: ['kin-a'], ids: ['kin-b.row-1'] })).toEqual([
    `unrelatedWork: ${ids.join(', ')}`,
  ]);
});

test.concurrent('work outside the backlog counts: a timer, a question that expires, and a wait for a lock', async () => {
  await start('soon', 'sleeps', [timer(300_000)]);
  await start('soon', 'expires', [ASK, timer(300_000)]);
  await start('soon', 'locked', []);
  expect(await check('soon')).toEqual(['unrelatedWork: sleeps, expires, locked']);
});

test.concurrent('a schedule of the team counts if it is due soon', async () => {
  for (const taskQueue of ['timed', 'elsewhere'])
    await app.schedule.create({
      scheduleId: taskQueue,
      spec: { intervals: [{ every: '1d', offset: (Date.now() + 300_000) % 86_400_000 }] },
      action: { type: 'startWorkflow', workflowType: 'task', taskQueue },
    });
  await until(async () => {
    const { schedules } = await connection.workflowService.listSchedules({ namespace: 'default' });
    return schedules.filter(({ info }) => info?.futureActionTimes?.length).length === 2;
  });
  expect(await check('timed')).toEqual(['schedule: timed']);
});

test.concurrent('another machine counts if it polls only a pool', async () => {
  const request = { namespace: 'default', taskQueue: { name: 'pooled.pool.gpu' } };
  const poll = () =>
    connection.workflowService.pollActivityTaskQueue({ ...request, identity: '7@gpu-1/build' });
  const over = new AbortController();
  const polling = connection.withAbortSignal(over.signal, () => withDeadline(poll)).catch(() => undefined);
  await until(async () => {
    const { pollers } = await connection.workflowService.describeTaskQueue({
      ...request,
      taskQueueType: QUEUE_TYPES.activity,
    });
    return pollers.length > 0;
  });
  over.abort();
  await polling;
  expect(await check('pooled')).toEqual(['otherMachine: gpu-1']);
});

test.concurrent('another machine counts after Temporal has forgotten its polls', async () => {
  await start('past', 'past-a', [COMPLETE], '7@prod-1/build/team');
  const describeTaskQueue = () => Promise.resolve({ pollers: [] });
  expect(await check('past', {}, { describeTaskQueue })).toEqual(['otherMachine: prod-1']);
});

test.concurrent('a backlog that the list does not show yet counts', async () => {
  const describeTaskQueue = () => Promise.resolve({ pollers: [], stats: { approximateBacklogCount: 2 } });
  expect(await check('lag', {}, { describeTaskQueue })).toEqual([
    expect.stringContaining('does not list yet'),
  ]);
});

test.concurrent('a current version prevents a worker', async () => {
  const versioningInfo = { currentDeploymentVersion: { deploymentName: 'shop', buildId: 'v2' } };
  const describeTaskQueue = () => Promise.resolve({ pollers: [], versioningInfo });
  expect(await check('pinned', {}, { describeTaskQueue })).toEqual([
    'versions: --deployment shop --build-id v2',
  ]);
});

test.concurrent('a task of another team, or a missing configuration, prevents a worker', async () => {
  await start('theirs', 'theirs-a');
  expect(await check('ours', { ids: ['theirs-a'] })).toEqual([expect.stringMatching(/^otherTeam.*"theirs"/)]);
  expect(await check('ours', {}, {}, { file: undefined })).toEqual([
    expect.stringMatching(/^noConfiguration/),
  ]);
});

test.concurrent.each(['describeTaskQueue', 'listWorkflowExecutions', 'listSchedules'])(
  'a failure of %s prevents a worker',
  async (call) => {
    const replaced = { [call]: () => Promise.reject(new Error('denied')) };
    expect(await check('failing', {}, replaced)).toEqual(['checkFailed: denied']);
  },
);
