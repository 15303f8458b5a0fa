// Narrows previews with a real server and a worker. Each test has its own tenant.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ApplicationFailure } from '@temporalio/common';
import { z } from 'zod';
import { defineAgent, defineTask } from '../../../src';
import type { CadreClient } from '../../../src/assembly/cadre-client';
import type { TaskSelection } from '../../../src/core/task/selection';
import type { PreviewWithEffects } from '../../../src/features/undo/core/selection-undo';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { CliStage } from '../../support/cli-stage';
import { startStageWorker } from '../../support/stage-worker';
import { SOAK } from '../../support/size';

const undone: number[] = [];
const refused = new Set<number>();
const common = {
  description: 'Serves an order',
  input: z.object({ dollars: z.number() }),
  output: z.string(),
};
const refund = defineAgent({
  ...common,
  name: 'refund',
  act({ dollars }) {
    if (refused.has(dollars)) throw ApplicationFailure.nonRetryable('closed');
    return 'paid';
  },
  compensate: ({ input, output }) => void (output && undone.push(input.dollars)),
});
const mail = defineAgent({ ...common, name: 'mail', act: () => 'sent' });
const serve = defineTask({
  name: 'serve',
  description: 'Refunds each amount, and sends a mail. 0 waits for a message',
  input: z.object({ amounts: z.array(z.number()) }),
  async run({ amounts }, { call, receive }) {
    for (const dollars of amounts) await (dollars === 0 ? receive('go') : call(refund, { dollars }));
    return amounts.some((dollars) => dollars > 0) ? call(mail, { dollars: 0 }) : 'idle';
  },
});
const queued = defineTask({
  name: 'queued',
  description: 'Refunds one amount at a time, and only sends a mail for 0',
  input: common.input,
  queue: () => 'account',
  run: (given, { call }) => call(given.dollars === 0 ? mail : refund, given),
});

let cli: CliStage;
let client: CadreClient;
let stopWorker: () => Promise<void>;

beforeAll(async () => {
  installRuntime('ERROR');
  cli = await CliStage.start();
  client = await cli.client();
  stopWorker = await startStageWorker(cli, client, { agents: [refund, mail], tasks: [serve, queued] });
});
afterAll(async () => {
  await stopWorker();
  await cli.close();
});
beforeEach(() => void (undone.length = 0));

async function complete(tenant: string, tasks: Record<string, number[]>): Promise<void> {
  for (const [id, amounts] of Object.entries(tasks))
    await (await client.start('serve', { amounts }, { id, tenant })).result();
}

/** Waits until the server's list has caught up. */
async function preview(selection: TaskSelection, runs: number, left = 0): Promise<PreviewWithEffects> {
  await until(async () => {
    const found = await client.previewUndo(selection);
    return found.runs.length === runs && found.left.length === left;
  }, 60_000);
  return client.previewUndo(selection);
}

const idsOf = (items: readonly { readonly id: string }[]): string[] => items.map(({ id }) => id);
const kindsOf = ({ warnings }: PreviewWithEffects): string[] => warnings.map(({ kind }) => kind);

