import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { z } from 'zod';
import { defineTask } from '../../../../src/activities/tasks/define-task';
import { checkFields } from '../../../../src/features/batch/worker/check-fields';
import {
  ResultsFile,
  checkResultsPath,
  checkWritable,
} from '../../../../src/features/batch/cli/results-file';
import { makeWorkbook } from '../client/make-workbook';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const completed = (row: number, output: unknown) => ({ kind: 'completed', row, output, usage: [] });

async function csvOf(inputs: unknown[], ...results: object[]): Promise<string> {
  const file = await ResultsFile.open(join(folder.path, 'results.csv'), inputs);
  for (const result of results) await file.addAll(Readable.from([result]));
  await file.close();
  return readFileSync(file.path, 'utf8');
}

test('a CSV has the columns of the input and the fields of all results, in input order', async () => {
  const failed = { kind: 'failed', row: 1, usage: [], failure: { type: 'InputInvalid', message: 'no' } };
  const inputs = [{ text: 'Zoë' }, { text: '-5' }, { text: '=A1' }];
  expect(
    await csvOf(inputs, failed, completed(3, { text: 'a\nb' }), completed(2, { sum: -1, tags: ['x'] })),
  ).toBe(
    `\uFEFFtext,result.text,sum,tags,error\r\nZoë,,,,InputInvalid: no\r\n-5,,-1,"[""x""]",\r\n'=A1,"a\nb",,,\r\n`,
  );
});

test.each(['=1+1', '+1', '-1', '@A1', ' =1', '=1\n2'])(
  '%j stays text as a result and as its name',
  async (text) => {
    const csv = await csvOf([], completed(1, { [text]: text }));
    expect(csv.replaceAll('"', '')).toBe(`'${text},error\r\n'${text},\r\n`);
  },
);

test.each([
  ['Late;=2+2;sorry', "Late;'=2+2;sorry"],
  ['Hi,\r\n =3+3', "Hi,\r\n' =3+3"],
  ['a;"=1\t@SUM(A1)', `a;'"=1\t'@SUM(A1)`],
  ['a\n- cmd|x', "a\n'- cmd|x"],
])('%j has no formula for a spreadsheet that splits at semicolons', async (text, written) => {
  const csv = await csvOf([], completed(1, text));
  expect(csv).toBe(`result,error\r\n"${written.replaceAll('"', '""')}",\r\n`);
});

test('lists, headings, negative numbers and mentions inside a text stay as they are', async () => {
  const text = 'Plan\n====\n- pay (today)\n+ thank her!\n---\n=> 3; -5; @ada';
  expect(await csvOf([], completed(1, text))).toBe(`result,error\r\n"${text}",\r\n`);
});

test('the result of an earlier input is marked', async () => {
  const csv = await csvOf(['new'], { ...completed(1, 'old'), outdated: true });
  expect(csv).toBe('input,result,error,outdated\r\nnew,old,,true\r\n');
});

test('an output format that cannot be written is refused', () => {
  expect(() => checkResultsPath('results.xlsx')).toThrow(/\.csv.*JSON Lines/);
});

test('a column that fills no field is named, and a misspelt one is refused', async () => {
  const task = defineTask({
    name: 'note',
    description: 'a note',
    input: z.object({ text: z.string(), amount: z.number().optional() }),
    plan: () => {
      throw new Error('not planned here');
    },
  });
  const check = (columns: string): Promise<readonly string[]> => {
    writeFileSync(join(folder.path, 'a.csv'), `ID,Text,${columns}\n1,a,${columns.replaceAll(/\w+/g, '2')}`);
    return checkFields(join(folder.path, 'a.csv'), task);
  };
  expect(await check('Price')).toEqual([
    'The task "note" does not use these columns of a.csv: Price. Its fields are text, amount',
  ]);
  for (const typo of ['Amout', 'Ammount', 'Amuont', 'Amoumt'])
    await expect(check(typo)).rejects.toThrow(`The column "${typo}" of a.csv fills no field`);
  for (const other of ['Amount2', 'Amounts,Amount']) expect(await check(other)).toHaveLength(1);
});

test('missing columns are explained by the sheets that were not read', async () => {
  const input = z.object({ text: z.string() });
  const task = defineTask({ name: 'note', description: 'a note', input, run: () => null });
  const path = join(folder.path, 'cover.xlsx');
  writeFileSync(path, makeWorkbook({ Cover: [['Report'], ['May']], Notes: [['text'], ['a']] }));
  await expect(checkFields(path, task)).rejects.toThrow(/missing: text.*not "Notes"\. --sheet/);
});

test('a column named by a year keeps its place', async () => {
  const file = await ResultsFile.open(
    join(folder.path, 'years.csv'),
    [{ name: 'a', 2026: 'b' }],
    ['name', '2026'],
  );
  await file.addAll(Readable.from([completed(1, 'c')]));
  await file.close();
  expect(readFileSync(file.path, 'utf8')).toBe('name,2026,result,error\r\na,b,c,\r\n');
});

test('an output in a missing folder, or the input under another name, is refused', async () => {
  const rows = folder.write('rows.csv', 'text');
  const link = join(folder.path, 'latest.csv');
  symlinkSync(rows, link);
  await expect(checkWritable(rows, link)).rejects.toThrow('another file than that of the rows');
  await expect(checkWritable(join(folder.path, 'none', 'out.csv'), rows)).rejects.toThrow('ENOENT');
  await expect(checkWritable(join(folder.path, 'out.csv'), rows)).resolves.toBeUndefined();
});
