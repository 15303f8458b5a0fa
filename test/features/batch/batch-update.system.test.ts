// Batches that pause at a limit or continue with changed rows, on a real server.
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import { CadreClient } from '../../../src/assembly/cadre-client';
import type { BatchHandle, BatchOptions } from '../../../src/features/batch/client';
import { BatchIndex } from '../../../src/features/batch/client/batch-index';
import { legacyRowsOfFile } from '../../../src/features/batch/client/earlier-ids/legacy-rows';
import { errorOfRun, startRun } from '../../../src/features/batch/client/batch-workflow';
import { type RowSource, storeGiven } from '../../../src/features/batch/client/given-rows';
import { batchId, batchRoot } from '../../../src/features/batch/core/batch';
import { undo } from '../../../src/features/undo/client/undo';
import { taskQueue } from '../../../src/core/naming/names';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { ONE_CALL } from '../../support/usage';

const input = z.object({ world: z.string(), id: z.string(), n: z.number() });
type Row = z.infer<typeof input>;
const worlds = new Map<string, World>();

class World {
  readonly id = `b-${randomUUID()}`;
  readonly keys = new Map<string, string>();
  readonly effects: string[] = [];

  constructor(private readonly task = 'pay') {
    worlds.set(this.id, this);
  }

  /** `rows`: text such as `a1 b-2`, with an id and an amount per row. Negative amounts fail, and 9 needs an approval. */
  start(rows: string, options: Partial<BatchOptions> = {}): Promise<BatchHandle> {
    const list = rows.split(' ').map((text) => ({ world: this.id, id: text[0], n: Number(text.slice(1)) }));
    return cadre.client.batch({ id: this.id, task: this.task, rows: list, atOnce: 1, ...options });
  }

  /** Returns the results, and the effects since the last call. */
  async run(rows: string, options: Partial<BatchOptions> = {}): Promise<[string, string]> {
    return [await outcomes(await this.start(rows, options)), this.effects.splice(0).join(' ')];
  }

  async status() {
    return (await cadre.client.openBatch(this.id))?.status();
  }

  /** Waits for the question of a row, and returns a function that approves it. */
  async asked(row: number): Promise<() => Promise<unknown>> {
    const task = () => cadre.client.task(`${this.id}.row-${row}`);
    let hash = '';
    await until(
      async () =>
        (hash = (
          await task()
            .question('pay')
            .catch(() => ({ hash }))
        ).hash) !== '',
    );
    return () => task().answer('pay', 'yes', { hash });
  }
}

function note(row: unknown, prefix = ''): string {
  const { world, id, n } = row as Row;
  worlds.get(world)?.effects.push(`${prefix}${id}${n}`);
  return `${id}${n}`;
}

const pay = agent('pay', async (row, { calls, idempotencyKey }) => {
  const reserves = { tokens: 12, microUsd: 3, calls: 1 };
  const paid = await calls.run({
    kind: 'model',
    name: 'p/m',
    request: row,
    reserves,
    run: async () => note(row),
    usageOf: () => ONE_CALL,
  });
  worlds.get((row as Row).world)?.keys.set(paid, idempotencyKey);
  if ((row as Row).n < 0) throw ApplicationFailure.nonRetryable('declined', 'Declined');
  return paid;
});
const mail = agent('mail', (row) => (note(row, 'mail:'), row));
const book = agent('book', (row, { once }) => once('book', () => (note(row, 'book:'), row)), {
  compensate: ({ input: row }) => void note(row, 'release:'),
});
const tasks = [undefined, mail, book].map((first) =>
  defineTask({
    name: first?.name ?? 'pay',
    description: 'Pays',
    input,
    plan: (row) => step(pay, first ? step(first, row).output : row, row.n === 9 ? { approval: true } : {}),
  }),
);

let cadre: ServerCadre;
const folder = mkdtempSync(join(tmpdir(), 'batch-update-'));
beforeAll(async () => {
  cadre = await startServerCadre([pay, mail, book], { tasks });
});
afterAll(async () => {
  await cadre.close();
  rmSync(folder, { recursive: true });
});

async function outcomes(batch: BatchHandle): Promise<string> {
  const all: unknown[] = [];
  try {
    for await (const result of batch)
      all.push(result.kind === 'failed' ? result.failure.type : result.output);
  } catch (error) {
    all.push(`stopped:${(error as Error).name}`);
  }
  return all.join(' ');
}

const update = { update: true };

