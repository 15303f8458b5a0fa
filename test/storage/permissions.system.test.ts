// The bucket refuses a permission to the worker, on a real server. Clients keep theirs.
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask, modelAgent } from '../../src';
import { CadreClient } from '../../src/assembly/cadre-client';
import { CadreWorker } from '../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { connect } from '../../src/client/connection/connection';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { openLedger } from '../../src/storage/ledger/open-ledger';
import { installRuntime } from '../../src/workers/runtime';
import { modelOfFile } from '../models/scripted';
import { agent } from '../support/agents';
import { until } from '../support/cli';
import { startDevServer } from '../support/dev-server';
import { startPolicyProxy } from '../support/s3-policy';
import { S3Server } from '../support/s3-server';

const model = modelOfFile();
/** Matches `ACTION KEY` of the worker's forbidden requests. */
let forbidden: RegExp | undefined;
let effects: string[];

const booker = agent('booker', () => void effects.push('booked'), {
  compensate: () => void effects.push('cancelled'),
});
const payer = agent('payer', (_input, { once }) => once('pay', () => void effects.push('paid')));
const visitor = agent('visitor', (_input, { knowledge }) =>
  knowledge.per('user').counter('visits').increment(),
);
const reader = agent('reader', (text) => String(text).length);
const writer = modelAgent({
  name: 'writer',
  description: 'Writes',
  model: 'openai/gpt-6-luna',
  instructions: 'Write.',
});
const row = defineTask({
  name: 'row',
  description: 'Has a text written',
  input: z.unknown(),
  run: (_row, { call }) => call(writer, 'a text'),
});
const trip = defineTask({
  name: 'trip',
  description: 'Books, and then needs the bucket',
  input: z.object({ needs: z.string() }),
  async run({ needs }, { call, map }) {
    await call(booker, null);
    if (needs === 'model') await call(writer, 'a text');
    if (needs === 'effect') await call(payer, null);
    if (needs === 'pass') await call(reader, 'x'.repeat(100_000));
    if (needs === 'undo') {
      forbidden = /s3:PutObject cadre\/effects\//;
      throw new Error('No seat');
    }
    if (needs === 'memory') await call(visitor, null);
    if (needs === 'map') await map(row, [{}]);
    return 'done';
  },
});

let client: CadreClient;
const cleanUps: (() => unknown)[] = [];

beforeAll(async () => {
  installRuntime('ERROR');
  const [bucket, server] = await Promise.all([S3Server.start(), startDevServer()]);
  const proxy = await startPolicyProxy(
    Number(new URL(bucket.endpoint).port),
    (action, key) => forbidden?.test(`${action} ${key}`) !== true,
  );
  const variables = bucket.environment();
  const CADRE_ARTIFACTS = variables['CADRE_ARTIFACTS']?.replace(
    bucket.endpoint,
    `http://127.0.0.1:${proxy.port}`,
  );
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  client = new CadreClient(temporal, { artifacts: openArtifacts(variables) });
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await CadreWorker.create({
    connection,
    agents: [booker, payer, reader, visitor, writer],
    tasks: [row, trip],
    artifacts: openArtifacts({ ...variables, CADRE_ARTIFACTS }),
    ledger: openLedger({ ...variables, CADRE_ARTIFACTS }),
    shutdownGrace: 1000,
  });
  const running = worker.run();
  cleanUps.push(
    () => (worker.shutdown(), running),
    () => Promise.all([connection.close(), client.close()]),
    () => Promise.all([server.stop(), proxy.close(), bucket.close()]),
  );
});
afterAll(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
});
beforeEach(() => {
  [forbidden, effects] = [undefined, []];
  model.becomes(() => 'A text');
});

const naming = (folder: string): unknown =>
  expect.stringMatching(
    new RegExp(
      `Cannot write ${folder}/\\S+ in s3://artifacts/cadre .*Grant s3:PutObject for cadre/${folder}/\\*`,
    ),
  );

