// Tests Temporal's worker controller with an emulator of AWS Lambda. Needs Temporal server 1.31 or newer.
import { join } from 'node:path';
import { Client, Connection } from '@temporalio/client';
import { defaultPayloadConverter } from '@temporalio/common';
import { DefaultLogger } from '@temporalio/worker';
import { bundleWorkflowCode } from '../../../src/util/sdk-internals/sdk-bundler';
import { LambdaEmulator } from '../../../src/testing';
import { pickPort } from '../../../src/workers/local-server';
import { controllerTest } from '../../support/controller';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { DEPLOYMENT, TASK_QUEUE } from '../../support/hello-function';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const stops: (() => Promise<unknown>)[] = [];

afterEach(async () => {
  for (const stop of stops.splice(0).toReversed()) await stop();
});

async function startEmulator(serverPort: number): Promise<LambdaEmulator> {
  const workflowsPath = join(__dirname, '..', '..', 'support', 'hello-workflow.js');
  const { code } = await bundleWorkflowCode({ workflowsPath, logger: new DefaultLogger('ERROR') });
  const environment = {
    TEMPORAL_ADDRESS: `127.0.0.1:${serverPort}`,
    WORKFLOW_BUNDLE: folder.write('bundle.js', code),
  };
  const handler = join(__dirname, '..', '..', 'support', 'hello-function.js');
  const emulator = await LambdaEmulator.start({ functions: { hello: { handler, environment } } });
  stops.push(() => emulator.stop());
  return emulator;
}

async function connect({ address, stop }: DevServer): Promise<Connection> {
  stops.push(stop);
  const connection = await Connection.connect({ address });
  stops.push(() => connection.close());
  return connection;
}

/**
 * Creates a version of the worker deployment whose workers are invocations of `arn`, and makes it current.
 */
async function deploy({ workflowService }: Connection, arn: string): Promise<void> {
  const namespace = 'default';
  const { deploymentName, buildId } = DEPLOYMENT;
  await workflowService.createWorkerDeployment({ namespace, deploymentName, requestId: 'deployment' });
  const provider = { type: 'aws-lambda', details: defaultPayloadConverter.toPayload({ arn }) };
  await workflowService.createWorkerDeploymentVersion({
    namespace,
    deploymentVersion: DEPLOYMENT,
    requestId: 'version',
    computeConfig: { scalingGroups: { all: { provider, scaler: { type: 'no-sync' } } } },
  });
  await workflowService.setWorkerDeploymentCurrentVersion({
    namespace,
    deploymentName,
    buildId,
    allowNoPollers: true,
    ignoreMissingTaskQueues: true,
  });
}

controllerTest('a workflow that starts while no worker runs is completed by an invocation', async () => {
  const port = await pickPort([]);
  const emulator = await startEmulator(port);
  const server = await startDevServer({ port, controller: { awsEndpoint: emulator.url } });
  const connection = await connect(server);
  await deploy(connection, emulator.arn('hello'));
  // The first invocation only registers the version's task queues with the server.
  await emulator.settled();
  expect(emulator.invocations).toMatchObject([{ start: 'cold', outcome: 'succeeded' }]);

  const { workflow } = new Client({ connection });
  const result = await workflow.execute('hello', {
    taskQueue: TASK_QUEUE,
    workflowId: 'hello',
    args: ['you'],
  });
  expect(result).toBe('hello you');
  await emulator.settled();
  expect(emulator.invocations.slice(1)).toMatchObject([{ start: 'warm', outcome: 'succeeded' }]);
});
