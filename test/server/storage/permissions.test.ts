// The bucket refuses a permission to the worker, on a real server. Clients keep theirs.
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineTask, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { connect } from '../../../src/client/connection/connection';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { openLedger } from '../../../src/storage/open-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { modelOfFile } from '../../models/scripted';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { startDevServer } from '../../support/dev-server';
import { longTest } from '../../support/long';
import { startPolicyProxy } from '../../support/s3-policy';
import { S3Server } from '../../support/s3-server';

const model = modelOfFile();
/** Matches `ACTION KEY` of the worker's forbidden requests. */
let forbidden: RegExp | undefined;
let effects: string[];

const booker = agent('booker', () => void effects.push('booked'), {
  compensate: () => void effects.push('cancelled'),
});
const payer = agent('payer', (_input, { once }) => once('pay', () => void effects.push('paid')));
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
    agents: [booker, payer, reader, writer],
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

async function expectParked(needs: string, folder: string, below = ''): Promise<void> {
  forbidden = new RegExp(`s3:PutObject cadre/${folder}/${below}`);
  const task = await client.start('trip', { needs });
  await grantAndRetry(task, folder);
  expect(await task.result()).toBe('done');
  expect(effects).toEqual(needs === 'effect' ? ['booked', 'paid'] : ['booked']);
}

test("a model's step is parked with the cause, and nothing is undone", () => expectParked('model', 'tasks'));
longTest('an effect parks its step', () => expectParked('effect', 'effects'));
longTest('a pass of `run` parks the task', () => expectParked('pass', 'copies'));
longTest('a map that cannot store its items is parked', () => expectParked('map', 'copies'));
longTest('a map that cannot write its journal is parked', () => expectParked('map', 'batches', '.*journal'));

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
])('a turn that cannot %s reports the cause, and continues by itself', async (name, folder) => {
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

longTest('the step of a turn is parked', async () => {
  forbidden = /s3:PutObject cadre\/tasks\//;
  const turn = await client.thread('parked', { agent: 'writer' }).send('Hello');
  await grantAndRetry(turn, 'tasks');
  expect(await turn.result()).toBe('A text');
});
