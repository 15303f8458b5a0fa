// Batches that stop before their end, against a real server.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sane, until } from '../../../support/cli';
import { CliStage } from '../../../support/cli-stage';
import { ONE_CALL } from '../../../support/usage';

let cli: CliStage;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.install('zod');
  cli.folder.write(
    'cadre.config.ts',
    `import { appendFileSync, existsSync } from 'node:fs';
    import { setTimeout } from 'node:timers/promises';
    import { CadreError, defineAgent, defineTask, defineTeam, step } from 'cadre';
    import { z } from 'zod';
    const note = (text) => appendFileSync('effects', text + '\\n');
    const agent = (name, act, more) => defineAgent({ name, description: name, input: z.unknown(), output: z.unknown(), act, policy: { retry: { maximumAttempts: 1 } }, ...more });
    const hold = agent('hold', ({ seat }) => seat, { compensate({ input: { seat } }) {
      if (seat === 'stuck') throw new CadreError('InputInvalid', 'cannot free the seat');
      note('free ' + seat);
    } });
    const print = agent('print', async (seat, { signal }) => {
      note('print ' + seat);
      if (seat !== 'quick' && !existsSync(seat)) await setTimeout(500_000, undefined, { signal });
      return seat;
    });
    const call = agent('call', ({ seat }, { calls }) => {
      if (seat === 'refused') throw new CadreError('ModelRefused', 'p/m answered 401: invalid key');
      return calls.run({ kind: 'model', name: 'p/m', request: {}, reserves: { tokens: 12, microUsd: 3, calls: 1 }, run: async () => seat, usageOf: () => (${JSON.stringify(ONE_CALL)}) });
    });
    const ask = agent('ask', async (_row, context) => {
      if (existsSync('repaired')) return 'repaired';
      await context.ask({ name: 'seat', question: 'Which seat?' });
      throw new Error('sold out');
    });
    const task = (name, plan) => defineTask({ name, description: name, input: z.object({ seat: z.string() }), plan });
    export default defineTeam({ agents: [hold, print, call, ask], tasks: [
      task('book', (row) => step(print, step(hold, row).output)),
      task('pay', (row) => step(print, step(call, row, { kind: 'pivot' }).output, { policy: { retry: { maximumAttempts: 3 } } })),
      task('call', (row) => step(call, row)),
      task('ask', (row) => step(ask, step(call, row).output)),
    ] });`,
  );
});

beforeEach(() => void cli.folder.write('effects', ''));
afterAll(() => cli.close());

function lines(file: string): string[] {
  return readFileSync(join(cli.folder.path, file), 'utf8').split('\n').filter(Boolean);
}

/** Writes the rows, and returns the command that runs them. */
function batch(id: string, task: string, seats: readonly string[]): string[] {
  cli.folder.write(`${id}.jsonl`, seats.map((seat) => JSON.stringify({ seat })).join('\n'));
  return ['batch', `${id}.jsonl`, '--task', task, '--id', id, '--out', `${id}.out`];
}

async function text(...args: string[]): Promise<string> {
  const ended = await cli.run(args);
  sane(ended);
  return ended.stdout;
}

async function json(...args: string[]): Promise<unknown> {
  return JSON.parse((await cli.run([...args, '--json'])).stdout);
}

test('cancel names the half-done rows, and --undo undoes them without a running worker', async () => {
  const running = cli.start([...batch('seats', 'book', ['A', 'quick', 'B', 'C']), '--at-once', '2']);
  await until(() => lines('effects').length === 3);
  const named =
    /1 completed, 0 failed\n.*2 rows are half done:\n +seats.row-1 +completed: hold; to undo: hold\n +seats.row-3/;
  expect(await text('cancel', 'seats')).toMatch(named);
  expect(await running.ended).toMatchObject({ code: 1, stdout: expect.stringMatching(named) });
  expect(lines('seats.out')).toEqual(['{"row":2,"result":"quick"}']);
  expect(await text('show', 'seats.row-1')).toContain('seats.row-1  half done');
  expect(lines('effects')).toHaveLength(3);
  expect(await text('cancel', 'seats', '--undo')).toContain('2 rows undone: 1, 3');
  expect(lines('effects').slice(3).sort()).toEqual(['free A', 'free B']);
});

