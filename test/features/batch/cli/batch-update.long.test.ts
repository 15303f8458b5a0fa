// `cadre batch` with --check, --limit and --update, against a real server.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeWorkbook } from '../client/make-workbook';
import { CliStage } from '../../../support/cli-stage';

let cli: CliStage;

const config = (description: string): string => `import { appendFileSync } from 'node:fs';
  import { defineAgent, defineTask, defineTeam, step } from 'cadre';
  import { z } from 'zod';
  const agent = (name, act) => defineAgent({ name, description: '${description}', input: z.unknown(), output: z.unknown(), act, policy: { retry: { maximumAttempts: 2, initialInterval: '1ms' } } });
  const greet = agent('greet', (id) => (appendFileSync('greeted', id), id));
  const pay = agent('pay', ({ id, n }) => {
    if (n === 666) process.kill(process.pid, 'SIGKILL');
    if (n < 0) throw new Error('declined');
    return id + n;
  });
  export default defineTeam({ agents: [greet, pay], tasks: [
    defineTask({ name: 'pay', description: 'Pays', input: z.object({ id: z.string(), n: z.number() }), plan: ({ id, n }) => step(pay, { id: step(greet, id).output, n }) }),
  ] });`;

beforeAll(async () => {
  cli = await CliStage.start();
  cli.folder.install('zod');
  cli.folder.write('cadre.config.ts', config('first'));
});

afterAll(() => cli.close());

function batch(file: string, rows: string, ...flags: string[]) {
  cli.folder.write(file, `id,n\n${rows.replaceAll(' ', '\n')}\n`);
  cli.folder.write('greeted', '');
  return cli.run(['batch', file, '--task', 'pay', ...flags]);
}

const read = (file: string): string => readFileSync(join(cli.folder.path, file), 'utf8');

test('--check groups the invalid rows and runs nothing', async () => {
  const { code, stdout, stderr } = await batch(
    'check.csv',
    'a,1 b,two c,three',
    '--check',
    '--json',
    '--limit',
    '1',
  );
  expect([code, read('greeted')]).toEqual([1, '']);
  expect(JSON.parse(stdout)).toMatchObject({
    rows: 3,
    invalid: 2,
    problems: [{ rows: [2, 3], places: ['line 3', 'line 4'] }],
  });
  expect(stderr).toContain('--limit has no effect with --check');
});

test('--encoding applies to the check, the batch and an evaluation', async () => {
  writeFileSync(join(cli.folder.path, 'excel.csv'), 'id,n,expected\r\nü,1,ü1\r\n', 'latin1');
  const run = (command: string, ...flags: string[]) =>
    cli.run([command, 'excel.csv', '--task', 'pay', ...flags]);
  const refused = await run('batch');
  expect([refused.code, refused.stdout + refused.stderr]).toEqual([
    2,
    expect.stringMatching(/excel\.csv is not valid UTF-8 in line 2.*--encoding windows-1252/),
  ]);
  const flags = ['--encoding', 'windows-1252'];
  expect(await run('batch', '--check', ...flags)).toMatchObject({ code: 0 });
  expect(await run('batch', ...flags)).toMatchObject({ code: 0 });
  expect(read('excel.csv.results.jsonl')).toContain('"ü1"');
  expect(await run('eval', '--min', '1', '--allow-writes', ...flags)).toMatchObject({ code: 0 });
});

test('a corrected file continues its paused batch, and the first line says so', async () => {
  const first = await batch('rows.csv', 'a,1 b,-1 c,x', '--limit', '2');
  expect(first.stdout).toMatch(
    /^.*3 rows, new\n[^]*1 of 3 rows is invalid[^]*Paused after 2 of 3 rows[^]*Estimate for the 1 remaining row/,
  );
  cli.folder.write('cadre.config.ts', config('second'));
  const second = await batch('rows.csv', 'c,3 a,5 b,2', '--update', '--out', 'out.csv');
  expect(second.stdout).toMatch(
    /^.*continued \(2 changed, 1 outdated\); the agents or tasks have changed[^]*still stand: 2\n/,
  );
  expect(read('greeted')).toBe('c');
  expect(read('out.csv')).toMatch(/c,3,.*c3[^]*a,1,.*a1[^]*b,2,.*b2/);
});

test('a changed file is refused with the id of its earlier batch, and --update needs one', async () => {
  expect(await batch('again.csv', 'k,1', '--update')).toMatchObject({ code: 2 });
  const { batch: id } = JSON.parse((await batch('again.csv', 'k,1', '--json')).stdout) as { batch: string };
  await batch('again.csv', 'k,1 l,1', '--update');
  expect((await batch('copy.csv', 'k,1 l,1')).stdout).toContain(`${id}: 2 rows, already done; same agents`);
  const changed = await batch('again.csv', 'k,2');
  expect(changed.code).not.toBe(0);
  expect(changed.stdout + changed.stderr).toContain(`--update --id ${id}`);
  const other = await batch('again.csv', 'm,7', '--json');
  expect(JSON.parse(other.stdout)).toMatchObject({ start: { kind: 'new', earlier: id } });
}, 120_000);

test('an update after a crash runs no row with its old input', async () => {
  expect(await batch('crash.csv', 'p,1 q,666 r,1', '--at-once', '1')).toMatchObject({ signal: 'SIGKILL' });
  expect(await batch('crash.csv', 'p,1 q,2 r,2', '--rerun-changed')).toMatchObject({ code: 0 });
  expect(read('greeted')).toBe('r');
  expect(read('crash.csv.results.jsonl')).toMatch(/p1[^]*q2[^]*r2/);
}, 120_000);

test('a renamed file is refused before its batch starts, and continues the earlier one', async () => {
  const { batch: id } = JSON.parse((await batch('may.csv', 's,1', '--json')).stdout) as { batch: string };
  const copy = await batch('may (1).csv', 's,1 t,1');
  expect([copy.code, copy.stdout + copy.stderr]).toEqual([1, expect.stringContaining(`--update --id ${id}`)]);
  expect(await batch('may (1).csv', 's,1 t,1', '--update', '--id', id)).toMatchObject({ code: 0 });
  expect(read('greeted')).toBe('t');
}, 120_000);

test('each sheet of a workbook is its own file, and --accept-line runs a line like a total', async () => {
  const header = ['id', 'n'];
  const sheets = { May: [header, ['u', 1]], June: [header, ['u', 2], ['Sum', 3]] };
  writeFileSync(join(cli.folder.path, 'months.xlsx'), makeWorkbook(sheets));
  const run = (...flags: string[]) => cli.run(['batch', 'months.xlsx', '--task', 'pay', ...flags]);
  expect(await run('--sheet', 'May')).toMatchObject({ code: 0 });
  expect(await run('--sheet', 'June', '--check')).toMatchObject({ code: 2 });
  expect(await run('--sheet', 'June', '--accept-line', '3')).toMatchObject({ code: 0 });
  expect(read('months.xlsx.results.jsonl')).toMatch(/u2[^]*Sum3/);
}, 120_000);
