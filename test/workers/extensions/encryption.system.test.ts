import { once } from 'node:events';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Client } from '@temporalio/client';
import { z } from 'zod';
import { defineAgent, defineTask, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import { until } from '../../support/cli';
import { Gates } from '../../support/gates';
import { all, key, useStage } from './stage';
import type { ScriptedModel } from '../../../src/testing';
import { startModel } from '../../models/scripted';

jest.setTimeout(120_000);

const RIGHT = { encryptionKeys: key('one', 1) };
const WRONG = { encryptionKeys: key('one', 2) };
const ROTATED = { encryptionKeys: `${key('two', 3)},${key('one', 1)}` };
let gates = new Gates();
const waiting = new Set<string>();
const seen: { attempt: number; checkpoint: unknown }[] = [];
const text = { input: z.string(), output: z.string() };

const echo = defineAgent({
  name: 'echo',
  description: 'returns its input',
  ...text,
  act: (input) => `${input}-output`,
  compensate: () => undefined,
});
const fails = defineAgent({
  name: 'fails',
  description: 'fails twice, and waits in between',
  ...text,
  policy: { retry: { maximumAttempts: 2, initialInterval: 1 } },
  async act(input, { attempt, checkpoint }) {
    checkpoint(`${input}-checkpoint`);
    if (attempt === 2) {
      waiting.add(input);
      await gates.pass(input);
    }
    throw new Error(`${input}-message`, { cause: new Error(`${input}-cause`) });
  },
});
const resumes = defineAgent({
  name: 'resumes',
  description: 'fails, then waits until its worker stops, then completes',
  ...text,
  policy: { retry: { maximumAttempts: 2, initialInterval: 1 } },
  async act(input, { attempt, checkpoint, lastCheckpoint, signal }) {
    seen.push({ attempt, checkpoint: lastCheckpoint });
    checkpoint(`half of ${attempt}`);
    if (seen.length === 1) throw new Error('first');
    if (seen.length === 2) await once(signal, 'abort');
    signal.throwIfAborted();
    return input;
  },
});
const rambles = defineAgent({
  name: 'rambles',
  description: 'fails with its input as the message, and waits in its second attempt',
  ...text,
  policy: { retry: { maximumAttempts: 2, initialInterval: 1 } },
  async act(input, { attempt, task }) {
    if (attempt === 1) throw new Error(input);
    waiting.add(task);
    await gates.pass(task);
    return 'done';
  },
});
const thinks = modelAgent({
  name: 'thinks',
  description: 'answers',
  instructions: 'Answer.',
  model: 'openai/thinks',
});
const ask = defineTask({
  name: 'ask',
  description: 'asks',
  input: z.string(),
  run: (input, { call }) => call(thinks, input),
});
const say = defineTask({
  name: 'say',
  description: 'echoes',
  input: z.string(),
  run: (input, { call }) => call(echo, input),
});
afterEach(() => {
  gates.openAll();
  gates = new Gates();
});
const stage = useStage({ agents: [echo, fails, rambles, resumes, thinks], tasks: [say, ask] });
let model: ScriptedModel;

beforeAll(async () => {
  model = await startModel();
  model.becomes(() => 'an answer');
});
afterAll(() => model.close());

const PLACES = ['goal', 'lock', 'tenant', 'step', 'output', 'message', 'cause', 'context', 'prompt'];

/** Runs a saga that fails, and a batch. All their texts start with `word`. */
async function plant(client: CadreClient, word: string): Promise<TaskHandle> {
  const scope = { tenant: `${word}-tenant`, context: { user: { id: `${word}-context` } } };
  const steps = [
    { id: `${word}-step`, agent: 'echo', kind: 'compensable', input: word },
    { id: `${word}-step-b`, agent: 'fails', input: word, needs: [`${word}-step`] },
  ] as const;
  const task = await client.startSaga({ name: `${word}-goal`, lock: `${word}-lock`, steps }, scope);
  await Promise.race([task.result(), until(() => waiting.has(word))]);
  expect(await task.pending()).toMatchObject([
    {
      step: `${word}-step-b`,
      lastFailure: `${word}-message: ${word}-cause`,
      source: expect.stringMatching(/encryption\.system\.test\.ts:\d+$/) as string,
    },
  ]);
  expect(await client.lockHolder(`${word}-lock`)).toMatchObject({ holder: { workflowId: task.id } });
  gates.open(word);
  await expect(task.result()).rejects.toThrow(`${word}-message`);
  await until(async () => (await client.lockHolder(`${word}-lock`)) === undefined);
  const batch = await client.batch({ task: 'say', rows: [`${word}-row`], ...scope });
  expect(await all(batch)).toMatchObject([{ kind: 'completed' }]);
  await (await client.start('ask', `${word}-prompt`, scope)).result();
  expect(await client.budgets.read(`tenant.${word}-tenant`)).toMatchObject({ running: true });
  return task;
}

function plantedInDatabase(word: string): string[] {
  const files = readdirSync(stage.folder.path).filter((name) => name.startsWith('temporal.db'));
  const bytes = Buffer.concat(files.map((name) => readFileSync(join(stage.folder.path, name))));
  return PLACES.filter((place) => bytes.includes(`${word}-${place}`));
}

test("a retried step shows its error although that exceeds Temporal's 4 KiB", async () => {
  const expectShown = async (client: CadreClient, filler: string, shown: RegExp): Promise<void> => {
    const input = 'The rate service is down'.padEnd(1800, filler);
    const steps = [{ id: 'quote', agent: 'rambles', input }];
    const task = await client.startSaga({ name: 'quote', steps });
    await Promise.race([task.result(), until(() => waiting.has(task.id))]);
    expect((await task.pending())[0]?.lastFailure).toMatch(shown);
    gates.open(task.id);
    await task.result();
    expect((await all(task.log.events())).find(({ type }) => type === 'stepRetried')).toMatchObject({
      failure: { type: 'Error', message: expect.stringMatching(shown) as string },
    });
  };
  const stop = await stage.worker({});
  await expectShown(stage.client(), '€', /^The rate service is down/);
  await stop();
  await stage.worker(RIGHT);
  await expectShown(stage.client(RIGHT), '.', /^The rate service is down/);
  await expectShown(stage.client(RIGHT), '€', /^Error, which is too large .* log/);
});

test('the database has no user text with keys, and clear histories stay readable', async () => {
  const tenantBudget = { calls: 100 };
  const stop = await stage.worker({ tenantBudget });
  const clear = await plant(stage.client(), 'visible');
  await stop();
  await stage.worker({ ...RIGHT, tenantBudget });
  const client = stage.client(RIGHT);
  const hidden = await plant(client, 'concealed');

  // SQLite may move pages between its files during a search.
  await until(() => plantedInDatabase('visible').length === PLACES.length);
  expect(plantedInDatabase('concealed')).toEqual([]);
  const types = async (task: TaskHandle): Promise<string[]> =>
    (await all(task.log.events())).map(({ type }) => type);
  expect(await types(stage.client(ROTATED).task(hidden.id))).toEqual(await types(client.task(clear.id)));

  const before = await client.budgets.read('tenant.visible-tenant');
  await (await client.start('ask', 'more', { tenant: 'visible-tenant' })).result();
  const after = (): ReturnType<typeof client.budgets.read> => client.budgets.read('tenant.visible-tenant');
  // Workers report the usage after the task has ended.
  await until(async () => !isDeepStrictEqual((await after()).rows, before.rows));
  expect((await after()).workflow).toBe(before.workflow);

  for (const other of [stage.client(), stage.client(WRONG)]) {
    const task = other.task(hidden.id);
    const reads = [
      () => task.result(),
      () => task.cost(),
      () => task.describe(),
      () => all(task.log.events()),
      () => all(other.export(hidden.id)),
      () => other.fork(hidden.id),
      () => other.budgets.read('tenant.concealed-tenant'),
    ];
    for (const read of reads) await expect(read()).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
  }
});

test('no task or batch gets the id of the election, which is not encrypted', async () => {
  const client = stage.client(RIGHT);
  const id = `${client.cadre}.election`;
  const refused = { type: 'InputInvalid', message: expect.stringContaining('leader election') as string };
  await expect(client.start('say', 'secret', { id })).rejects.toMatchObject(refused);
  await expect(client.batch({ id, task: 'say', rows: ['secret'] })).rejects.toMatchObject(refused);
});

test('a client whose converter already encrypts, like that of an activity, writes readable tasks', async () => {
  const client = stage.client(RIGHT);
  const { connection, options } = client.temporal;
  const inner = new Client({
    connection,
    namespace: options.namespace,
    dataConverter: options.loadedDataConverter,
  });
  const outer = new CadreClient(inner, { cadre: client.cadre, artifacts: client.artifacts, ...RIGHT });
  const task = await outer.start('say', 'twice');
  expect(await all(client.task(task.id).log.events())).toMatchObject([{ type: 'taskStarted' }]);
});

// A worker that stops while it polls can lose an attempt, so these tests depend on timing.
test.each([
  ['a wrong key', WRONG],
  // The record only refuses workers at their start, so one without a key may still run.
  ['no key', { ignoresRecord: true }],
])('a worker with %s uses up no attempt and loses no checkpoint', async (_name, keys) => {
  seen.length = 0;
  await stage.worker({ ...RIGHT, roles: ['leader', 'workflows'] });
  const stopFirst = await stage.worker({ ...RIGHT, roles: ['agents'] });
  const steps = [{ id: 'one', agent: 'resumes', input: 'done' }];
  const task = await stage.client(RIGHT).startSaga({ name: 'wait', steps });
  await until(() => seen.length === 2);
  await stopFirst();

  const stopWrong = await stage.worker({ ...keys, roles: ['agents'] });
  await until(
    async () => (await all(task.log.events())).filter(({ type }) => type === 'stepHandedBack').length >= 4,
  );
  await stopWrong();
  await stage.worker({ ...RIGHT, roles: ['agents'] });

  expect(await task.result()).toEqual({ one: 'done' });
  expect(seen.at(-1)).toEqual({ attempt: 2, checkpoint: 'half of 2' });
});

test('a task waits while the only worker has a wrong key, even if that worker began the election', async () => {
  const client = stage.client(RIGHT);
  const stop = await stage.worker({ ...WRONG, leadership: 'elected' });
  await until(async () => (await client.leader.read()).leader !== undefined);
  const task = await client.start('say', 'late');
  await until(async () => ((await task.describe()).workflowTaskAttempts ?? 0) >= 2);
  await stop();
  await stage.worker({ ...ROTATED, leadership: 'elected' });
  expect(await stage.client(ROTATED).task(task.id).result()).toBe('late-output');
});
