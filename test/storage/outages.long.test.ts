// The artifact store or the ledger is down while tasks run, on a real server.
import { mkdir, rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { type Context, activityInfo } from '@temporalio/activity';
import { z } from 'zod';
import { defineTask, modelAgent } from '../../src';
import { LocalBreaker } from '../../src/activities/breaker/local-breaker';
import { StoreRetries } from '../../src/activities/attempt/store-retries';
import type { TaskHandle } from '../../src/assembly/task-handle';
import { CadreError } from '../../src/core/errors/failures';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { FileLedger } from '../../src/storage/ledger/file-ledger';
import { openJournal } from '../../src/features/batch/storage/journal';
import { modelOfFile } from '../models/scripted';
import { agent, step } from '../support/agents';
import { until } from '../support/cli';
import { type ServerCadre, startServerCadre } from '../support/server-cadre';
import { TemporaryFolder } from '../support/temporary-folder';
import { makeActivityScope } from '../../src/activities/attempt/scope';
import { BatchReader } from '../../src/features/batch/client/batch-reader';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const LARGE = 'x'.repeat(100_000);
const ONCE = { retry: { maximumAttempts: 1 } };
let ran: string[];
const note = (name: string, attempt: number): string => (ran.push(`${name} ${attempt}`), LARGE);

const writer = modelAgent({
  name: 'writer',
  description: 'Writes',
  model: 'openai/gpt-6-luna',
  instructions: 'Write.',
  policy: ONCE,
});
const booker = agent('booker', () => 'booked', {
  compensate: async (_undo, { attempt }) => void note('undo', attempt),
  compensation: { startToClose: 10_000, ...ONCE },
});
const broken = agent('broken', () => Promise.reject(ApplicationFailure.nonRetryable('no', 'Broken')));
const failing = defineTask({
  name: 'failing',
  description: 'Books, and fails',
  input: z.unknown(),
  run: async (_row, { call }) => [await call(booker, null), await call(broken, null)],
});
const reader = agent('reader', (text) => String(text).length, { policy: ONCE });
const writing = defineTask({
  name: 'writing',
  description: 'Has a text written in little time',
  input: z.unknown(),
  run: async (_row, { call }) => (await call(writer, 'a text', { policy: { startToClose: 5000 } })).length,
});
const reading = defineTask({
  name: 'reading',
  description: 'Passes a large input, which its pass must store',
  input: z.unknown(),
  run: (_row, { call }) => call(reader, LARGE),
});
const agents = [
  writer,
  booker,
  broken,
  agent('exporter', (_input, { attempt }) => note('export', attempt), { policy: ONCE }),
  agent('hasty', (_input, { attempt }) => note('hasty', attempt), {
    policy: { startToClose: 10_000, ...ONCE },
  }),
  agent('payer', (_input, { once, attempt }) => once('pay', () => void note('pay', attempt)), {
    policy: ONCE,
  }),
  reader,
  agent('voter', (_input, { once }) => once('look', () => 'yes')),
];

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre(agents, { tasks: [failing, writing, reading] });
});
afterAll(() => cadre.close());
beforeEach(() => {
  ran = [];
});
afterEach(() => jest.restoreAllMocks());

/** Makes a method of a store fail until the returned spy is restored. */
const down = <Store extends object>(store: Store, method: keyof Store) =>
  jest
    .spyOn(store as Record<string, () => Promise<unknown>>, method as string)
    .mockRejectedValue(
      new CadreError(store === FileLedger.prototype ? 'LedgerUnavailable' : 'ArtifactsUnavailable', 'Down'),
    );
const record = Reflect.get(FileArtifactStore.prototype, 'record');
const refuse = (): Promise<never> => Promise.reject(new CadreError('ArtifactsUnavailable', 'Down'));

/** Answers the writes of large values until the returned mock is restored. Other records are still written. */
function largeWrites(answer: () => Promise<Uint8Array> | undefined = refuse) {
  const outage = jest.fn(answer);
  jest.spyOn(FileArtifactStore.prototype, 'record').mockImplementation(function (
    this: FileArtifactStore,
    name,
    content,
  ) {
    return (content.length < LARGE.length ? undefined : outage()) ?? record.call(this, name, content);
  });
  return outage;
}
const start = (...steps: ReturnType<typeof step>[]): Promise<TaskHandle> =>
  cadre.client.start({ goal: 'outage', plan: { steps } });
