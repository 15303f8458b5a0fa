// Each version with a function has a worker controller, and a namespace allows only so many.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Client, Connection } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { type DeployedFunction, deployFunction } from '../../../src/features/lambda/client/functions';
import { removeUnusedVersions } from '../../../src/features/lambda/client/remove-versions';
import { readRouting, versionSummaries } from '../../../src/client/deployment/versions';
import { step } from '../../support/agents';
import { until } from '../../support/cli';
import { controllerTest } from '../../support/controller';
import { startDevServer } from '../../support/dev-server';
import { FunctionCadre } from '../../support/function-cadre';

const { WORKER_DEPLOYMENT_VERSION_STATUS_DRAINED: DRAINED } =
  temporal.api.enums.v1.WorkerDeploymentVersionStatus;
const SETTINGS = [
  { key: 'workercontroller.maxInstances', value: 3 },
  { key: 'matching.wv.VersionDrainageStatusVisibilityGracePeriod', value: '1s' },
  { key: 'matching.wv.VersionDrainageStatusRefreshInterval', value: '1s' },
  { key: 'matching.PollerHistoryTTL', value: '1s' },
  // As before Temporal 1.31, a drained version stays drained if a workflow is pinned to it.
  { key: 'history.enableVersionReactivationSignals', value: false },
];
const stops: (() => unknown)[] = [];
let cadre: FunctionCadre;

async function start(): Promise<void> {
  cadre = await FunctionCadre.start({
    source: `const agents = [agent('clerk', () => process.env.AWS_LAMBDA_FUNCTION_VERSION)];`,
    options: '{ idle: 500 }',
    settings: SETTINGS,
  });
  stops.push(() => cadre.close());
}

afterEach(async () => {
  for (const stop of stops.splice(0).toReversed()) await stop();
});

async function deploy(version: number): Promise<DeployedFunction> {
  await cadre.emulator.deploy(`cadre:${version}`, cadre.lambda);
  return deployFunction(cadre.client.temporal, 'cadre', { arn: cadre.emulator.arn(`cadre:${version}`) });
}

async function versions(status?: number): Promise<unknown[]> {
  const summaries = await versionSummaries(cadre.client.temporal, 'cadre');
  return summaries
    .filter((summary) => status === undefined || summary.status === status)
    .map(({ deploymentVersion }) => deploymentVersion?.buildId);
}

/** Waits until the server would delete `version`: it is drained, and its pollers are forgotten. */
async function deletable(version: string): Promise<void> {
  await until(async () => (await versions(DRAINED)).includes(version));
  await cadre.emulator.settled();
  const {
    workflowService,
    options: { namespace },
  } = cadre.client.temporal;
  const deploymentVersion = { deploymentName: 'cadre', buildId: version };
  const { versionTaskQueues } = await workflowService.describeWorkerDeploymentVersion({
    namespace,
    deploymentVersion,
  });
  for (const { name, type } of versionTaskQueues) {
    await until(async () => {
      const request = { namespace, taskQueue: { name: name ?? '' }, taskQueueType: type ?? null };
      const { pollers } = await workflowService.describeTaskQueue(request);
      return pollers.every(({ deploymentOptions }) => deploymentOptions?.buildId !== version);
    });
  }
}

controllerTest(
  'a deployment makes room by deleting unused versions, and names the limit if there are none',
  async () => {
    await start();
    const waiting = async (id: string): Promise<void> => {
      const task = await cadre.client.start(
        { goal: 'wait', plan: { steps: [{ ...step('a', 'clerk'), approval: {} }] } },
        { id },
      );
      await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
    };
    await waiting('first');
    await deploy(2);
    await deploy(3);
    await waiting('third');
    await deletable('2');
    expect(await deploy(4)).toMatchObject({ buildId: '4', removed: ['2'] });
    expect(await versions()).toEqual(['4', '3', '1']);

    await expect(deploy(5)).rejects.toMatchObject({
      type: 'VersionLimitReached',
      message: expect.stringContaining('has 3 versions with a function'),
      fix: expect.stringContaining('delete-version'),
    });
    expect(await versions()).toEqual(['4', '3', '1']);
  },
  240_000,
);

