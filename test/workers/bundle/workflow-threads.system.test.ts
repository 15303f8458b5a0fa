import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import workerThreads from 'node:worker_threads';
import { Client } from '@temporalio/client';
import { DefaultLogger, NativeConnection, Runtime, type WorkerOptions } from '@temporalio/worker';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { WorkflowThreads } from '../../../src/workers/bundle/workflow-worker-threads';
import { type DevServer, startDevServer } from '../../support/dev-server';

let server: DevServer;
let connection: NativeConnection;
const { Worker: Thread } = workerThreads;
const started = jest.spyOn(workerThreads, 'Worker').mockImplementation((file) => new Thread(file));

beforeAll(async () => {
  // The workflows of these tests fail on purpose.
  Runtime.install({
    logger: new DefaultLogger('ERROR', () => undefined),
    telemetryOptions: { logging: { forward: {}, filter: 'off' } },
  });
  server = await startDevServer();
  connection = await NativeConnection.connect({ address: server.address });
});
beforeEach(() => started.mockClear());
afterAll(async () => {
  await connection?.close();
  await server?.stop();
});

const options = (taskQueue: string): WorkerOptions => ({
  connection,
  taskQueue,
  workflowBundle: { codePath: PREBUILT_BUNDLE },
  activities: {},
});

/** Runs a workflow that fails in its thread. */
async function runWorkflow(taskQueue: string): Promise<void> {
  const { workflow } = new Client({ connection });
  const handle = await workflow.start('unknown', { taskQueue, workflowId: taskQueue });
  const hasFailed = async (): Promise<boolean> =>
    (await handle.fetchHistory()).events?.some((event) => event.workflowTaskFailedEventAttributes) ?? false;
  while (!(await hasFailed())) await delay(50);
  await handle.terminate();
}

test('workers with the same workflow code share a thread, which ends with the last of them', async () => {
  const threads = new WorkflowThreads();
  const [first, second] = await Promise.all([threads.create(options('a')), threads.create(options('b'))]);
  expect(started).toHaveBeenCalledTimes(1);
  const exited = once(started.mock.results[0]?.value as InstanceType<typeof Thread>, 'exit');
  await second.runUntil(async () => {
    await first.runUntil(() => runWorkflow('a'));
    await runWorkflow('b');
  });
  await exited;
});

test.each([
  ['', false],
  ['1', true],
])('with CADRE_DEBUG=%p, a workflow of Cadre has a call stack: %p', async (value, hasStack) => {
  const environment = jest.replaceProperty(process, 'env', { ...process.env, CADRE_DEBUG: value });
  const taskQueue = `stack-${hasStack}`;
  const worker = await new WorkflowThreads().create(options(taskQueue)).finally(() => environment.restore());
  const stack = await worker.runUntil(async () => {
    const { workflow } = new Client({ connection });
    const handle = await workflow.start('budget', {
      taskQueue,
      workflowId: taskQueue,
      args: [{ account: 'cadre' }],
    });
    return handle.query<string>('__stack_trace');
  });
  expect(/at .*workflows\/budget\./.test(stack)).toBe(hasStack);
});

test('a thread can be kept for later workers, until it is closed', async () => {
  const threads = new WorkflowThreads(true);
  for (const queue of ['c', 'd']) {
    const worker = await threads.create(options(queue));
    await worker.runUntil(() => runWorkflow(queue));
  }
  expect(started).toHaveBeenCalledTimes(1);
  const exited = once(started.mock.results[0]?.value as InstanceType<typeof Thread>, 'exit');
  await threads.close();
  await exited;
});