test('--undo reports a row whose compensation fails, and exits with 1', async () => {
  const running = cli.start([...batch('stuck', 'book', ['A', 'stuck', 'C']), '--at-once', '2']);
  await until(() => lines('effects').length === 2);
  expect(await text('log', 'stuck.row-1')).toContain('hold');
  expect(await text('show', 'stuck.row-1', '--step', 'hold')).toBe('A\n');
  expect(await text('show', 'stuck.row-3')).toContain('not started');
  // `cli.run` would repeat the command in a new process when it needs a worker, and lose the first report.
  const undone = await cli.start(['cancel', 'stuck', '--undo', '--json']).ended;
  expect(JSON.parse(undone.stdout)).toMatchObject({
    status: 'cancelled',
    undo: { undone: [1], completed: [], failed: [], waiting: [2] },
  });
  expect(undone.code).toBe(1);
  expect((await running.ended).stdout).toContain('The batch was cancelled');
  expect(await text('show', 'stuck')).toContain('0 of 3 have ended');
  await text('log', 'stuck.row-1');
}, 180_000);

test('a budget stop keeps the finished rows, and cadre cost counts them', async () => {
  const stopped = await text(
    ...batch('paid', 'call', ['A', 'B', 'C']),
    '--at-once',
    '1',
    '--budget',
    'calls=2',
  );
  expect(stopped).toMatch(/BudgetReached.*\n.*2 completed.*\n.*larger --budget/);
  expect(lines('paid.out')).toHaveLength(2);
  expect(await text('cost', 'paid')).toMatch(/paid {2}2 calls[^]*AGENT[^]*MODEL/);
  for (const id of ['paid', 'paid.row-2']) expect(await text('budget', id)).toMatch(/calls +2 +2 /);
  expect(await json('cost', 'paid.row-2')).toMatchObject({
    total: { calls: 1 },
    steps: [{ step: 'call' }],
  });
}, 120_000);

test('a rejected key stops the batch with its cause', async () => {
  const rows = Array.from({ length: 20 }, () => 'refused');
  const cause = /ModelRefused: p\/m answered 401: invalid key[^]*To continue/;
  expect(await text(...batch('key', 'call', rows), '--at-once', '1')).toMatch(cause);
  expect(await text('show', 'key')).toMatch(cause);
}, 120_000);

test('a running batch keeps its options, and a retry waits for its end', async () => {
  const worker = await cli.worker();
  const args = batch('asks', 'ask', ['A']);
  const first = cli.start(args);
  await first.says(/0 of 1 · 1 continues as a task/);
  const second = cli.start([...args, '--at-once', '3', '--budget', 'calls=9']);
  await second.says(/batch {3}asks/);
  second.kill('SIGINT');
  expect((await second.ended).stderr).toMatch(
    /--at-once has no effect.*cadre cancel asks.*\n.*--budget has no effect/,
  );
  const retry = cli.start([...args, '--retry-failed']);
  await retry.says(/--retry-failed waits until each row/);
  await retry.says(/batch {3}asks/);

  await text('answer', 'asks.row-1', 'ask', 'A');
  await Promise.all([first.ended, retry.ended]);
  expect(await text('show', 'asks.row-1')).toMatch(/sold out\n.*thrown at .*\n.*--retry-failed/);
  expect(await json('cost', 'asks.row-1')).toMatchObject({ total: { calls: 1 } });
  cli.folder.write('repaired', '');
  await text(...args, '--retry-failed');
  expect(await text('show', 'asks.row-1', '--result')).toBe('repaired\n');
  expect(await text('log', 'asks.row-1')).not.toContain('sold out');
  worker.kill('SIGTERM');
  await worker.ended;
}, 240_000);

test('--undo after a killed worker completes a row that is past its pivot, and starts no other', async () => {
  const running = cli.start(batch('pivot', 'pay', ['window', 'B']).concat('--at-once', '1'));
  await until(() => lines('effects').length === 1);
  running.kill('SIGKILL');
  await running.ended;
  cli.folder.write('window', '');
  expect(await json('cancel', 'pivot', '--undo')).toMatchObject({
    completed: 1,
    undo: { undone: [], completed: [1] },
  });
}, 120_000);
