/** Short hashes that are equal for rows with equal fields, also after a spreadsheet program has saved them again. */
import { folded } from '../../../core/text/folded';
import { readDate } from '../../../core/text/typed-date';
import { canonicalJson, isRecord } from '../../../core/values/json';
import { digest } from '../../../util/digest';
import { readCellNumber } from '../core/cell-number';
import type { TableFormat } from './given-rows';

/** Codes that look like numbers, but would lose digits as such: `12e3`, or more than 15 digits. */
const CODE = /^\d+e\d+$|^(?:\D*\d){16}/i;
const NUMBER_MAXIMUM_LENGTH = 30;
/** A number holds 13 hexadecimal digits exactly. */
const HASH_LENGTH = 13;

/** Returns one fingerprint per row. */
export async function fingerprintRows(
  rows: AsyncIterable<unknown>,
  format: TableFormat,
): Promise<Float64Array> {
  const fingerprints: number[] = [];
  const names = new Map<string, string>();
  for await (const row of rows) {
    const text = isRecord(row) ? readFields(row, format, names).join('\n') : canonicalJson(row);
    fingerprints.push(Number.parseInt(digest(text, HASH_LENGTH), 16));
  }
  return Float64Array.from(fingerprints);
}

/** Leaves out empty cells, and a first column without a header, in which pandas numbers the rows. `names`: a cache. */
function readFields(row: Record<string, unknown>, format: TableFormat, names: Map<string, string>): string[] {
  const fields: string[] = [];
  for (const [column, value] of Object.entries(row)) {
    if (value === null || (format.fromTable && column === 'column 1')) continue;
    const text = (typeof value === 'string' ? value : canonicalJson(value)).trim();
    if (!names.has(column)) names.set(column, folded(column));
    if (text !== '') fields.push(`${names.get(column)} ${readCell(text, column, format)}`);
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
  if (date === undefined) return text.replaceAll(/\s{2,}|[^\S ]/g, ' ').normalize();
  if (date.kind === 'certain') return date.value;
  const order = dateOrders?.[column];
  return order === 'dmy' || order === 'mdy' ? date[order] : `${date.dmy} or ${date.mdy}`;
}
