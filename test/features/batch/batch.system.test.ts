// Batches on a real server: what becomes of each kind of row.
import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { step } from '../../../src/activities/tasks/step';
import type { BatchHandle, RowResult } from '../../../src/features/batch/client';
import { waitForClose } from '../../../src/features/batch/client/wait-for-close';
import type { TaskSummary } from '../../../src/client/task/list-tasks';
import { agent } from '../../support/agents';
import { until } from '../../support/cli';
import { ONE_CALL } from '../../support/usage';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const runs: string[] = [];
let fails = true;

const read = agent('read', (input, { task }) => {
  runs.push(`read ${task.split('-').at(-1)}`);
  return (input as { text: string }).text;
});
const classify = agent('classify', async (text, context) => {
  if (text === 'broken' && fails) throw new Error('no');
  if (text !== 'unclear') return `class of ${String(text)}`;
  return (await context.ask({ name: 'class', question: 'Which class?' })).answer;
});
const paid = agent('paid', (input, { calls }) =>
  calls.run({
    kind: 'model',
    name: 'p/m',
    request: input,
    reserves: { tokens: 12, microUsd: 3, calls: 1 },
    run: () => Promise.resolve(input),
    usageOf: () => ONE_CALL,
  }),
);
const asking = defineTask({
  name: 'asking',
  description: 'asks a model',
  input: z.unknown(),
  plan: (row) => step(paid, row),
});
/** A provider that accepts `accepted` calls at once. */
const provider = { accepted: 100, duration: 100, calls: 0, running: 0, most: 0, rejected: 0 };
const limited = defineAgent({
  name: 'limited',
  description: 'calls the provider',
  input: z.unknown(),
  output: z.null(),
  policy: { breaker: {}, retry: { maximumAttempts: 1 } },
  async act() {
    if (provider.running >= provider.accepted) {
      provider.rejected += 1;
      throw Object.assign(new Error('too many requests'), { status: 429 });
    }
    provider.running += 1;
    provider.most = Math.max(provider.most, provider.running);
    // Calls of equal length end in waves. The limit may then stop rising when only a few calls wait.
    provider.calls += 1;
    await delay(provider.duration * (0.5 + ((provider.calls * 7) % 23) / 23));
    provider.running -= 1;
    return null;
  },
});
const calling = defineTask({
  name: 'calling',
  description: 'calls the provider',
  input: z.unknown(),
  plan: (row) => step(limited, row),
});
const policy = { retry: { maximumAttempts: 2, initialInterval: 1 } };
const tickets = defineTask({
  name: 'tickets',
  description: 'classifies a ticket',
  input: z.object({ text: z.string() }),
  plan: (ticket) => step(classify, step(read, ticket).output, { policy }),
});

let cadre: ServerCadre;
beforeAll(async () => {
  cadre = await startServerCadre([read, classify, paid, limited], { tasks: [tickets, asking, calling] });
});
afterAll(() => cadre.close());

async function resultsOf(batch: BatchHandle): Promise<RowResult[]> {
  const results: RowResult[] = [];
  for await (const result of batch) results.push(result);
  return results;
}

const ROWS = [
  { id: 'T-1', text: 'invoice' },
  { id: 'T-2', text: 'broken' },
  { id: 'T-3' },
  { text: 'delivery' },
];

test('a failed row does not affect others, and runs again without its completed steps', async () => {
  const batch = await cadre.client.batch({ task: 'tickets', rows: ROWS });
  const [invoice, broken, wrong, delivery] = await resultsOf(batch);
  expect(invoice).toEqual({ row: 1, id: 'T-1', usage: [], kind: 'completed', output: 'class of invoice' });
  expect(broken).toMatchObject({ row: 2, id: 'T-2', kind: 'failed', failure: { message: 'no' } });
  expect(wrong).toMatchObject({ row: 3, kind: 'failed', failure: { type: 'InputInvalid' } });
  expect(delivery).toEqual({ row: 4, usage: [], kind: 'completed', output: 'class of delivery' });
  const counts = { rows: 4, completed: 2, failed: 2, tasks: 0 };
  expect(await batch.status()).toMatchObject({ ...counts, status: 'completed' });
  const row = await (await cadre.client.openBatch(batch.id))?.row(2);
  expect(row?.result).toEqual(broken);
  expect(row?.events.flatMap(({ events }) => events.map(({ type }) => type))).toEqual([
    'taskStarted',
    'planned',
    'stepScheduled',
    'stepCompleted',
    'stepScheduled',
    'stepFailed',
  ]);

  fails = false;
  runs.splice(0);
  const again = await cadre.client.batch({ task: 'tickets', rows: ROWS, retryFailed: true });
  expect(again.id).toBe(batch.id);
  const results = await resultsOf(again);
  expect(results.map(({ kind }) => kind)).toEqual(['completed', 'completed', 'failed', 'completed']);
  expect(results[1]).toMatchObject({ output: 'class of broken' });
  expect(runs).toEqual([]);

  // The workflow may still run for a moment after its last result.
  const third = await cadre.client.batch({ task: 'tickets', rows: ROWS, retryFailed: true });
  expect(third.retries).toBe(2);
  expect(await resultsOf(third)).toEqual(results);

  const summaries = async () => {
    const found: TaskSummary[] = [];
    for await (const summary of cadre.client.list()) if (summary.id === batch.id) found.push(summary);
    return found;
  };
  // The server lists the end of the last run after a moment.
  let listed: TaskSummary[] = [];
  await until(async () => (listed = await summaries())[0]?.rows?.completed === 3);
  expect(listed).toMatchObject([{ kind: 'batch', rows: { completed: 3, failed: 1, tasks: 0 } }]);
});

