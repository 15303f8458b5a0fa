// `client.workers` against a real server. The workers are plain ones, so they know nothing of probes, like those of 0.3.0.
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { Context } from '@temporalio/activity';
import { temporal } from '@temporalio/proto';
import { NativeConnection, Worker } from '@temporalio/worker';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { describeQueue } from '../../../src/client/deployment/queue';
import { readRouting } from '../../../src/client/deployment/versions';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';

const { CommandType, VersioningBehavior, WorkerVersioningMode } = temporal.api.enums.v1;
const namespace = 'default';
const servers: DevServer[] = [];
const stops: (() => Promise<unknown>)[] = [];

beforeAll(() => installRuntime('ERROR'));

afterEach(async () => {
  for (const stop of stops.splice(0).toReversed()) await stop();
  await Promise.all(servers.splice(0).map((server) => server.stop()));
});

async function connect(settings: { key: string; value: string }[] = []) {
  const server = await startDevServer({ settings });
  servers.push(server);
  const client = await CadreClient.connect({ address: server.address, namespace, cadre: 'shop' });
  const connection = await NativeConnection.connect({ address: server.address });
  stops.push(
    () => client.close(),
    () => connection.close(),
  );
  const { workflowService } = client.temporal;

  /** Completes the workflow tasks of a queue. A workflow of the type `busy` schedules an activity that never ends. */
  async function serveWorkflows(queue: string, buildId: string, signal: AbortSignal): Promise<void> {
    const workerVersioningMode = WorkerVersioningMode.WORKER_VERSIONING_MODE_VERSIONED;
    const deploymentOptions = { deploymentName: 'shop', buildId, workerVersioningMode };
    const worker = { namespace, identity: `workflows of ${buildId}`, deploymentOptions };
    const work = temporal.api.command.v1.Command.fromObject({
      commandType: CommandType.COMMAND_TYPE_SCHEDULE_ACTIVITY_TASK,
      scheduleActivityTaskCommandAttributes: {
        activityId: 'work',
        activityType: { name: 'work' },
        taskQueue: { name: 'shop' },
        startToCloseTimeout: { seconds: 600 },
      },
    });
    const serve = async (): Promise<void> => {
      const { taskToken, workflowType } = await client.temporal.withDeadline(Date.now() + 70_000, () =>
        workflowService.pollWorkflowTaskQueue({ ...worker, taskQueue: { name: queue } }),
      );
      await workflowService.respondWorkflowTaskCompleted({
        ...worker,
        taskToken,
        versioningBehavior: VersioningBehavior.VERSIONING_BEHAVIOR_PINNED,
        commands: workflowType?.name === 'busy' ? [work] : [],
      });
    };
    while (!signal.aborted) await client.temporal.withAbortSignal(signal, serve).catch(() => undefined);
  }

  /** Starts a workflow worker, and an activity worker with one slot. Each has its own identity and can be stopped. */
  async function startVersion(buildId: string) {
    const [workflows, activities] = [new AbortController(), new AbortController()];
    const serving = ['shop', 'shop.breakers'].map((queue) =>
      serveWorkflows(queue, buildId, workflows.signal),
    );
    setMaxListeners(0, workflows.signal);
    let isBusy = false;
    const work = async (): Promise<void> => {
      for (isBusy = true; !activities.signal.aborted; await delay(100)) Context.current().heartbeat();
    };
    const worker = await Worker.create({
      connection,
      taskQueue: 'shop',
      identity: `activities of ${buildId}`,
      activities: { work },
      maxConcurrentActivityTaskExecutions: 1,
      maxHeartbeatThrottleInterval: 200,
      workerDeploymentOptions: {
        version: { deploymentName: 'shop', buildId },
        useWorkerVersioning: true,
        defaultVersioningBehavior: 'PINNED',
      },
    });
    const running = worker.runUntil(until(() => activities.signal.aborted, Infinity));
    const stopWorkflows = () => (workflows.abort(), Promise.all(serving));
    const stopActivities = () => (activities.abort(), running);
    stops.push(stopWorkflows, stopActivities);
    return { stopWorkflows, stopActivities, isBusy: () => isBusy };
  }

  const deploy = (buildId: string, timeout = 120_000) =>
    client.workers.deploy({ deployment: 'shop', buildId, timeout, elected: true });
  const check = () => client.workers.check({ deployment: 'shop' });
  return { client, startVersion, deploy, check };
}

test('a rollback needs workers that answer, and a version cannot stop before Temporal calls it drained', async () => {
  const { client, startVersion, deploy, check } = await connect();
  await expect(check()).rejects.toMatchObject({ type: 'InputInvalid' });
  const [first] = await Promise.all([startVersion('v1'), startVersion('v2')]);
  await deploy('v1');
  expect(await deploy('v2')).toMatchObject({ changed: true, previous: 'v1' });
  expect(await check()).toMatchObject({
    buildId: 'v2',
    canStop: [],
    mustStay: [{ buildId: 'v1', status: 'draining' }],
  });

  await Promise.all([first.stopWorkflows(), first.stopActivities()]);
  // The server still lists the stopped worker.
  const { pollers } = await describeQueue(client.temporal, 'shop', 'workflow');
  expect(pollers.map(({ version }) => version)).toContain('v1');
  await expect(deploy('v1', 3000)).rejects.toMatchObject({
    type: 'DeploymentFailed',
    fix: expect.stringContaining('cadre worker --deployment shop --build-id v1'),
    message: expect.stringContaining(
      'shop (workflow queue), shop.breakers (workflow queue), shop (activity queue)',
    ),
  });
  expect((await readRouting(client.temporal, 'shop')).current).toBe('v2');
}, 300_000);

test('a worker without a free slot counts while its activity sends heartbeats', async () => {
  const { client, startVersion, deploy } = await connect();
  const [first] = await Promise.all([startVersion('v1'), startVersion('v2')]);
  await deploy('v1');
  await client.temporal.workflow.start('busy', { taskQueue: 'shop', workflowId: 'busy' });
  await until(first.isBusy);
  await deploy('v2');
  expect(await deploy('v1')).toMatchObject({ changed: true, previous: 'v2' });

  await deploy('v2');
  await first.stopActivities();
  await expect(deploy('v1', 10_000)).rejects.toMatchObject({
    message: expect.stringContaining('got no answer on shop (activity queue)'),
  });
}, 300_000);

test('a drained version can stop, unless it still has a workflow', async () => {
  const { client, startVersion, deploy, check } = await connect([
    { key: 'matching.wv.VersionDrainageStatusVisibilityGracePeriod', value: '1s' },
    { key: 'matching.wv.VersionDrainageStatusRefreshInterval', value: '1s' },
  ]);
  await Promise.all([startVersion('v1'), startVersion('v2')]);
  await deploy('v1');
  await deploy('v2');
  await until(async () => (await check()).canStop.length > 0);
  expect(await check()).toMatchObject({ canStop: [{ buildId: 'v1' }], mustStay: [] });

  const versioningOverride = { pinnedTo: { deploymentName: 'shop', buildId: 'v1' } };
  await client.temporal.workflow.start('waits', {
    taskQueue: 'shop',
    workflowId: 'late',
    versioningOverride,
  });
  await until(async () => (await check()).mustStay[0]?.reason === 'running');
  expect(await check()).toMatchObject({ canStop: [] });
}, 300_000);