test('exactly the runs with all their rows are kept, and later work is never added', async () => {
  const selection = { tenant: 'rules' };
  await complete('rules', { one: [1], two: [2, 3] });
  const open = await client.start('serve', { amounts: [4, 0] }, { id: 'open', tenant: 'rules' });
  await until(async () => (await preview(selection, 2, 1)).effects.length === 6, 60_000);
  const first = await client.previewUndo(selection);
  await open.send('go');
  await open.result();
  await complete('rules', { later: [5] });
  await preview(selection, 4);

  // The last row is the refund of the task that still ran.
  const subsets = SOAK ? [...Array(2 ** 5).keys()] : [0, 0b111, 0b11000, 0b11110, 0b11011, 0b01111, 0b11111];
  for (const subset of subsets) {
    const kept = first.effects.filter((_, index) => index === 5 || subset & (1 << index));
    const isWhole = (id: string): boolean =>
      first.effects.every((row) => row.run !== id || kept.includes(row));
    const narrowed = await client.previewUndo(selection, { only: idsOf(kept) });
    expect(idsOf(narrowed.runs)).toEqual(idsOf(first.runs).filter(isWhole));
    expect(idsOf(narrowed.effects)).toEqual(idsOf(kept.filter(({ run }) => isWhole(run))));
    expect(kindsOf(narrowed).includes('nothingRemoved')).toBe(kept.length === 6);
    expect(narrowed.effects.at(-1)).toMatchObject({ run: 'open', outcome: 'stays' });
    expect(narrowed.token).not.toBe(first.token);
  }

  expect((await client.previewUndo(selection, { only: [] })).runs).toEqual([]);
  const refunds = first.effects.filter(({ tool }) => tool === 'refund');
  const narrowed = await client.previewUndo(selection, { only: idsOf(refunds.slice(1)) });
  expect(kindsOf(narrowed)).toEqual(['partlyRemoved', 'stayingRowRemoved', 'wholeRunsAvailable']);
  expect(narrowed.left).toMatchObject([
    { id: 'two', reason: 'refused', hasRemovedRows: true },
    { id: 'one', reason: 'refused', hasRemovedRows: true },
    { id: 'open', reason: 'running' },
  ]);
});

test('a run that is left out counts as later work, and a kept mail stays in the totals', async () => {
  const selection = { tenant: 'later' };
  for (const [id, dollars] of Object.entries({ mailed: 0, bad: 975, good: 40 }))
    await (await client.start('queued', { dollars }, { id, ...selection })).result();
  const first = await preview(selection, 2, 1);
  const only = idsOf(first.effects.filter(({ run }) => run !== 'good'));
  const { warnings, stays } = await client.previewUndo(selection, { only });
  expect(first.warnings).toEqual([]);
  expect(warnings).toMatchObject([{ message: expect.stringContaining('good') }]);
  expect(stays).toMatchObject([{ name: 'mail', count: 1 }]);
});

test('unknown ids, another selection and a misspelled or misplaced option are refused', async () => {
  const selection = { tenant: 'ids' };
  await complete('ids', { known: [1] });
  const only = idsOf((await preview(selection, 1)).effects);
  const others = idsOf((await client.previewUndo({ ...selection, task: 'serve' })).effects);
  const [id = ''] = only;
  const wrong: [TaskSelection, object][] = [
    [selection, { only: [...only, id.replace(/.{12}$/, '0'.repeat(12))] }],
    [selection, { only: [id.replace(/-.{20}/, `-${'0'.repeat(20)}`)] }],
    [selection, { only: [...only, 'known'] }],
    [selection, { only: [...only, ...others] }],
    [selection, { only: id }],
    [selection, { ony: only }],
    [selection, { wholeRuns: true }],
    [selection, { only, wholeRuns: 'no' }],
    [{ tenant: 'other' }, { only }],
  ];
  for (const [given, options] of wrong)
    await expect(client.previewUndo(given, options)).rejects.toMatchObject({ type: 'InputInvalid' });
  const misplaced = { token: (await client.previewUndo(selection)).token, only: [] };
  await expect(client.undo(selection, misplaced)).rejects.toMatchObject({ type: 'InputInvalid' });
});

test('a batch that has run again since the first preview is left out', async () => {
  const options = { id: 'rows', task: 'serve', tenant: 'rows', rows: [{ amounts: [7] }, { amounts: [8] }] };
  refused.add(8);
  for await (const _ of await client.batch(options));
  const { effects } = await preview({ tenant: 'rows' }, 1);
  refused.clear();
  for await (const _ of await client.batch({ ...options, retryFailed: true }));
  expect(await client.previewUndo({ tenant: 'rows' }, { only: idsOf(effects) })).toMatchObject({
    runs: [],
    left: [{ id: 'rows', message: expect.stringContaining('has changed') }],
  });
});

