// Writes the rows of a preview as a table, and reads their ids as spreadsheets save them.
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as Papa from 'papaparse';
import { readRowIds } from '../../../../src/features/undo/cli/read-row-ids';
import { writeEffects } from '../../../../src/features/undo/cli/write-effects';
import { type EffectRow, effectId } from '../../../../src/features/undo/core/effect-rows';

const folder = mkdtempSync(join(tmpdir(), 'cadre-effects-'));
const path = join(folder, 'rows.csv');
afterAll(() => rmSync(folder, { recursive: true }));

const idOf = (row: number): string => effectId('c5d042aa1a3947cb0a85', `${row}`.padStart(12, '0'));
const [a, b, c] = [idOf(0), idOf(1), idOf(2)];

async function write(...inputs: unknown[]): Promise<Record<string, string>[]> {
  const common = { run: 'r', time: 0, user: 'Zoë', tool: 'refund', outcome: 'undone' } as const;
  await writeEffects(
    path,
    inputs.map((input, row): EffectRow => ({ ...common, id: idOf(row), input })),
  );
  return Papa.parse<Record<string, string>>(readFileSync(path, 'utf8'), {
    header: true,
    skipEmptyLines: true,
  }).data;
}

function read(content: string | Buffer, warn: (message: string) => void = () => {}): Promise<string[]> {
  writeFileSync(path, content);
  return readRowIds(path, warn);
}

test('each field of an input has a column, in a private file with a byte-order mark', async () => {
  const input = { dollars: -412.5, to: { mail: 'zoe@example.com' }, note: 'One, "two";\nthree' };
  expect(await write(input)).toMatchObject([
    {
      id: a,
      time: '1970-01-01T00:00:00.000Z',
      user: 'Zoë',
      'input.dollars': '-412.5',
      'input.to.mail': 'zoe@example.com',
      'input.note': input.note,
      input: JSON.stringify(input),
    },
  ]);
  expect([readFileSync(path, 'utf8')[0], statSync(path).mode & 0o077]).toEqual(['\uFEFF', 0]);
});

test('a text that a spreadsheet would evaluate or convert gets an apostrophe', async () => {
  const formulas = ['=1+1', ' =A1', '+49 170 1', '-x', '@SUM(A1)', '\tx', "'a"];
  const values = ['007', '12345678901234567890', 1234567890123, '1.10', '1e5', '1-2', 'MARCH1', '5%', 'TRUE'];
  const plain = ['975', '40.5', 'order 7', 'May I?', true];
  const rows = await write(...[...formulas, ...values, ...plain].map((value) => ({ value })));
  expect(rows.map((row) => row['input.value'])).toEqual([
    ...[...formulas, ...values].map((value) => `'${value}`),
    ...plain.map(String),
  ]);
});

test('no cell is a formula if a spreadsheet splits at semicolons', async () => {
  await write({ note: 'Late;=2+2;sorry' }, { note: 'Dear team,\n=3+3\nBye' }, { note: '\t=1' });
  expect(readFileSync(path, 'utf8')).not.toMatch(/[;\t\n]=/);
});

test('a file with long texts and control characters can be read again', async () => {
  const rows = await write({ text: 'x'.repeat(2_000_000) }, '\0'.repeat(9000), { text: `\n${idOf(9)},` });
  expect(Math.max(...rows.flatMap(Object.values).map((cell: string) => cell.length))).toBeLessThan(32_767);
  expect(await readRowIds(path, () => {})).toEqual([a, b, c]);
});

test.each<[string, string | Buffer]>([
  ['semicolons in Windows-1252', Buffer.from(`id;user\r\n${a};Zoë\r\n${b};Müller\r\n`, 'latin1')],
  ['tabs in UTF-16', Buffer.from(`\uFEFFid\tuser\r\n${a}\tZoë\r\n${b}\t李\r\n`, 'utf16le')],
  ['a title, empty rows and a sum', `Refunds,\r,\rid,dollars\r${a},1\r,\r${b},2\rTotal,3\r`],
  ['other columns and capitals', `Note,ID\n${c},${a.toUpperCase()}\n,"'${b} "\n`],
  ['only the ids, one of them twice', `${a}\n${b}\n${a}`],
  ['a header that was sorted too', `${a},x\nid,run\n${b},y\n`],
  ['each line in one cell', `"id,run,input";\n"${a},r,""One";\n"two""";\n"${b},r,x";y\n`],
])('the ids are read from a file with %s', async (_name, content) => {
  expect(await read(content)).toEqual([a, b]);
});

test('a file without rows has no ids, and a row without an id is reported', async () => {
  const warnings: string[] = [];
  expect([await read(''), await read('id,run\r\n')]).toEqual([[], []]);
  expect(await read(`id,run\n${a},r\n,s\n`, (message) => warnings.push(message))).toEqual([a]);
  expect(warnings).toEqual([expect.stringMatching(/without an id.* line 3/)]);
});

test.each<[RegExp, string | Buffer]>([
  [/Line 3 .* unknown id "effect-12"/, `id,run\n${a},r\neffect-12,s\n`],
  [/no column "id"/, 'run,tool\nr,refund\n'],
  [/\.xls workbook/, Buffer.from('d0cf11e0a1b11ae1', 'hex')],
  [/as a workbook/, 'PK\x03\x04'],
])('a file is refused with %s', async (message, content) => {
  await expect(read(content)).rejects.toMatchObject({
    type: 'InputInvalid',
    message: expect.stringMatching(message),
  });
});