test('an update runs new and corrected rows, and a moved row keeps its result and its keys', async () => {
  const world = new World();
  await world.run('a1 b-1 c1 d-1 e1');
  expect(await world.run('f1 d-1 c1 b2 a1', update)).toEqual(['f1 Declined c1 b2 a1', 'b2 f1']);
  expect(world.keys.get('b2')).toBe(world.keys.get('b-1') ?? 'missing');
  expect(await world.status()).toMatchObject({
    rows: 5,
    completed: 4,
    failed: 1,
    changes: { added: 1, changed: 1, removed: 1 },
    usage: { pay: [{ calls: 7 }] },
  });
  const again = await world.start('f1 d-1 c1 b2 a1');
  expect(again.start).toMatchObject({ kind: 'done', agentsChanged: false });
  expect(await again.failed()).toMatchObject([{ row: 2, firstRow: 4 }]);
  expect(await world.run('e1 d1', { retryFailed: true })).toEqual(['e1 d1', 'd1']);
});

test('a changed row whose effects stand runs only on request', async () => {
  const world = new World('mail');
  await world.run('a1 b-1 c1');
  world.keys.delete('b-1');
  expect(await world.run('c1 a2 b2', { retryFailed: true })).toEqual(['c1 a1 Declined', '']);
  expect(world.keys.has('b-1')).toBe(false);
  expect((await world.start('c1 a2 b2')).start?.outdated).toEqual([2, 3]);
  expect(await world.run('c1 a2 b2', { rerunChanged: true })).toEqual(['c1 a2 b2', 'mail:a2 a2 mail:b2 b2']);
  expect(world.keys.get('a2')).not.toBe(world.keys.get('a1'));
});

test('a limit pauses with an estimate, and a paused batch can be updated', async () => {
  const world = new World('book');
  expect((await world.run('a1 b-1 c1 d1 e1', { limit: 2 }))[0]).toBe('a1 Declined');
  expect((await world.status())?.paused).toMatchObject({
    remaining: 3,
    estimate: { sample: 1, microUsd: 9 },
  });
  expect(await world.run('a1 b2 d2 e1', { ...update, limit: 2 })).toEqual([
    'a1 b2 d2',
    'book:b2 b2 book:d2 d2',
  ]);
  expect(await world.run('a1 b2 d2 e1', { limit: 1 })).toEqual(['a1 b2 d2 e1', 'book:e1 e1']);
  expect(await world.status()).toMatchObject({ status: 'completed', completed: 4, failed: 0 });
  expect(await world.run('a1 c1', update)).toEqual(['a1 c1', 'book:c1 c1']);
});

test('a half-done row continues after its budget and two updates, and each call counts once', async () => {
  const world = new World('mail');
  const budget = { calls: 1 };
  expect(await world.run('a1 b1 c1', { budget, limit: 2 })).toEqual([
    'a1 stopped:BudgetReached',
    'mail:a1 a1 mail:b1',
  ]);
  expect(await world.run('a1 b1 c2', { ...update, budget })).toEqual(['a1 stopped:BudgetReached', '']);
  const larger = { ...update, budget: { calls: 3 } };
  expect(await world.run('c3 a1 b1', larger)).toEqual(['c3 a1 b1', 'b1 mail:c3 c3']);
  expect(await world.status()).toMatchObject({ usage: { pay: [{ calls: 3 }] } });
});

test('a continued batch keeps each limit until a start changes it', async () => {
  const world = new World();
  const stopped = expect.stringContaining('stopped:BudgetReached');
  expect(await world.run('a1 b1 c1', { budget: { calls: 1 } })).toEqual([stopped, 'a1']);
  expect(await world.run('a1 b1 c1')).toEqual([stopped, '']);
  expect(await world.run('a1 b1 c1', { budget: { money: 5 } })).toEqual([stopped, '']);
  expect(await world.run('a1 b1 c1', { budget: { calls: 3 } })).toEqual(['a1 b1 c1', 'b1 c1']);
});

test.each([
  { retryFailed: true },
  { update: true },
  { rerunChanged: true },
  { retryFailed: true, id: 'misspelt' },
  { update: true, id: 'misspelt' },
  { rerunChanged: true, id: 'misspelt' },
])('%j starts no new batch', async (options) => {
  const rows = [{ world: new World().id, id: 'a', n: 1 }];
  await expect(cadre.client.batch({ task: 'pay', rows, ...options })).rejects.toThrow(
    /^Found no .* to continue/,
  );
});

