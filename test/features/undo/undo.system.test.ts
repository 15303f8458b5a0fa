// Undoes completed tasks and batches from the SDK, the command line and the page. test/guarantees has the crashes.
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import type { AgentDefinition } from '../../../src/activities/define-agent';
import { person } from '../../../src/activities/questions/person';
import { defineTask } from '../../../src/activities/tasks/define-task';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { describeRun } from '../../../src/client/workflow-runs';
import { type PageServer, servePage } from '../../../src/features/workbench/server/serve-page';
import { TeamApi } from '../../../src/features/workbench/server/team-api';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { checkAccessible } from '../../support/accessible';
import { agent } from '../../support/agents';
import { browserTest, useBrowser } from '../../support/browser';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { Gates } from '../../support/gates';

const gates = new Gates();
const undone: string[] = [];
const hotel = agent('hotel', (input) => input, {
  compensate: ({ input }) => void undone.push(String(input)),
});
const inn = agent('inn', (input) => input, {
  // After a terminate, a running compensation continues only when this limit has passed.
  compensation: { startToClose: '3 seconds' },
  compensate: async ({ input }) => {
    gates.open('begun');
    await gates.pass('undo');
    undone.push(String(input));
  },
});
const mail = agent('mail', async (input, { ask, once }) => {
  if (input === 'ask') await ask({ name: 'go', question: 'Send it?' });
  return once('send', () => 'sent');
});
const trip = defineTask({
  name: 'trip',
  description: 'books two nights, and sends a mail',
  input: z.object({ city: z.string() }),
  async run({ city }, { call }) {
    await call(hotel as AgentDefinition<unknown, unknown>, `${city} 1`);
    await call(hotel as AgentDefinition<unknown, unknown>, `${city} 2`);
    return call(mail as AgentDefinition<unknown, unknown>, city);
  },
});

let cli: CliStage;
let client: CadreClient;
let stopWorker: () => Promise<void>;