/** Waits until the inbox has the task with its cause. Then grants the permission, and retries the step. */
async function grantAndRetry(task: TaskHandle<unknown>, folder: string): Promise<void> {
  const find = async () => (await client.inbox()).find((item) => item.task === task.id);
  await until(async () => (await find()) !== undefined);
  const item = await find();
  expect(item).toMatchObject({ failure: { message: naming(folder) } });
  forbidden = undefined;
  await task.resolve(item?.step ?? '', 'retry');
}

/** Returns the effects of a task that was parked and has then completed. */
async function runParked(needs: string, folder: string, below = ''): Promise<string[]> {
  forbidden = new RegExp(`s3:PutObject cadre/${folder}/${below}`);
  const task = await client.start('trip', { needs });
  await grantAndRetry(task, folder);
  await task.result();
  return effects;
}

test("a model's step is parked with the cause, and nothing is undone", async () => {
  expect(await runParked('model', 'tasks')).toEqual(['booked']);
});

test.each([
  ['an effect', 'effect', 'effects', '', ['booked', 'paid']],
  ['a pass of `run`', 'pass', 'copies', '', ['booked']],
  ['the items of a map', 'map', 'copies', '', ['booked']],
  ['the journal of a map', 'map', 'batches', '.*journal', ['booked']],
])('a refusal for %s parks the task', async (_name, needs, folder, below, expected) => {
  expect(await runParked(needs, folder, below)).toEqual(expected);
});

test('a compensation waits in the inbox', async () => {
  const task = await client.start('trip', { needs: 'undo' });
  await grantAndRetry(task, 'effects');
  await expect(task.result()).rejects.toThrow('No seat');
  expect(effects).toEqual(['booked', 'cancelled']);
});

test('a batch stops with the cause, and continues when it is started again', async () => {
  const run = async (): Promise<unknown[]> => {
    const results = [];
    for await (const one of await client.batch({ id: 'rows', task: 'row', rows: [{}] })) results.push(one);
    return results;
  };
  forbidden = /s3:PutObject/;
  await expect(run()).rejects.toMatchObject({ message: naming('batches') });
  forbidden = undefined;
  expect(await run()).toMatchObject([{ kind: 'completed' }]);
});

test.each([
  ['begin', 'turns'],
  ['end', 'threads'],
])('a turn that cannot %s reports the cause, and continues after the grant', async (name, folder) => {
  forbidden = new RegExp(`s3:PutObject cadre/${folder}/`);
  const thread = client.thread(name, { agent: 'writer' });
  const turn = await thread.send('Hello');
  await expect(turn.result()).rejects.toMatchObject({
    type: 'ArtifactsUnavailable',
    message: naming(folder),
  });
  forbidden = undefined;
  await until(() =>
    turn.result().then(
      () => true,
      () => false,
    ),
  );
  expect(await thread.messages()).toMatchObject([{ text: 'Hello' }, { text: 'A text' }]);
});

test('the step of a turn is parked', async () => {
  forbidden = /s3:PutObject cadre\/tasks\//;
  const turn = await client.thread('parked', { agent: 'writer' }).send('Hello');
  await grantAndRetry(turn, 'tasks');
  expect(await turn.result()).toBe('A text');
});

test("a user's eighth save waits for the permission to delete, and counts once", async () => {
  const ada = client.knowledge.per('user', 'ada');
  for (let saves = 0; saves < 7; saves += 1)
    await ada.change((knowledge) => knowledge.set('days').add(saves));
  forbidden = /s3:DeleteObject cadre\/knowledge\//;
  const task = await client.start('trip', { needs: 'memory' }, { context: { user: 'ada' } as never });
  const find = async () => (await client.inbox()).find((item) => item.task === task.id);
  await until(async () => (await find()) !== undefined);
  const message = expect.stringContaining('Grant s3:DeleteObject for cadre/knowledge/*');
  expect(await find()).toMatchObject({ step: 'knowledge', failure: { message } });
  forbidden = undefined;
  await task.resolve('knowledge', 'retry');
  expect([await task.result(), effects]).toEqual(['done', ['booked']]);
  expect((await ada.read()).crdts).toMatchObject([{ name: 'days' }, { name: 'visits', value: 1 }]);
});