test('a changed file is refused if an earlier batch has standing work for one of its rows', async () => {
  const world = new World();
  const path = join(folder, 'payments.jsonl');
  async function runFile(rows: string, options: Partial<BatchOptions> = {}): Promise<string> {
    const list = rows.split(' ').map((text) => ({ world: world.id, id: text[0], n: Number(text.slice(1)) }));
    writeFileSync(path, list.map((row) => JSON.stringify(row)).join('\n'));
    await outcomes(await cadre.client.batch({ task: 'pay', rows: path, atOnce: 1, ...options }));
    return world.effects.splice(0).join(' ');
  }
  const refusal = { type: 'TaskExists', message: expect.stringMatching(/--update --id \S+ .* new --id/) };
  expect(await runFile('a1 b-1')).toBe('a1 b-1');
  await expect(runFile('a1 b2')).rejects.toMatchObject(refusal);
  expect(await runFile('a1 b2', update)).toBe('b2');
  expect(await runFile('c1 d1')).toBe('c1 d1');
  // The last batch of the file does not have this row.
  await expect(runFile('e1 a2')).rejects.toMatchObject(refusal);
  expect(await runFile('e1 a2', { id: world.id })).toBe('e1 a2');
});

test('the refusal of a changed file does not advise an update of an undone batch', async () => {
  const world = new World();
  const path = join(folder, 'bookings.jsonl');
  function startFile(n: number): Promise<BatchHandle> {
    writeFileSync(path, JSON.stringify({ world: world.id, id: 'a', n }));
    return cadre.client.batch({ task: 'book', rows: path });
  }
  const batch = await startFile(1);
  await outcomes(batch);
  await errorOfRun(cadre.client.temporal, await undo(cadre.client, batch.id));
  await expect(startFile(2)).rejects.toThrow(/was undone.*pass a new --id/);
});

test('a waiting row keeps its steps across an update, and delays a pause', async () => {
  const world = new World('book');
  await world.start('a9');
  await world.asked(1);
  const batch = await world.start('b1 a9 c1', { ...update, limit: 2 });
  await (await world.asked(1))();
  expect(await outcomes(batch)).toBe('b1 a9');
  expect(world.effects.toSorted()).toEqual(['a9', 'b1', 'book:a9', 'book:b1']);
});

test('a row that waits before its first step can be corrected', async () => {
  const world = new World();
  await world.start('a9');
  await world.asked(1);
  expect(await world.run('a1', update)).toEqual(['a1', 'a1']);
});

test('a half-done row can be removed only after its undo', async () => {
  const world = new World('book');
  const batch = await world.start('a9');
  await world.asked(1);
  await expect(world.start('b1', update)).rejects.toThrow(/row-1 is half done/);
  await batch.cancel({ undo: true });
  expect(await world.run('b1', update)).toEqual(['b1', 'book:a9 release:a9 book:b1 b1']);
});

test('a half-done batch of f890a82 continues with a file that the reader now refuses', async () => {
  const world = new World();
  const file = join(folder, 'old.csv');
  writeFileSync(file, `world,id,n\n${world.id},a,1\n${world.id},b,1,extra\n${world.id},c,1\n`);
  const { client } = cadre;
  await expect(client.batch({ task: 'pay', rows: file })).rejects.toMatchObject({ type: 'InputInvalid' });
  const { rows } = await storeGiven(client.artifacts, (await legacyRowsOfFile(file)) as RowSource);
  const old = { ...rows, version: 1, task: 'pay', atOnce: 1, pause: { limit: 1, row: 1, range: 0 } } as const;
  await startRun(client.temporal, { workflowId: batchId(old), taskQueue: taskQueue(client.cadre) }, old);
  await errorOfRun(client.temporal, batchId(old));
  expect(await outcomes(await client.batch({ task: 'pay', rows: file, atOnce: 1 }))).toBe('a1 b1 c1');
  expect(world.effects).toEqual(['a1', 'b1', 'c1']);
});

test('a file in a legacy encoding runs only with `encoding`, and is the same batch as in UTF-8', async () => {
  const world = new World();
  const options = { task: 'pay', rows: join(folder, 'excel.csv'), atOnce: 1 };
  const text = `world,id,n\n${world.id},ü,1\n${world.id},é,2\n`;
  const { client } = cadre;
  writeFileSync(options.rows, text, 'latin1');
  await expect(client.batch(options)).rejects.toThrow('is not valid UTF-8 in line 2');
  const first = await client.batch({ ...options, encoding: 'windows-1252' });
  expect(await outcomes(first)).toBe('ü1 é2');
  writeFileSync(options.rows, text);
  await expect(client.batch({ ...options, encoding: 'windows-1252', update: true })).rejects.toThrow(
    'is UTF-8 in line 2',
  );
  expect((await client.batch(options)).id).toBe(first.id);
  expect(world.effects).toEqual(['ü1', 'é2']);
});