beforeAll(async () => {
  installRuntime('ERROR');
  cli = await CliStage.start();
  client = await cli.client();
  const connection = await NativeConnection.connect({ address: cli.server.address });
  const agents = [person, hotel, inn, mail];
  const { artifacts } = client;
  const ledger = new FileLedger(join(cli.folder.path, 'ledger.db'));
  const worker = await CadreWorker.create({
    ledger,
    connection,
    agents,
    tasks: [trip],
    artifacts,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  stopWorker = async () => {
    worker.shutdown();
    await running;
    await Promise.all([connection.close(), ledger.close()]);
  };
});
afterAll(async () => {
  gates.openAll();
  await stopWorker();
  await cli.close();
});
beforeEach(() => void (undone.length = 0));

async function complete(id: string): Promise<void> {
  await (await client.start('trip', { city: id }, { id })).result();
}
function startSaga(id: string, steps: object[], lock?: string) {
  return client.startSaga({ name: 'test', steps: steps as never, ...(lock && { lock }) }, { id });
}
function refused(reason: RegExp): object {
  return { type: 'UndoRefused', message: expect.stringMatching(reason) };
}
async function waitsForApproval(id: string): Promise<void> {
  await until(
    async () => (await client.task(id).describe()).state.steps['wait']?.kind === 'awaitingApproval',
  );
}

test('the command lists first, undoes with --yes, and list, show and log say so', async () => {
  await complete('oslo');
  expect((await cli.run(['undo', 'oslo'])).stdout).toMatch(
    /in this order:\n.*hotel.*\n.*hotel.*\nThese effects stay:\n {2}mail.*\nAdd --yes/,
  );
  expect(undone).toEqual([]);
  const result = { status: 'undone', undone: 2, skipped: 0 };
  expect(await cli.json(['undo', 'oslo', '--yes', '--no-worker'])).toMatchObject(result);
  expect(await cli.json(['undo', 'oslo', '--yes', '--no-worker'])).toMatchObject(result);
  expect(undone).toEqual(['oslo 2', 'oslo 1']);
  await until(async () => /^oslo .*undone/m.test((await cli.run(['list'])).stdout));
  expect((await cli.run(['show', 'oslo'])).stdout).toMatch(/undone/);
  expect((await cli.run(['log', 'oslo'])).stdout).toMatch(/undone/);
  expect(await client.task('oslo').result()).toBe('sent');
});

test('an undo waits for the lock of its saga, and releases it', async () => {
  const book = (input: string) => ({ id: 'book', agent: 'hotel', input });
  await (await startSaga('first', [book('a')], 'room')).result();
  const holder = await startSaga('holder', [{ id: 'wait', agent: 'mail', approval: {} }], 'room');
  await waitsForApproval('holder');
  const undo = await client.task('first').undo();
  const describeUndo = () => client.temporal.workflow.getHandle(undo.id).describe();
  await until(async () => ((await describeUndo()).raw.pendingActivities?.[0]?.attempt ?? 0) > 1);
  expect([undone, (await client.task('first').describe()).undo]).toEqual([[], 'running']);
  await holder.cancel();
  expect([await undo.result(), undone]).toEqual([{ undone: 1, skipped: 0 }, ['a']]);
  await (await startSaga('next', [book('b')], 'room')).result();
});

test('a task that runs, was cancelled, has passed its pivot or has no compensation is refused', async () => {
  const book = { id: 'book', agent: 'hotel', input: 'a' };
  const running = await startSaga('running', [book, { id: 'wait', agent: 'mail', approval: {} }]);
  await expect(running.undo()).rejects.toMatchObject(refused(/has not ended.*cadre cancel running/));
  await running.cancel();
  await running.result().catch(() => undefined);
  await expect(running.undo()).rejects.toMatchObject(refused(/was cancelled/));
  const pivot = await startSaga('pivot', [book, { id: 'pay', agent: 'mail', kind: 'pivot' }]);
  const plain = await startSaga('plain', [{ id: 'mail', agent: 'mail' }]);
  await Promise.all([pivot.result(), plain.result()]);
  await expect(pivot.previewUndo()).rejects.toMatchObject(refused(/pivot "pay"/));
  await expect(plain.undo()).rejects.toMatchObject(refused(/`compensate`/));
  await expect(client.task('unknown').undo()).rejects.toMatchObject({ type: 'TaskNotFound' });
});

test('the preview warns of a fork that shares an effect', async () => {
  const steps = [
    { id: 'book', agent: 'hotel', input: 'a' },
    { id: 'mail', agent: 'mail' },
  ];
  const task = await startSaga('shared', steps);
  await task.result();
  let number = 0;
  for await (const event of task.events()) if (event.type === 'stepCompleted') number ||= event.number;
  await client.task((await client.fork('shared', { at: { number }, repeatEffects: true })).id).result();
  await until(async () => (await task.previewUndo()).forks.length > 0);
  expect((await cli.run(['undo', 'shared'])).stdout).toMatch(/forks rely on .*: shared\.fork-1/);
});

test('a terminated undo continues at the next request', async () => {
  const steps = [
    { id: 'slow', agent: 'inn', input: 'slow' },
    { id: 'fast', agent: 'hotel', input: 'fast' },
  ];
  const task = await startSaga('cut', steps);
  await task.result();
  const first = await task.undo();
  await gates.pass('begun');
  await client.temporal.workflow.getHandle(first.id).terminate();
  const second = await task.undo();
  gates.open('undo');
  await second.result();
  expect([new Set(undone), undone.filter((one) => one === 'fast')]).toEqual([
    new Set(['fast', 'slow']),
    ['fast'],
  ]);
  expect((await task.describe()).undo).toBe('done');
});

test('a batch is undone from its stored events, with a row that became a task', async () => {
  const given = { id: 'rows', task: 'trip', rows: ['a', 'ask', 'c'].map((city) => ({ city })) };
  const batch = await client.batch(given);
  await until(async () => (await client.inbox()).some(({ task }) => task === 'rows.row-2'));
  await expect(client.task('rows').undo()).rejects.toMatchObject(refused(/has not ended/));
  const asked = (await client.inbox()).find(({ task }) => task === 'rows.row-2') as never;
  const { step, hash } = asked as { step: string; hash: string };
  await client.task('rows.row-2').answer(step, 'yes', { hash });
  for await (const _ of batch);
  await until(async () => (await describeRun(client.temporal, 'rows'))?.endedAt !== undefined);
  await expect(client.task('rows.row-2').undo()).rejects.toMatchObject(refused(/is a row/));
  expect(await client.task('rows').previewUndo()).toMatchObject({
    undoes: [{ name: 'hotel', count: 6 }],
    stays: [{ name: 'mail', count: 3 }],
  });
  expect(await cli.json(['undo', 'rows', '--yes', '--no-worker'])).toMatchObject({ undone: 6 });
  await (await client.task('rows').undo()).result();
  for (const { city } of given.rows)
    expect(undone.filter((one) => one.startsWith(`${city} `))).toEqual([`${city} 2`, `${city} 1`]);
  expect((await batch.status()).undo).toBe('done');
  await expect(client.batch(given)).rejects.toMatchObject({ type: 'TaskExists' });
});

test('a task whose history has expired is refused, and a new one with its id is not undone', async () => {
  await complete('old');
  await (await client.task('old').undo()).result();
  const request = { namespace: cli.server.namespace, workflowExecution: { workflowId: 'old' } };
  await client.temporal.workflowService.deleteWorkflowExecution(request);
  await until(async () => (await describeRun(client.temporal, 'old')) === undefined, 200_000);
  await expect(client.task('old').undo()).rejects.toThrow(/history has expired/);
  await complete('old');
  expect((await client.task('old').describe()).undo).toBeUndefined();
  await expect(client.task('old').undo()).rejects.toMatchObject(refused(/earlier task/));
});

describe('in a browser', () => {
  let server: PageServer | undefined;
  const open = useBrowser();
  afterAll(() => server?.close());

  browserTest('the page shows what stays, undoes the task, and then calls it undone', async () => {
    await complete('rome');
    const info = { version: '1.2.3', user: 'ada' };
    const api = new TeamApi(client, {
      info,
      tasks: [],
      checkGoal: async () => undefined,
      webUi: () => undefined,
    });
    server = await servePage(api, { port: 0 });
    const page = await open(server.link('rome'));
    await page.getByRole('button', { name: 'Undo…' }).click();
    await page.getByRole('dialog').getByText('These effects stay:').waitFor();
    await checkAccessible(page);
    await page.getByRole('button', { name: 'Undo it' }).click();
    await until(async () => (await client.task('rome').describe()).undo === 'done');
    expect(undone).toEqual(['rome 2', 'rome 1']);
    await page
      .getByText(/^\W*undone$/)
      .first()
      .waitFor();
    const again = await open(server.link('rome'));
    await again
      .getByText(/^\W*undone$/)
      .first()
      .waitFor();
    expect(await again.getByRole('button', { name: 'Undo…' }).count()).toBe(0);
  });
});
