// Checks before the first row: rows that earlier batches have run, and misspelt columns.
import { randomUUID } from 'node:crypto';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { BatchOptions } from '../../../src/features/batch/client';
import { type LocalChecks, findBatch } from '../../../src/features/batch/client/find-batch';
import { RecentBatches, recentBatchFolder } from '../../../src/features/batch/client/recent-batches';
import { BatchIndex, type KnownBatch } from '../../../src/features/batch/client/batch-index';
import { refuseRepeatedWrite } from '../../../src/features/batch/worker/refuse-repeated-writes';
import { type DeletingStore, listByAge } from '../../../src/storage/owner-folder';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { agent } from '../../support/agents';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { TemporaryFolder } from '../../support/temporary-folder';

const input = z.object({ name: z.string(), amount: z.number(), currency: z.string().default('USD') });
type Row = z.infer<typeof input>;
const effects: string[] = [];
/** The names whose payments the bank declines. */
const closed = new Set<string>();

const bank = agent('bank', (row) => {
  const { name, amount, currency } = row as Row;
  if (amount < 0 || closed.has(name)) throw ApplicationFailure.nonRetryable('declined', 'Declined');
  return effects.push(`${name}:${amount}${currency}`);
});
const reader = agent('reader', (row) => effects.push(`read:${(row as Row).name}`), { effect: 'read' });
const tasks = [
  defineTask({ name: 'pay', description: 'Pays', input, run: (row, { call }) => call(bank, row) }),
  defineTask({ name: 'look', description: 'Reads', input, run: (row, { call }) => call(reader, row) }),
];

const folder = TemporaryFolder.ofEachTest();
let cadre: ServerCadre;
let store: DeletingStore;
let tenant: string;
beforeAll(async () => {
  cadre = await startServerCadre([bank, reader], { tasks });
  store = cadre.client.artifacts as DeletingStore;
});
afterAll(() => cadre.close());
beforeEach(() => void (tenant = randomUUID()));

/** Returns options with a new file, whose lines are separated by spaces. */
function file(lines: string, more: Partial<BatchOptions> = {}): BatchOptions {
  const rows = folder.write(`${randomUUID()}.csv`, `${lines.replaceAll(' ', '\n')}\n`);
  return { task: 'pay', rows, tenant, atOnce: 1, ...more };
}

function list(...names: string[]): BatchOptions {
  return { task: 'pay', rows: names.map((name) => ({ name, amount: 1 })), tenant, atOnce: 1 };
}

/** Returns the effects of a batch, and the message that has stopped it. */
async function run(options: BatchOptions): Promise<string> {
  try {
    await Array.fromAsync(await cadre.client.batch(options));
  } catch (error) {
    effects.push((error as Error).message);
  }
  return effects.splice(0).join(' ');
}

const REFUSAL = /^The batch \S+ has a row that equals .*--update --id \S+ .* new --id/;

test('a renamed file does not pay its rows again, unless it has a new id', async () => {
  expect(await run(file('name,amount Ada,40 Cy,6o'))).toBe('Ada:40USD');
  const corrected = file('name,amount Cy,60 Ada,40');
  const refusal = await run(corrected);
  expect(refusal).toMatch(REFUSAL);
  expect(refusal).toContain('equals line 3, and its agent "bank" may write');
  expect(await run({ ...corrected, retryFailed: true })).toMatch(REFUSAL);
  const id = /--id (\S+)\./.exec(refusal)?.[1] ?? '';
  expect(await run({ ...corrected, id, update: true })).toBe('Cy:60USD');
  expect(await run(file('name,amount Cy,60'))).toMatch(REFUSAL);
  expect(await run({ ...corrected, id: randomUUID() })).toBe('Cy:60USD Ada:40USD');
});

test('a refused batch runs after its equal rows were removed', async () => {
  await run(list('Ada'));
  const options = file('name,amount Ada,1 Bob,1');
  expect(await run(options)).toMatch(REFUSAL);
  folder.write((options.rows as string).slice(folder.path.length), 'name,amount\nBob,1\n');
  expect(await run({ ...options, update: true })).toBe('Bob:1USD');
});

test('an update does not repeat the rows of a third batch', async () => {
  await run(list('Ada'));
  await run(list('Bob'));
  const id = /--id (\S+)\./.exec(await run(list('Ada', 'Bob', 'Cy')))?.[1] ?? '';
  const update = (...names: string[]): Promise<string> => run({ ...list(...names), id, update: true });
  expect(await update('Ada', 'Bob', 'Cy')).toMatch(
    /^The batch \S+ has a row that equals row 1.* Remove the rows/,
  );
  expect(await update('Bob', 'Cy')).toBe('Cy:1USD');
});