async function typesOf(task: TaskHandle<unknown>): Promise<string[]> {
  const types = [];
  for await (const { type } of task.events()) types.push(type);
  return types;
}
const stateOf = async (task: TaskHandle, id: string) => (await task.describe()).state.steps[id];

test.each([
  ['a large output', 'exporter', () => largeWrites(), ['export 1']],
  ['the outcome of an effect', 'payer', () => down(FileLedger.prototype, 'settle'), ['pay 1']],
])('the worker keeps %s until it can be written', async (_what, name, begin, expected) => {
  const outage = begin();
  const task = await start(step('one', name));
  await until(() => outage.mock.calls.length >= 4);
  outage.mockRestore();
  await task.result();
  expect(ran).toEqual(expected);
});

test("the worker keeps a model's answer, and the breaker ignores the call", async () => {
  const recorded = jest.spyOn(LocalBreaker.prototype, 'record');
  let outage: ReturnType<typeof down> | undefined;
  model.becomes(() => ((outage = down(FileArtifactStore.prototype, 'record')), 'the text'));
  const task = await start(step('one', 'writer'));
  await until(() => (outage?.mock.calls.length ?? 0) >= 4);
  outage?.mockRestore();
  expect(await task.result()).toEqual({ one: 'the text' });
  expect(model.calls).toHaveLength(1);
  expect(recorded.mock.calls.map(([, outcome]) => outcome)).toEqual(['ignored']);
});

test('a step waits through an outage that outlasts its time limit, without using an attempt', async () => {
  const outage = largeWrites();
  const task = await start(step('one', 'hasty'));
  await until(async () => (await stateOf(task, 'one'))?.kind === 'refused');
  expect(await stateOf(task, 'one')).toMatchObject({ breaker: 'artifact store' });
  outage.mockRestore();
  await task.result();
  expect(new Set(ran)).toEqual(new Set(['hasty 1']));
});

test('a request that hangs until the time limit counts as an outage', async () => {
  const outage = largeWrites(() => new Promise(() => undefined));
  const task = await start(step('one', 'hasty'));
  await until(async () => (await stateOf(task, 'one'))?.kind === 'refused');
  outage.mockRestore();
  await task.cancel();
  expect(ran).toEqual(['hasty 1']);
});

test('a cancellation ends the wait', async () => {
  const outage = largeWrites();
  const task = await start(step('one', 'exporter'));
  await until(() => outage.mock.calls.length >= 2);
  await task.cancel();
  await expect(task.result()).rejects.toThrow(/cancel/i);
});

test.each(['task', 'batch row'])('the compensation of a %s waits for the ledger', async (kind) => {
  const outage = down(FileLedger.prototype, 'tombstone');
  const ended =
    kind === 'task'
      ? (await cadre.client.start('failing', {})).result().catch(() => undefined)
      : (await cadre.client.batch({ task: 'failing', rows: [{}] })).results().next();
  // One activity makes at most 9 tries in its time limit, so the compensation has started again.
  await until(() => outage.mock.calls.length >= 11);
  outage.mockRestore();
  await ended;
  expect(ran).toEqual(['undo 1']);
});

test('a row keeps an answer through an outage that outlasts its time limit, and uses no attempt', async () => {
  const recorded = jest.spyOn(LocalBreaker.prototype, 'record');
  let outage: ReturnType<typeof down> | undefined;
  const before = model.calls.length;
  // The answer is too large for the journal.
  model.becomes(() => ((outage = down(FileArtifactStore.prototype, 'record')), LARGE));
  const batch = await cadre.client.batch({ task: 'writing', rows: [{}] });
  // The pauses between eight tries take longer than the time limit.
  await until(() => (outage?.mock.calls.length ?? 0) >= 9);
  outage?.mockRestore();
  expect((await batch.results().next()).value).toMatchObject({ kind: 'completed', output: LARGE.length });
  expect(model.calls).toHaveLength(before + 1);
  expect(recorded.mock.calls.map(([, outcome]) => outcome)).toEqual(['ignored']);
});