describe('two teams on one server and store', () => {
  /** This team has no worker, so its batches run no row. */
  const staging = () =>
    new CadreClient(cadre.client.temporal, { artifacts: cadre.client.artifacts, cadre: 'staging' });
  const optionsOf = (world: World) => ({ task: 'pay', rows: [{ world: world.id, id: 'a', n: 1 }] });

  test('each team runs the same rows in its own batch', async () => {
    const world = new World();
    const other = await staging().batch(optionsOf(world));
    const own = await cadre.client.batch(optionsOf(world));
    expect(own.id).not.toBe(other.id);
    expect(await outcomes(own)).toBe('a1');
    expect((await cadre.client.batch(optionsOf(world))).id).toBe(own.id);
    expect(world.effects).toEqual(['a1']);
  });

  test('only its own team continues a batch with the default id of 0.4.0', async () => {
    const world = new World();
    const { client } = cadre;
    const { rows } = await storeGiven(client.artifacts, { ...optionsOf(world), fromTable: false });
    const old = { ...rows, version: 2, task: 'pay', atOnce: 1 } as const;
    const id = batchId(old);
    await startRun(client.temporal, { workflowId: id, taskQueue: taskQueue(client.cadre) }, old);
    expect((await staging().batch(optionsOf(world))).id).not.toBe(id);
    const own = await client.batch(optionsOf(world));
    expect([own.root, await outcomes(own), world.effects]).toEqual([batchRoot(id, old), 'a1', ['a1']]);
    // Version 0.4.0 also listed the batch of another team under the name of a file.
    const index = new BatchIndex(staging());
    await index.add(id, old, ['rows.csv']);
    expect(await index.byName('rows.csv')).toBeUndefined();
  });

  test('rows do not run again if another team has taken the id of their expired batch', async () => {
    const world = new World();
    const { client } = cadre;
    const { rows } = await storeGiven(client.artifacts, { ...optionsOf(world), fromTable: false });
    const old = { ...rows, version: 2, task: 'pay', atOnce: 1 } as const;
    const id = batchId(old);
    await new BatchIndex(client).add(id, old, []);
    await startRun(client.temporal, { workflowId: id, taskQueue: taskQueue('staging') }, old);
    await expect(client.batch(optionsOf(world))).rejects.toThrow('may have run these rows');
  });

  test('the id of another team is refused, and each team has its own root', async () => {
    const world = new World();
    const options = { ...optionsOf(world), id: world.id };
    const { root } = await staging().batch(options);
    const refusal = { type: 'TaskExists', message: expect.stringContaining('the team "staging"') };
    await expect(cadre.client.batch(options)).rejects.toMatchObject(refusal);
    await expect(cadre.client.evaluate({ ...options, scorer: () => true })).rejects.toMatchObject(refusal);
    const own = await cadre.client.batch({ ...options, id: `${world.id}-own` });
    expect(own.root.split('/')[1]).not.toBe(root.split('/')[1]);
    await outcomes(own);
  });
});

test('limits and updates span ranges', async () => {
  const world = new World();
  const rows = Array.from({ length: 1010 }, (_, n) => `a${n + 10}`);
  const ran = async (options: Partial<BatchOptions>) =>
    (await world.run(rows.join(' '), { atOnce: 100, ...options }))[1].split(' ').length;
  expect([await ran({ limit: 500 }), await ran({ limit: 3 })]).toEqual([500, 3]);
  rows.reverse();
  rows.push('b1');
  expect(await ran(update)).toBe(508);
  expect(await world.run(rows.join(' '))).toEqual([rows.join(' '), '']);
}, 120_000);

test('a batch can be updated after the server has deleted it', async () => {
  const world = new World();
  await world.run('a1');
  const { workflowService, options } = cadre.client.temporal;
  await workflowService.deleteWorkflowExecution({
    namespace: options.namespace,
    workflowExecution: { workflowId: world.id },
  });
  await until(async () => (await cadre.client.openBatch(world.id)) === undefined, 100_000);
  expect(await world.run('b1 a1', update)).toEqual(['b1 a1', 'b1']);
}, 120_000);
