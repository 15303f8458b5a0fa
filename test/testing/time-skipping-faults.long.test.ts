// The time-skipping server has faults after which it never skips time again.
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';
import { taskQueue } from '../../src/core/naming/names';
import { TestCadre } from '../../src/testing';
import type { TestEnvironment } from '../../src/testing/test-environment';
import { timeSkippingClient } from '../../src/testing/time-skipping-client';
import { BUNDLED, ownWorkflowBundle } from '../../src/workers/bundle/own-bundle';
import { until } from '../support/cli';
import { Gates } from '../support/gates';

const DAY = 24 * 3_600_000;
const gates = new Gates();
let isHeld = false;
let folder: string;
let workflowsPath: string;
let host: TestCadre;
let team: TestCadre;

const activities = {
  waitForClock: (time: number) => until(async () => (await team.environment.currentTimeMs()) > time),
  async hold() {
    isHeld = true;
    await gates.pass('task');
  },
};

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'cadre-racing-'));
  workflowsPath = join(folder, `racing${BUNDLED}`);
  // `TestCadre` must configure the log before the bundler uses it.
  host = await TestCadre.create({ agents: [] });
  await writeFile(workflowsPath, await ownWorkflowBundle(require.resolve('./racing-workflows')));
  team = await TestCadre.create({ agents: [], workflowsPath, activities, environment: host.environment });
});
afterAll(async () => {
  await team.close();
  await host.close();
  await rm(folder, { recursive: true, force: true });
});

function start(type: string, args: unknown[] = [], { client } = team): Promise<WorkflowHandle> {
  const options = { workflowId: randomUUID(), taskQueue: taskQueue(client.cadre), args };
  return client.temporal.workflow.start(type, options);
}

async function countCancelledTimers(handle: WorkflowHandle): Promise<number> {
  const { events } = await handle.fetchHistory();
  return (events ?? []).filter((event) => event.timerCanceledEventAttributes).length;
}

test('a workflow continues if a timer fires during the workflow task that cancels it', async () => {
  const handle = await start('cancelTimer', [1000, 1500]);
  await expect(handle.result()).resolves.toBeUndefined();
});

test('this also holds for any other worker on the connection of the environment', async () => {
  const { environment } = team;
  const options = { taskQueue: 'plain', workflowBundle: { codePath: workflowsPath }, activities };
  const worker = await Worker.create({ ...options, connection: environment.nativeConnection });
  const result = timeSkippingClient(environment).workflow.execute('cancelTimer', {
    workflowId: 'plain',
    taskQueue: 'plain',
    args: [1000, 1500],
  });
  await expect(worker.runUntil(result)).resolves.toBeUndefined();
});

test('this also holds in an environment that the test has created', async () => {
  const nativeConnection = await NativeConnection.connect({ address: team.environment.address });
  const environment = Object.create(team.environment, {
    nativeConnection: { value: nativeConnection },
  }) as TestEnvironment;
  const other = await TestCadre.create({ agents: [], workflowsPath, activities, environment });
  try {
    const handle = await start('cancelTimer', [1000, 1500], other);
    await expect(handle.result()).resolves.toBeUndefined();
  } finally {
    await other.close();
    await nativeConnection.close();
  }
});

test('a timer that cannot fire during the workflow task is cancelled', async () => {
  const handle = await start('cancelTimer', [365 * DAY, 0]);
  await handle.result();
  expect(await countCancelledTimers(handle)).toBe(1);
});

test('time is still skipped after a workflow was terminated during a workflow task', async () => {
  const handle = await start('holdTask');
  await until(() => isHeld);
  const terminated = handle.terminate();
  // Gives the termination time to arrive too early.
  await Promise.race([terminated, delay(500)]);
  gates.open('task');
  await terminated;
  expect((await handle.describe()).status.name).toBe('TERMINATED');
  const before = await team.environment.currentTimeMs();
  await team.environment.sleep(DAY);
  expect(await team.environment.currentTimeMs()).toBeGreaterThanOrEqual(before + DAY);
});

test('the termination of an unknown workflow fails as usual', async () => {
  const handle = team.client.temporal.workflow.getHandle('unknown');
  await expect(handle.terminate()).rejects.toMatchObject({ name: 'WorkflowNotFoundError' });
});

// The rejected task is retried without end, so this test must be the last one.
test('the log has the reason if the server rejects a workflow task', async () => {
  const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  const findLine = (): string | undefined =>
    write.mock.calls.map(([line]) => String(line)).find((line) => line.includes('NoSuchAttribute'));
  await start('sendInvalidCommand');
  await until(() => findLine() !== undefined);
  expect(findLine()).toContain('WARN Error while completing workflow activation');
});