test('a row whose agent asks a person continues as a task, and its result comes last', async () => {
  const rows = [{ text: 'unclear' }, { text: 'invoice' }];
  const batch = await cadre.client.batch({ task: 'tickets', rows, id: 'asking' });
  const results = resultsOf(batch);
  const task = cadre.client.task('asking.row-1');
  let hash = '';
  await until(async () => {
    hash = (await task.question('classify').catch(() => ({ hash }))).hash;
    return hash !== '';
  });
  runs.splice(0);
  await task.answer('classify', 'complaint', { hash });
  expect(await results).toEqual([
    { row: 2, usage: [], kind: 'completed', output: 'class of invoice' },
    { row: 1, usage: [], kind: 'completed', output: 'complaint' },
  ]);
  expect(runs).toEqual([]);
  const questions: string[] = [];
  for await (const part of task.parts()) if (part.type === 'question') questions.push(part.hash);
  expect(questions).toEqual([hash]);
});

test('a batch is refused before it starts if its id, rows or number at once are wrong', async () => {
  const start = (options: object) => cadre.client.batch({ task: 'tickets', rows: ROWS, ...options });
  await expect(start({ rows: [] })).rejects.toThrow('The batch has no rows');
  await expect(start({ atOnce: 0 })).rejects.toThrow('Expected `atOnce`');
  await expect(start({ rows: [{ text: 'x'.repeat(2 ** 20) }] })).rejects.toThrow(/^Row 1 has \d+ bytes/);
  await start({ id: 'taken' });
  await expect(start({ id: 'taken', rows: [{ text: 'other' }] })).rejects.toThrow('"taken" exists');
});

test('a batch stops at its budget, and continues with a larger one without paying again', async () => {
  const rows = Array.from({ length: 10 }, (_, n) => ({ n }));
  const start = (calls: number) => cadre.client.batch({ task: 'asking', rows, atOnce: 1, budget: { calls } });
  await expect(resultsOf(await start(4))).rejects.toMatchObject({ type: 'BudgetReached' });
  const batch = await start(10);
  const results = await resultsOf(batch);
  expect(results.map(({ kind }) => kind)).toEqual(rows.map(() => 'completed'));
  expect(results[0]?.usage).toEqual([ONE_CALL]);
  // The server lists the end of the second run after a moment. The first run made only 4 calls.
  await until(async () => ((await cadre.client.cost()).costs[0]?.calls ?? 0) >= 10);
  const { costs } = await cadre.client.cost();
  expect(costs).toMatchObject([{ key: 'paid', calls: 10, tokens: 120 }]);
});

test('a batch slows down at a rate limit, and speeds up when the limit is lifted', async () => {
  provider.accepted = 2;
  const rows = Array.from({ length: 1000 }, (_, n) => ({ n }));
  const batch = await cadre.client.batch({ task: 'calling', rows, atOnce: 40 });
  const results = resultsOf(batch);
  await until(() => provider.rejected > 0);
  await delay(3000);
  expect(provider.most).toBe(2);
  // On a slow machine, a short call ends before the 40th has started.
  Object.assign(provider, { accepted: 100, duration: 1000 });
  await until(() => provider.most === 40);
  provider.duration = 0;
  expect(new Set((await results).map(({ kind }) => kind))).toEqual(new Set(['completed']));
  // 38 calls at the start, and a few that tried whether the provider accepts more.
  expect(provider.rejected).toBeLessThan(50);
});

test('a batch can be cancelled while its rows wait for a provider', async () => {
  provider.accepted = 0;
  const batch = await cadre.client.batch({ task: 'calling', rows: ROWS, id: 'waiting' });
  const { rejected } = provider;
  await until(() => Promise.resolve(provider.rejected > rejected));
  await batch.cancel();
  await until(async () => (await batch.status()).status !== 'running');
  expect(await batch.status()).toMatchObject({ status: 'cancelled', completed: 0, failed: 0 });
});

test('a client waits for the close of a batch, or until its signal aborts', async () => {
  provider.accepted = 0;
  const batch = await cadre.client.batch({ task: 'calling', rows: ROWS, id: 'watched' });
  const stop = new AbortController();
  const wait = (signal: AbortSignal) => waitForClose(cadre.client.temporal, batch.id, signal);
  const [aborted, closed] = [
    wait(stop.signal),
    wait(new AbortController().signal).then(() => batch.status()),
  ];
  const { rejected } = provider;
  await until(() => provider.rejected > rejected);
  stop.abort();
  await expect(aborted).rejects.toThrow(/cancel|abort/i);
  await batch.cancel();
  expect(await closed).toMatchObject({ status: 'cancelled' });
});
