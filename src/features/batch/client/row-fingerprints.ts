/** Short hashes that are equal for rows with equal fields, also after a spreadsheet program has saved them again. */
import { hash } from 'node:crypto';
import { folded } from '../../../core/text/folded';
import { readDate } from '../../../core/text/typed-date';
import { canonicalJson, isRecord } from '../../../core/values/json';
import { readCellNumber } from '../core/cell-number';
import type { TableFormat } from './given-rows';

/** Codes that look like numbers, but would lose digits as such: `12e3`, or more than 15 digits. */
const CODE = /^\d+e\d+$|^(?:\D*\d){16}/i;
const NUMBER_MAXIMUM_LENGTH = 30;

/** Returns one fingerprint per row. */
export async function fingerprintRows(
  rows: AsyncIterable<unknown>,
  format: TableFormat,
): Promise<Float64Array> {
  const fingerprints: number[] = [];
  for await (const row of rows) {
    const fields = isRecord(row) ? readFields(row, format) : [row];
    const bytes = hash('sha256', canonicalJson(fields), 'buffer');
    // A number holds 53 bits exactly.
    fingerprints.push(Number(bytes.readBigUInt64BE() >> 11n));
  }
  return Float64Array.from(fingerprints);
}

/** Leaves out empty cells, and a first column without a header, in which pandas numbers the rows. */
function readFields(row: Record<string, unknown>, format: TableFormat): string[] {
  const fields: string[] = [];
  for (const [column, value] of Object.entries(row)) {
    if (value === null || (format.fromTable && column === 'column 1')) continue;
    const text = (typeof value === 'string' ? value : canonicalJson(value)).trim();
    if (text !== '') fields.push(`${folded(column)}\n${readCell(text, column, format)}`);
  }
  return fields.sort();
}

/** Returns the same text for the notations of one number, date or boolean. */
function readCell(text: string, column: string, { decimals, dateOrders }: TableFormat): string {
  if (/^(true|false)$/i.test(text)) return text.toLowerCase();
  const number = text.length <= NUMBER_MAXIMUM_LENGTH && !CODE.test(text) ? readCellNumber(text) : undefined;
  if (number?.kind === 'certain') return String(number.value);
  if (number !== undefined) {
    const decimal = decimals?.[column];
    if (decimal !== '.' && decimal !== ',') return text;
    return String(decimal === number.separator ? number.asDecimals : number.asThousands);
  }
  const date = readDate(text);
  if (date === undefined) return text.replaceAll(/\s+/g, ' ').normalize();
  if (date.kind === 'certain') return date.value;
  const order = dateOrders?.[column];
  return order === 'dmy' || order === 'mdy' ? date[order] : `${date.dmy} or ${date.mdy}`;
}
