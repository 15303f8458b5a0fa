/** Compares an output with the text in a cell. The type of the output determines how the cell is read. */
import { canonicalJson } from '../../../core/values/json';
import { readBoolean } from '../../../core/text/typed-boolean';
import { type DateOrder, readDate } from '../../../core/text/typed-date';
import { type DecimalSeparator, readNumber } from '../../../core/text/typed-number';
import { parseJson } from '../../../util/files/text-file';

/** The notation that the cells of a column show. */
export interface Notation {
  readonly decimal?: DecimalSeparator | 'both' | undefined;
  readonly dateOrder?: DateOrder | 'both' | undefined;
}

/** Throws if the cell has two meanings, and the output is one of them. */
export function matchesCell(output: unknown, cell: string, { decimal, dateOrder }: Notation): boolean {
  const text = normalized(cell);
  if (output === undefined || output === null) return text === '' || /^null$/i.test(text);
  if (typeof output === 'boolean') return readBoolean(text) === output;
  if (typeof output === 'number') return isMeaning(output, numbersOf(text, decimal), text);
  if (typeof output !== 'string') return canonicalJson(jsonOf(text) ?? null) === canonicalJson(output);
  // Spreadsheets rewrite ISO dates when they save a table.
  const isDate = /^\d{4}-\d\d-\d\d$/.test(output);
  return normalized(output) === text || (isDate && isMeaning(output, datesOf(text, dateOrder), text));
}

/** Returns undefined if the text is not JSON. */
export function jsonOf(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

function normalized(text: string): string {
  return text.trim().normalize('NFC').replaceAll('\r\n', '\n');
}

function isMeaning<Value>(output: Value, meanings: readonly Value[], text: string): boolean {
  if (!meanings.includes(output)) return false;
  if (meanings.length === 1) return true;
  throw new Error(
    `The expected value "${text}" can mean ${meanings.join(' or ')}, and its column does not show which: write it in another notation`,
  );
}

function numbersOf(text: string, decimal: Notation['decimal']): number[] {
  const number = readNumber(text.replace(/^\((.+)\)$|^(.+)-$/, '-$1$2'));
  if (number === undefined) return [];
  if (number.kind === 'certain') return [number.value];
  const { separator, asThousands, asDecimals } = number;
  if (decimal === undefined || decimal === 'both') return [asThousands, asDecimals];
  return [decimal === separator ? asDecimals : asThousands];
}

function datesOf(text: string, order: Notation['dateOrder']): string[] {
  const date = readDate(text);
  if (date === undefined) return [];
  const isKnown = order !== undefined && order !== 'both';
  const dates = date.kind === 'certain' ? [date.value] : isKnown ? [date[order]] : [date.dmy, date.mdy];
  return dates.map((one) => one.replace(/T00:00:00(\.0+)?Z?$/, ''));
}
