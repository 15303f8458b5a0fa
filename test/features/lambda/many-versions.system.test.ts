// All clients of a namespace share a rate limit for lists, so checks of versions must not list per version.
import { temporal } from '@temporalio/proto';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { currentVersion } from '../../../src/client/deployment/queue';
import { readVersions, versionSummaries } from '../../../src/client/deployment/versions';
import { Output } from '../../../src/cli-kit/output';
import type { Session } from '../../../src/cli-kit/session';
import { withWorker } from '../../../src/cli-kit/with-worker';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';

const { VersioningBehavior, WorkerVersioningMode } = temporal.api.enums.v1;
const namespace = 'default';
let server: DevServer;
let client: CadreClient;

beforeAll(async () => {
  server = await startDevServer();
  client = await CadreClient.connect({ address: server.address, namespace });
});
afterEach(() => jest.restoreAllMocks());
afterAll(async () => {
  await client.close();
  await server.stop();
});

function poll(queue: string, deploymentName: string, buildId: string, signal = new AbortController().signal) {
  const workerVersioningMode = WorkerVersioningMode.WORKER_VERSIONING_MODE_VERSIONED;
  const worker = {
    namespace,
    identity: `worker ${buildId}`,
    deploymentOptions: { deploymentName, buildId, workerVersioningMode },
  };
  const { workflowService } = client.temporal;
  return client.temporal.withAbortSignal(signal, async () => {
    const { taskToken } = await client.temporal.withDeadline(Date.now() + 70_000, () =>
      workflowService.pollWorkflowTaskQueue({ ...worker, taskQueue: { name: queue } }),
    );
    const versioningBehavior = VersioningBehavior.VERSIONING_BEHAVIOR_PINNED;
    await workflowService.respondWorkflowTaskCompleted({ ...worker, taskToken, versioningBehavior });
  });
}

/** Adds a version by polling. Its poll stays open until the returned function is called. */
async function register(queue: string, deployment: string, buildId: string): Promise<() => void> {
  const over = new AbortController();
  poll(queue, deployment, buildId, over.signal).catch(() => undefined);
  await until(async () =>
    (await versionSummaries(client.temporal, deployment)).some(
      ({ deploymentVersion }) => deploymentVersion?.buildId === buildId,
    ),
  );
  return () => over.abort();
}

async function makeCurrent(buildId: string): Promise<void> {
  const request = { namespace, deploymentName: 'shop', buildId };
  await client.temporal.workflowService.setWorkerDeploymentCurrentVersion(request);
  await until(async () => (await currentVersion(client.temporal, 'cadre'))?.buildId === buildId);
}

async function startPinned(buildId: string, count: number): Promise<void> {
  await makeCurrent(buildId);
  for (let index = 0; index < count; index += 1) {
    await client.temporal.workflow.start('waits', { taskQueue: 'cadre', workflowId: `${buildId}-${index}` });
    await poll('cadre', 'shop', buildId);
  }
}

/** Returns the lines that `cadre run` prints before it starts a task. */
async function linesBeforeWork(): Promise<string> {
  const lines: string[] = [];
  const output = new Output(false);
  output.line = (text) => void lines.push(text ?? '');
  output.paint = (_, text) => text;
  const session = { client, config: { cadre: 'cadre', agents: [], tasks: [] } };
  await withWorker(
    session as unknown as Session,
    output,
    () => undefined,
    async () => undefined,
    { leader: false },
  );
  return lines.join('\n');
}

test('the requests of `cadre run` and doctor do not grow with versions, tasks or other teams', async () => {
  for (let version = 1; version <= 8; version += 1) (await register('cadre', 'shop', `v${version}`))();
  (await register('other', 'other', 'v1'))();
  await until(async () => (await readVersions(client.temporal, 'cadre')).length > 0);
  expect(await linesBeforeWork()).toContain('cadre deploy workers --deployment shop --build-id v8');

  await startPinned('v1', 2);
  // These are listed first, and fill more than two pages.
  await startPinned('v8', 205);
  const pinned = 'TemporalWorkflowVersioningBehavior = "Pinned" AND TaskQueue = "cadre"';
  await until(async () => (await client.temporal.workflow.count(pinned)).count === 207);
  const lists = jest.spyOn(client.temporal.workflowService, 'listWorkflowExecutions');
  const described = jest.spyOn(client.temporal.workflowService, 'describeWorkerDeployment');

  expect(await linesBeforeWork()).not.toContain('No version');
  expect([lists.mock.calls, described.mock.calls]).toEqual([[], []]);

  const versions = await readVersions(client.temporal, 'cadre');
  expect(versions.filter(({ tasks }) => tasks.length > 0)).toMatchObject([
    { buildId: 'v8', current: true, tasks: { length: 5 } },
    { buildId: 'v1', current: false, tasks: ['v1-1', 'v1-0'] },
  ]);
  expect(versions.filter(({ deployment }) => deployment !== 'shop')).toEqual([]);
  expect(lists).toHaveBeenCalledTimes(2);
  expect(described.mock.calls.map(([{ deploymentName }]) => deploymentName)).toEqual(['shop', 'cadre']);
}, 180_000);
