// Budgets of batches, with real processes. A file lists the calls that were paid.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { BatchHandle, BatchOptions } from '../../../src/features/batch/client';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { AccountState } from '../../../src/core/budget/account';
import { type CliProcess, ROOT, until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';

jest.setTimeout(300_000);

let cli: CliStage;
let client: CadreClient;
let workers: CliProcess[] = [];
let teams = 0;

/** A call reserves 100 tokens and uses 10. A gated call ends when the file `open` exists. */
const source = (folder: string): string => `
const { appendFileSync, existsSync } = require('node:fs');
const { setTimeout } = require('node:timers/promises');
const { defineAgent, defineTask, defineTeam, step } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const anything = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const usage = { model: 'p/m', tokens: 10, microUsd: 0, calls: 1, inputTokens: 10, cachedTokens: 0, outputTokens: 0, unseen: 0 };
const paid = defineAgent({
  name: 'paid', description: 'calls a model', input: anything, output: anything,
  act: (row, { calls, signal }) => calls.run({
    kind: 'model', name: 'p/m', request: row, reserves: { tokens: 100, microUsd: 0, calls: 1 }, usageOf: () => usage,
    async run() {
      appendFileSync(${JSON.stringify(join(folder, 'paid'))}, '.');
      while (row.gated && !existsSync(${JSON.stringify(join(folder, 'open'))})) await setTimeout(50, 0, { signal });
      return row;
    },
  }),
});
const task = (name, plan) => defineTask({ name, description: name, input: anything, plan });
const tasks = [
  task('once', (row) => step(paid, row)),
  task('twice', (row) => step(paid, step(paid, row).output, row.n === 5 ? { approval: true } : {})),
];
module.exports = defineTeam({ leadership: 'server', agents: [paid], tasks });
`;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.write('cadre.config.js', source(cli.folder.path));
});
afterAll(() => cli.close());

// Each test has its own team, and so its own accounts.
beforeEach(async () => {
  for (const file of ['paid', 'open']) rmSync(join(cli.folder.path, file), { force: true });
  client = await cli.client(`team-${++teams}`);
  workers = [];
});

afterEach(async () => {
  for (const worker of workers) worker.kill('SIGKILL');
  await Promise.all(workers.map(({ ended }) => ended));
});

function startWorker(): void {
  workers.push(cli.start(['worker', '--grace', '0', '--cadre', client.cadre]));
}

function paid(): number {
  const file = join(cli.folder.path, 'paid');
  return existsSync(file) ? readFileSync(file).length : 0;
}

async function account(): Promise<AccountState> {
  let state: AccountState | undefined;
  await until(async () => (state = (await client.budgets.list())[0]?.state) !== undefined);
  return state as AccountState;
}

function batchOf(
  length: number,
  options: Partial<BatchOptions>,
  gatedFrom = Infinity,
): () => Promise<BatchHandle> {
  const rows = Array.from({ length }, (_, n) => ({ n, gated: n >= gatedFrom }));
  return () => client.batch({ id: `rows-${teams}`, task: 'once', rows, atOnce: 10, ...options });
}

async function completed(batch: BatchHandle): Promise<number> {
  let count = 0;
  for await (const { kind } of batch) if (kind === 'completed') count += 1;
  return count;
}

/**
 * Starts 200 rows, and returns when 100 have ended and the next 10 are in their calls. The default budget has no
 * room for more than a repetition of those 10. With 10,000 calls, those 10 have drawn from a block.
 */
async function halfDone(calls = 210): Promise<BatchHandle> {
  startWorker();
  const batch = await batchOf(200, { budget: { calls } }, 100)();
  await until(() => paid() === 110);
  return batch;
}

test.each([
  ['SIGKILL', 210],
  ['SIGTERM', 210],
  ['SIGKILL', 10_000],
  ['SIGTERM', 10_000],
] as const)(
  'after %s, only interrupted calls count their reservation, and a budget of %i calls is enough',
  async (signal, calls) => {
    const batch = await halfDone(calls);
    workers[0]?.kill(signal);
    await workers[0]?.ended;
    cli.folder.write('open', '');
    startWorker();
    expect(await completed(batch)).toBe(200);
    expect(paid()).toBe(210);
    const killed = { used: { calls: 200, tokens: 2000 }, reserved: { calls: 10, tokens: 1000 } };
    const aborted = { used: { calls: 210, tokens: 3000 }, reserved: { calls: 0, tokens: 0 } };
    expect(await account()).toMatchObject(signal === 'SIGKILL' ? killed : aborted);
  },
);

test.each([false, true])(
  'after a batch is cancelled, only interrupted calls count their reservation (killed: %s)',
  async (kills) => {
    const batch = await halfDone(10_000);
    if (kills) workers[0]?.kill('SIGKILL');
    await batch.cancel();
    if (kills) startWorker();
    await until(async () => (await batch.status()).status !== 'running');
    const killed = { used: { calls: 100, tokens: 1000 }, reserved: { calls: 10 } };
    const aborted = { used: { calls: 110, tokens: 2000 }, reserved: { calls: 0 } };
    expect(await account()).toMatchObject(kills ? killed : aborted);
  },
);

test('the calls of a row that continues as a task count once', async () => {
  startWorker();
  const batch = await batchOf(50, { task: 'twice', budget: { tokens: 1e6 } })();
  const row = client.task(`${batch.id}.row-6`);
  let hash: string | undefined;
  await until(async () => (hash = (await row.question('paid-2').catch(() => undefined))?.hash) !== undefined);
  await row.answer('paid-2', 'yes', { hash: hash as string });
  expect(await completed(batch)).toBe(50);
  expect(paid()).toBe(100);
  expect(await account()).toMatchObject({ used: { calls: 100, tokens: 1000 }, reserved: { tokens: 0 } });
});

test('concurrent ranges use a budget to its last call, and continue with a budget that just fits', async () => {
  startWorker();
  startWorker();
  const within = (calls: number) => batchOf(1000, { atOnce: 200, budget: { calls } })();
  await expect(completed(await within(800))).rejects.toMatchObject({ type: 'BudgetReached' });
  const { used, reserved } = await account();
  expect(paid()).toBe(800);
  expect(used.calls + reserved.calls).toBe(800);
  expect(await completed(await within(1000 + reserved.calls))).toBe(1000);
  expect(paid()).toBe(1000 + reserved.calls);
  expect(await account()).toMatchObject({ used: { calls: 1000 }, reserved });
});