test('a retry does not repeat a failed row that another batch has completed', async () => {
  const options = file('name,amount Ada,1 Bob,1');
  closed.add('Bob');
  expect(await run(options)).toBe('Ada:1USD');
  closed.clear();
  expect(await run(file('name,amount Bob,1'))).toBe('Bob:1USD');
  expect(await run({ ...options, retryFailed: true })).toMatch(
    /^The batch .* equals line 3.* Remove the rows/,
  );
});

test('recurring rows can be retried and added to a batch with an id', async () => {
  await run(list('Ada', 'Bob', 'Cy'));
  const options = { ...list('Ada', 'Bob'), id: randomUUID() };
  closed.add('Ada').add('Bob');
  expect(await run(options)).toBe('');
  closed.delete('Ada');
  expect(await run({ ...options, retryFailed: true })).toBe('Ada:1USD');
  closed.clear();
  expect(await run({ ...options, retryFailed: true })).toBe('Bob:1USD');
  expect(await run({ ...options, ...list('Ada', 'Bob', 'Cy'), update: true })).toBe('Cy:1USD');
});

test('equal rows run if they only read, had no effect, or belong to another tenant or context', async () => {
  await run(file('name,amount Ada,1', { task: 'look' }));
  expect(await run(file('name,amount Ada,1 Bob,1', { task: 'look' }))).toBe('read:Ada read:Bob');
  expect(await run(file('name,amount Ada,1 Cy,-1'))).toBe('Ada:1USD');
  expect(await run(file('name,amount Ada,2 Cy,-1'))).toBe('Ada:2USD');
  expect(await run(file('name,amount Ada,1', { tenant: randomUUID() }))).toBe('Ada:1USD');
  expect(await run(file('name,amount Ada,1', { context: { user: { id: 'ada' } } }))).toBe('Ada:1USD');
});

describe('a caller with the definitions refuses before the start', () => {
  const checks: LocalChecks = {
    checkFields: () => Promise.resolve([]),
    mayWrite: true,
    refuseRepeatedWrite: (row) => refuseRepeatedWrite(row, [bank, reader]),
  };

  test('a row that was saved in another notation is equal', async () => {
    await run(file('name,amount,due Ada,1234.50,03/04/2026 Bob,5,13/04/2026'));
    for (const lines of [
      'Due;Amount;Name;Note 2026-04-03;1.234,5;Ada;',
      'name,amount,due Ada,1234.50,3/4/2026',
      ',name,amount,due 0,Bob,5.00,13.4.2026',
    ])
      await expect(findBatch(cadre.client, file(lines), checks)).rejects.toThrow(REFUSAL);
    const otherDay = file('name,amount,due Ada,1234.50,2026-03-04');
    await expect(findBatch(cadre.client, otherDay, checks)).resolves.toMatchObject({ repeats: [] });
  });

  test('a row that an earlier batch has yet to run is equal', async () => {
    const idle = new CadreClient(cadre.client.temporal, { artifacts: store, cadre: 'idle' });
    await idle.batch(list('Ada'));
    await expect(findBatch(idle, list('Bob', 'Ada'), checks)).rejects.toThrow('row 2, and the task may');
  });

  test('the batches of 0.8.0 are found, also with their own id and no file', async () => {
    await run({ ...list('Ada'), id: randomUUID() });
    await run(list('Bob'));
    await store.removeRecords('batches/recent');
    for (const name of ['Ada', 'Bob'])
      await expect(findBatch(cadre.client, list(name, 'Cy'), checks)).rejects.toThrow(REFUSAL);
  });
});

test('the list keeps 100 batches, and a deletion removes a batch with its fingerprints', async () => {
  const { client } = cadre;
  const id = randomUUID();
  await run({ ...list('Ada'), id });
  await run(list('Bob'));
  const batch = (await new BatchIndex(client).byId(id)) as KnownBatch;
  expect(await listByAge(store, recentBatchFolder(client, batch))).toHaveLength(2);
  await client.delete(id, { ledger: new MemoryLedger() });
  expect(await listByAge(store, recentBatchFolder(client, batch))).toEqual([]);
  const recent = await RecentBatches.open(client);
  for (let count = 0; count < 101; count += 1) await recent?.add({ ...batch, id: `${count}` });
  const work = recentBatchFolder(client, batch).replace(/\/\w+$/, '');
  expect(await listByAge(store, work)).toHaveLength(100);
});

test('a client does not run rows with a misspelt name', async () => {
  expect(await run(file('Name,Amount,Note Ada,40,Thanks'))).toBe('Ada:40USD');
  expect(await run(file('Name,Amount,Curency Bob,5000,JPY'))).toMatch(/^The column "Curency" of the table/);
  expect(await run(file('Name,Price Bob,5000'))).toMatch(/^The rows of the table .*\(missing: amount\)/);
  const rows = ['curency', 'Currency', 'currency'].map((key) => ({ name: key, amount: 1, [key]: 'JPY' }));
  expect(await run({ ...list(), rows })).toBe('currency:1JPY');
});