controllerTest(
  'a drained version stays for a rollback to it, and while a workflow is pinned to it',
  async () => {
    await start();
    const { temporal: client } = cadre.client;
    await deploy(2);
    await deletable('1');
    expect(await removeUnusedVersions(client, 'cadre', '1')).toEqual({ removed: [] });

    const task = await cadre.client.start({
      goal: 'wait',
      plan: { steps: [{ ...step('a', 'clerk'), approval: {} }] },
    });
    await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
    await cadre.emulator.settled();
    const { PinnedOverrideBehavior } = temporal.api.workflow.v1.VersioningOverride;
    await client.workflowService.updateWorkflowExecutionOptions({
      namespace: client.options.namespace,
      workflowExecution: { workflowId: task.id },
      workflowExecutionOptions: {
        versioningOverride: {
          pinned: {
            behavior: PinnedOverrideBehavior.PINNED_OVERRIDE_BEHAVIOR_PINNED,
            version: { deploymentName: 'cadre', buildId: '1' },
          },
        },
      },
      updateMask: { paths: ['versioning_override'] },
    });
    const query =
      'TemporalWorkerDeploymentVersion = "cadre:1" AND ExecutionStatus = "Running" AND TemporalWorkflowVersioningBehavior = "Pinned"';
    await until(async () => (await client.workflow.count(query)).count === 1);
    await deletable('1');
    expect(await removeUnusedVersions(client, 'cadre', '3')).toEqual({ removed: [] });

    await client.workflow.getHandle(task.id).terminate();
    await until(async () => (await client.workflow.count(query)).count === 0);
    expect(await removeUnusedVersions(client, 'cadre', '3')).toEqual({ removed: ['1'] });
  },
  240_000,
);

controllerTest(
  'an earlier version becomes current again only if its function still starts',
  async () => {
    await start();
    const { temporal: client } = cadre.client;
    await deploy(2);
    const arn = cadre.emulator.arn('cadre:1');
    await cadre.emulator.settled();
    const environment = { ...cadre.lambda.environment, CADRE_ARTIFACTS: 's3://' };
    await cadre.emulator.deploy('cadre:1', { ...cadre.lambda, environment });
    await expect(deployFunction(client, 'cadre', { arn, timeout: 5000 })).rejects.toMatchObject({
      type: 'DeploymentFailed',
    });
    expect((await readRouting(client, 'cadre')).current).toBe('2');
    await deploy(1);
    expect((await readRouting(client, 'cadre')).current).toBe('1');
  },
  240_000,
);

controllerTest(
  'an invocation that AWS refuses is not reported as the limit',
  async () => {
    // The role may read the function, but not invoke it.
    const aws = createServer(({ method }, response) => {
      if (method === 'GET') response.writeHead(200).end('{"Configuration":{}}');
      else
        response.writeHead(403, { 'x-amzn-errortype': 'AccessDeniedException' }).end('{"message":"Denied"}');
    });
    await once(aws.listen(0, '127.0.0.1'), 'listening');
    stops.push(() => aws.close());
    const awsEndpoint = `http://127.0.0.1:${(aws.address() as AddressInfo).port}`;
    const server = await startDevServer({ controller: { awsEndpoint } });
    stops.push(server.stop);
    const connection = await Connection.connect({ address: server.address });
    stops.push(() => connection.close());
    for (const version of [1, 2]) {
      const arn = `arn:aws:lambda:us-east-1:123456789012:function:shop:${version}`;
      await expect(
        deployFunction(new Client({ connection }), 'shop', { arn, timeout: 1000 }),
      ).rejects.toMatchObject({
        type: 'DeploymentFailed',
      });
    }
  },
  240_000,
);
