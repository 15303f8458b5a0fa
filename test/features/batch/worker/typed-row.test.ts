import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { typedRow } from '../../../../src/features/batch/worker/typed-row';
import { defineTask } from '../../../../src/activities/tasks/define-task';
import { rowsOfFile } from '../../../../src/features/batch/client/rows';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

const order = defineTask({
  name: 'order',
  description: 'an order',
  input: z.object({
    id: z.string(),
    price: z.number(),
    weight: z.number().nullable().optional(),
    count: z.int().optional(),
    paid: z.boolean().optional(),
  }),
  plan: () => {
    throw new Error('not planned here');
  },
});

/** Returns the typed rows of a table. A row that is refused is its message. */
async function typedRows(content: string | Uint8Array, input?: z.ZodType): Promise<unknown[]> {
  const path = join(folder.path, 'orders.csv');
  writeFileSync(path, content);
  const table = await rowsOfFile(path);
  const rows: unknown[] = [];
  for await (const row of table.rows) rows.push(row);
  const decimals = table.decimals?.();
  return rows.map((row) => {
    try {
      return typedRow(input === undefined ? order : { ...order, input }, row, decimals, table.dateOrders?.());
    } catch (error) {
      return (error as Error).message;
    }
  });
}

const prices = async (...texts: string[]) =>
  (await typedRows(`id\tprice\n${texts.map((text) => `1\t${text}\n`).join('')}`)).map((row) =>
    typeof row === 'string' ? row : (row as { price: unknown }).price,
  );

test('a table from a German Excel has decimal commas and points between thousands', async () => {
  const text = 'id;price;weight;count;paid\r\n1.234;1.234;12,50;1.000;yes\r\n2;1.234,00;;3;no\r\n';
  const rows = [
    { id: '1.234', price: 1234, weight: 12.5, count: 1000, paid: true },
    { id: '2', price: 1234, weight: null, count: 3, paid: false },
  ];
  expect(await typedRows(text)).toEqual(rows);
  expect(await typedRows(Buffer.from(`\uFEFF${text}`, 'utf16le'))).toEqual(rows);
});

test('a certain number decides in which way the others are read', async () => {
  expect(await prices('1.234', '0,5')).toEqual([1234, 0.5]);
  expect(await prices('1.234', '0.5')).toEqual([1.234, 0.5]);
  expect(await prices('1,234', '0.5')).toEqual([1234, 0.5]);
  expect(await prices('-1,234', '1.234.567')).toEqual([-1.234, 1234567]);
});

test('a number with two meanings is refused if the table does not show which is right', async () => {
  const message = (why: string) =>
    `"1.234" in the field "price" can mean 1234 or 1.234, and ${why}: write 1234 or 1.2340`;
  const none = 'no other number in the file shows which';
  expect(await prices('1.234', '17')).toEqual([message(none), 17]);
  const both = 'the file has both decimal points and decimal commas';
  expect(await prices('0,5', '1.234', '0.5')).toEqual([0.5, message(both), 0.5]);
  // Columns of texts do not count.
  expect(await typedRows('id;price\n2,5;1.234\n')).toEqual([message(none)]);
});

test.each(['12,50 €', '$12.50', '15 %'])('%s is refused with the value', async (text) => {
  const message = `Expected a number in the field "price", got "${text}": write it without currency and percent signs`;
  expect(await prices(text)).toEqual([message]);
});

test('a text in a number field is refused with the value', async () => {
  expect(await prices('12.03.2024')).toEqual(['Expected a number in the field "price", got "12.03.2024"']);
});

const level = z.enum(['low', 'very_high']);
const refused = (text: string): unknown => expect.stringContaining(text);

test.each<[string, z.ZodType, string[], unknown[]]>([
  [
    'booleans',
    z.boolean(),
    ['1', '0', 'WAHR', ' No', 'maybe'],
    [true, false, true, false, refused('got "maybe"')],
  ],
  ['choices', level, [' LOW', 'Very High', 'mid'], ['low', 'very_high', refused('one of low, very_high')]],
  ['grades', z.enum(['A', 'B']), ['A-'], [refused('got "A-"')]],
  ['named schemas', level.meta({ id: 'level' }).nullable(), ['Low', ''], ['low', null]],
  ['optional texts', z.email().optional(), ['', ' a@b.co '], [undefined, 'a@b.co']],
  ['defaults', z.string().nullable().default('en'), [''], [undefined]],
  ['required texts', z.string(), ['', ' 007 '], ['', ' 007 ']],
  ['long numbers', z.number(), ['1815234567890123457', '6e23'], [refused('too many digits'), 6e23]],
  ['negative amounts', z.number(), ['(12.25)', '3-', '(-3)'], [-12.25, -3, refused('a number')]],
  ['lists', z.array(z.number()), ['[1]', '[1815234567890123457]'], [[1], refused('too many digits')]],
  ['US dates', z.iso.date(), ['3/4/2026', '11/22/2026 0:00'], ['2026-03-04', '2026-11-22']],
  ['German dates', z.iso.date(), ['3.4.2026', '22.11.2026'], ['2026-04-03', '2026-11-22']],
  [
    'mixed dates',
    z.iso.date(),
    ['13/1/2026', '1/13/2026', '1/2/2026'],
    ['2026-01-13', '2026-01-13', refused('both orders')],
  ],
  ['month names', z.iso.date(), ['4-Mar-2026', 'March 4, 2026'], ['2026-03-04', '2026-03-04']],
  ['times', z.iso.datetime(), ['2026/3/4 12:05 AM UTC'], ['2026-03-04T00:05:00Z']],
  [
    'dates in a field with a time',
    z.iso.datetime({ local: true }),
    ['2026-03-04', '22.11.2026', '2026-03-04 9:30', '2026-03-04T09:30'],
    ['2026-03-04T00:00:00', '2026-11-22T00:00:00', '2026-03-04T09:30:00', '2026-03-04T09:30'],
  ],
  ['dates with an optional time', z.iso.date().or(z.iso.datetime()), ['2026-03-04'], ['2026-03-04']],
  [
    'Date objects',
    z.coerce.date().optional(),
    ['3/4/2026', '46085', '2026-02-30', '3/4/26'],
    ['2026-04-03 or 2026-03-04', 'got "46085"', 'a date', 'a date'].map(refused),
  ],
  ['preprocessed values', z.preprocess((text) => text === 'x', z.boolean()).optional(), ['x'], ['x']],
  ['fallbacks', level.catch('low'), ['mid'], ['mid']],
])('%s are read as they are meant, or refused', async (_what, value, cells, values) => {
  const rows = await typedRows(
    `id\tvalue\n${cells.map((cell) => `1\t${cell}\n`).join('')}`,
    z.object({ value }),
  );
  expect(rows.map((row) => (typeof row === 'string' ? row : (row as { value: unknown }).value))).toEqual(
    values,
  );
});

test('headers match fields regardless of case and spaces, also next to a Date field', async () => {
  const input = z.strictObject({ unitPrice: z.number(), due: z.coerce.date() });
  expect(await typedRows(';Unit Price;DUE\n0;1.234;2026-03-04\n1;0,5;2026-03-05', input)).toEqual([
    { unitPrice: 1234, due: '2026-03-04' },
    { unitPrice: 0.5, due: '2026-03-05' },
  ]);
  expect(await typedRows('Due,DUE\na,b', input)).toEqual([refused('two columns "Due" and "DUE"')]);
});