test('a file can be narrowed twice, and the printed command undoes only its runs', async () => {
  await complete('file', { right: [40], wrong: [975], also: [41] });
  const { token } = await preview({ tenant: 'file' }, 3);
  const [all, fewer] = [join(cli.folder.path, 'all.csv'), join(cli.folder.path, 'fewer.csv')];
  const removeRow = (path: string, dollars: number): void =>
    writeFileSync(path, readFileSync(path, 'utf8').replace(new RegExp(`.*:${dollars}}"\r\n`), ''));
  await cli.run(['undo', '--tenant', 'file', '--out', all]);
  removeRow(all, 40);
  expect((await cli.run(['undo', '--only', all, '--yes', '--token', token])).code).toBe(2);
  expect((await cli.run(['undo', '--only', all, '--out', all])).code).toBe(2);
  const { stdout } = await cli.run(['undo', '--only', all, '--out', fewer, '--token', token]);
  expect(stdout).toContain('right: it is left out');
  removeRow(fewer, 41);
  const last = await cli.run(['undo', '--only', fewer, '--no-worker']);
  const command = /cadre (undo .* --yes .*)/.exec(last.stdout)?.[1]?.split(' ') ?? [];
  expect([(await cli.run(command)).code, undone]).toEqual([0, [975]]);
});

test('a filter for the wrong amount offers whole runs, and those are exactly the runs with a kept row', async () => {
  const selection = { tenant: 'whole' };
  await complete('whole', { fine: [40], mixed: [975, 42] });
  const { effects } = await preview(selection, 2);
  const only = idsOf(effects.filter(({ input }) => JSON.stringify(input).includes('975')));
  const narrowed = await client.previewUndo(selection, { only, wholeRuns: true });
  expect([idsOf(narrowed.runs), kindsOf(narrowed)]).toEqual([['mixed'], ['removedRowsUndone']]);
  const file = join(cli.folder.path, 'filtered.csv');
  writeFileSync(file, ['id', ...only].join('\n'));
  expect((await cli.run(['undo', '--only', file])).stdout).toContain('--whole-runs');
  const { stdout } = await cli.run(['undo', '--only', file, '--whole-runs', '--no-worker', '--json']);
  const command = /cadre (undo .* --token \w+)/.exec(stdout)?.[1]?.split(' ') ?? [];
  expect([(await cli.run(command)).code, undone]).toEqual([0, [42, 975]]);
});

test('the preview names work that began earlier and acted within the range', async () => {
  const start = (id: string, amounts: number[]) =>
    client.start('serve', { amounts }, { id, tenant: 'range' });
  await complete('range', { ended: [1] });
  const waiting = [await start('acts', [0, 2]), await start('idle', [0])];
  const since = Date.now() + 1;
  await until(() => Date.now() > since);
  // The list shows an ended task as running for a moment.
  await until(async () => {
    const statuses: string[] = [];
    for await (const { status } of client.list({ tenant: 'range' })) statuses.push(status);
    return statuses.join() === 'running,running,completed';
  }, 60_000);
  const { stdout } = await cli.run(['cancel', '--tenant', 'range', '--since', new Date(since).toISOString()]);
  expect(stdout).toContain('2 running tasks began before the range');
  for (const task of waiting) await task.send('go');
  for (const task of waiting) await task.result();
  await preview({ tenant: 'range' }, 2, 1);
  const selection = { tenant: 'range', since };
  expect(await client.previewUndo(selection)).toMatchObject({
    runs: [],
    warnings: [{ kind: 'earlierWork', run: 'acts', message: expect.stringContaining('2 effects') }],
  });
  expect(kindsOf(await client.previewUndo({ ...selection, until: since }))).toEqual([]);
  expect(kindsOf(await client.previewUndo({ ...selection, tenant: 'other' }))).toEqual([]);
});

test('a range beyond the retention gets a warning', async () => {
  expect(kindsOf(await client.previewUndo({ tenant: 'none', since: '400d' }))).toEqual(['retention']);
  expect(kindsOf(await client.previewUndo({ tenant: 'none', since: '1h' }))).toEqual([]);
  expect((await cli.run(['list', '--tenant', 'none', '--since', '400d'])).stdout).toContain('retention');
});
