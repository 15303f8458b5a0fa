// Rolling deployment with workers of two versions whose agents and tasks are not compatible.
import { temporal } from '@temporalio/proto';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask, step } from '../../../src/index';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { readVersions } from '../../../src/client/deployment/versions';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { installRuntime } from '../../../src/workers/runtime';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { selectedIds } from '../../support/selected';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = new TemporaryFolder();
const DEPLOYMENT = 'shop';
let server: DevServer;
let client: CadreClient;

beforeAll(async () => {
  installRuntime('ERROR');
  server = await startDevServer();
  const { address, namespace } = server;
  client = await CadreClient.connect({ address, namespace, artifacts: new FileArtifactStore(folder.path) });
});

afterAll(async () => {
  await client.close();
  await server.stop();
  folder.remove();
});

/** Starts a worker. Each version has its own agent, and its task calls this agent twice. */
async function startWorker(buildId: string): Promise<() => Promise<void>> {
  const connection = await NativeConnection.connect({ address: server.address });
  const own = agent(`clerk-${buildId}`, (input, { decide }) => {
    decide({ type: 'noted', rationale: `took ${String(input)}` });
    return `${String(input)} by ${buildId}`;
  });
  const order = defineTask({
    name: 'order',
    description: 'orders something',
    input: z.object({ item: z.string() }),
    plan: ({ item }) => {
      const first = step(own, item, { approval: {} });
      return step(own, first.output);
    },
  });
  const worker = await CadreWorker.create({
    connection,
    agents: [
      own,
      agent('desk', async (text, { ask }) => {
        if (text === 'wait') await ask({ name: 'go', question: 'Continue?' });
        return buildId;
      }),
    ],
    tasks: [order],
    artifacts: client.artifacts,
    ledger: new MemoryLedger(),
    deployment: { name: DEPLOYMENT, buildId },
  });
  const running = worker.run();
  return async () => {
    worker.shutdown();
    await running;
    await connection.close();
  };
}

/** Makes a version current as soon as Temporal knows its workers. */
async function makeCurrent(buildId: string): Promise<void> {
  const { namespace } = client.temporal.options;
  await until(() =>
    client.temporal.workflowService
      .setWorkerDeploymentCurrentVersion({ namespace, deploymentName: DEPLOYMENT, buildId })
      .then(
        () => true,
        () => false,
      ),
  );
  // The queue gets the new version a moment later.
  await until(async () => {
    const { versioningInfo } = await client.temporal.workflowService.describeTaskQueue({
      namespace,
      taskQueue: { name: 'cadre' },
      taskQueueType: temporal.api.enums.v1.TaskQueueType.TASK_QUEUE_TYPE_WORKFLOW,
    });
    return versioningInfo?.currentDeploymentVersion?.buildId === buildId;
  });
}

async function started(id: string): Promise<TaskHandle> {
  const task = await client.start('order', { item: 'a chair' }, { id });
  await until(async () => (await task.describe()).state.phase.kind === 'awaitingApproval');
  return task as TaskHandle;
}

async function ended(task: TaskHandle): Promise<unknown> {
  const [asked = ''] = Object.entries((await task.describe()).state.steps)
    .filter(([, { kind }]) => kind === 'awaitingApproval')
    .map(([id]) => id);
  await task.answer(asked, 'yes', await task.question(asked));
  return task.result();
}

test('tasks complete on their version, new ones start on the current one, and a rollback works', async () => {
  const stopFirst = await startWorker('one');
  await until(async () => (await readVersions(client.temporal, 'cadre'))[0]?.current === false);
  await makeCurrent('one');
  const old = await started('old');
  const plan = { steps: [{ id: 'desk', agent: 'desk', instruction: '', input: 'wait' }] };
  const moved = await client.start({ goal: 'Moves', plan }, { id: 'moved', upgrade: true });
  await until(async () => (await moved.describe()).state.phase.kind === 'awaitingAnswer');
  const stopSecond = await startWorker('two');
  await makeCurrent('two');
  const young = await started('young');
  await moved.answer('desk', 'yes', { hash: (await moved.question('desk')).hash });
  await moved.result();
  expect(await ended(old)).toBe('a chair by one by one');
  await makeCurrent('one');
  const back = await started('back');
  // Lists are about a second old.
  await until(async () =>
    (await readVersions(client.temporal, 'cadre')).some(({ tasks }) => tasks[0] === 'young'),
  );
  const versions = await readVersions(client.temporal, 'cadre');
  expect(versions).toContainEqual({
    deployment: DEPLOYMENT,
    buildId: 'two',
    current: false,
    polled: true,
    functions: false,
    tasks: ['young'],
  });
  expect(versions.filter(({ current }) => current).map(({ buildId }) => buildId)).toEqual(['one']);
  expect(await ended(young)).toBe('a chair by two by two');
  expect(await ended(back)).toBe('a chair by one by one');
  await until(async () => (await selectedIds(client, {})).includes('back'));
  const on = (buildId: string, deployment = DEPLOYMENT) => selectedIds(client, { deployment, buildId });
  expect(await on('one')).toEqual(['back', 'moved', 'old']);
  expect(await on('two')).toEqual(['moved', 'young']);
  expect(await on('two', 'other')).toEqual([]);
  // The knowledge of an agent is kept when its version is removed.
  const replica = client.temporal.workflow.getHandle('cadre.agent.clerk-one');
  await until(async () => (await replica.describe().catch(() => undefined)) !== undefined);
  const { raw } = await replica.describe();
  expect(raw.workflowExecutionInfo?.versioningInfo?.behavior).toBe(
    temporal.api.enums.v1.VersioningBehavior.VERSIONING_BEHAVIOR_AUTO_UPGRADE,
  );
  await stopSecond();
  await stopFirst();
});

test('a turn completes on its version, and the next turn of its thread starts on the current one', async () => {
  const stops = [await startWorker('three')];
  await makeCurrent('three');
  const thread = client.thread('moving', { agent: 'desk' });
  const [first, second] = [await thread.send('wait'), await thread.send('next')];
  await until(async () => (await first.describe()).state.phase.kind === 'awaitingAnswer');
  stops.push(await startWorker('four'));
  await makeCurrent('four');
  await first.answer('answer', 'yes', { hash: (await first.question('answer')).hash });
  expect([await first.result(), await second.result()]).toEqual(['three', 'four']);
  await Promise.all(stops.map((stop) => stop()));
}, 120_000);