test("a row's pass waits for the store, and its range continues", async () => {
  const ranges: number[] = [];
  largeWrites(() => (ranges.length === 2 ? undefined : (ranges.push(activityInfo().attempt), refuse())));
  const batch = await cadre.client.batch({ task: 'reading', rows: [{}] });
  expect((await batch.results().next()).value).toMatchObject({ kind: 'completed', output: LARGE.length });
  expect(ranges).toEqual([1, 1]);
});

test("a task's pass waits for the store, and asks no person", async () => {
  const outage = largeWrites();
  const task = await cadre.client.start('reading', {});
  await until(() => outage.mock.calls.length >= 8);
  outage.mockRestore();
  expect(await task.result()).toBe(LARGE.length);
  expect(await typesOf(task)).not.toContain('stepParked');
});

test('the default time limit of a vote starts again while its voters wait for the store', async () => {
  const outage = down(FileLedger.prototype, 'begin');
  const vote = { id: 'vote', instruction: 'vote', vote: { agents: ['voter', 'voter'] } };
  const task = await cadre.client.start({ goal: 'vote', plan: { steps: [vote] } });
  await until(async () => (await typesOf(task)).includes('ballotRefused'));
  outage.mockRestore();
  expect(await task.result()).toMatchObject({ vote: { choice: 'yes', by: 'quorum' } });
  const { events } = await cadre.client.temporal.workflow.getHandle(task.id).fetchHistory();
  const timers = events?.map((one) => Number(one.timerStartedEventAttributes?.startToFireTimeout?.seconds));
  // The limit is the voters' default `startToClose`.
  expect(timers?.filter((seconds) => seconds === 120).length).toBeGreaterThan(1);
});

test('the results of a batch wait for the store', async () => {
  const batch = await cadre.client.batch({ task: 'reading', rows: [{}] });
  const warned = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const outage = jest.spyOn(BatchReader.prototype, 'finished');
  outage.mockRejectedValueOnce(new CadreError('ArtifactsUnavailable', 'Down'));
  expect((await batch.results().next()).value).toMatchObject({ kind: 'completed' });
  expect(warned.mock.calls).toEqual([[expect.stringContaining('Down'), { code: 'CADRE_STORE_DOWN' }]]);
});

test('missing data parks the step until a person has restored it', async () => {
  const recall = Reflect.get(FileArtifactStore.prototype, 'recall');
  const missing = jest.spyOn(FileArtifactStore.prototype, 'recall').mockImplementation(function (
    this: FileArtifactStore,
    name,
  ) {
    return name.startsWith('copies/') ? Promise.resolve(undefined) : recall.call(this, name);
  });
  const task = await start(
    step('one', 'exporter'),
    step('two', 'reader', { needs: ['one'], input: { $output: 'one' } }),
  );
  await until(async () => (await stateOf(task, 'two'))?.kind === 'parked');
  missing.mockRestore();
  await task.resolve('two', 'retry');
  expect(await task.result()).toEqual({ two: LARGE.length });
});

test("a batch's journal in a folder writes each line once across an outage", async () => {
  const [disk, none, link] = ['disk', 'none', 'store'].map((name) => join(folder.path, name)) as [
    string,
    string,
    string,
  ];
  await Promise.all([mkdir(disk), writeFile(none, '')]);
  const point = (target: string): Promise<void> =>
    symlink(target, `${link}.next`).then(() => rename(`${link}.next`, link));
  await point(disk);
  const activity = {
    info: {},
    cancellationSignal: new AbortController().signal,
    log: { warn: () => undefined },
  };
  const retries = new StoreRetries(makeActivityScope(activity as unknown as Context));
  retries.onWait(() => void point(disk));
  const store = new FileArtifactStore(link);
  const journal = openJournal(store, 'batches/journal', (write) =>
    retries.run('ArtifactsUnavailable', write),
  );
  await journal.claim();
  await point(none);
  await expect(store.put(Buffer.from('a'))).rejects.toMatchObject({ type: 'ArtifactsUnavailable' });
  await journal.append('1');
  await journal.append('2');
  await journal.close();
  expect(await openJournal(store, 'batches/journal').read()).toEqual([1, 2]);
});
