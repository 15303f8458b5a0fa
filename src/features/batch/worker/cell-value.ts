import { CadreError } from '../../../core/errors/failures';
import { folded } from '../../../core/text/folded';
import { oneLine } from '../../../core/text/one-line';
import { readBoolean } from '../../../core/text/typed-boolean';
import { type DateOrder, readDate } from '../../../core/text/typed-date';
import type { DecimalSeparator } from '../../../core/text/typed-number';
import { parseJson } from '../../../util/files/text-file';
import { readCellNumber } from '../core/cell-number';
import type { Field } from './task-fields';

/** A column, and how the table writes its values. Undefined if no cell shows it. */
export interface Column {
  readonly name: string;
  readonly field: Field;
  readonly decimal: () => DecimalSeparator | 'both' | undefined;
  readonly dateOrder: () => DateOrder | 'both' | undefined;
}

const SHOWN_LENGTH = 80;

export function isNumeric({ types }: Field): boolean {
  return types.includes('number') || types.includes('integer');
}

export function isDate({ formats }: Field): boolean {
  return formats.includes('date') || formats.includes('date-time');
}

/** Returns the value of a cell, or undefined to leave the field out. Throws InputInvalid. */
export function cellValue(cell: string, column: Column): unknown {
  const { field } = column;
  const { types, choices, marks } = field;
  const text = cell.trim();
  if (choices.includes(cell)) return cell;
  if (text === '') return emptyValue(cell, field);
  if (field.isText || types.length === 0 || (types.includes('string') && marks.includes('preprocess')))
    return cell;
  const similar = choices.includes(text) ? [text] : choices.filter((one) => folded(one) === folded(text));
  if (new Set(similar).size === 1) return similar[0];
  if (types.includes('null') && /^null$/i.test(text)) return null;
  const value =
    (isNumeric(field) ? numberOf(text, column) : undefined) ??
    (types.includes('boolean') ? readBoolean(text) : undefined) ??
    (isDate(field) ? dateOf(text, column) : undefined);
  if (value !== undefined) return value;
  // The schema checks formats such as e-mail addresses.
  if (field.formats.length > 0 && !isDate(field)) return text;
  let reason = '';
  if (types.includes('array') || types.includes('object')) {
    try {
      return parseJson(text);
    } catch (error) {
      reason = `: ${(error as Error).message}`;
    }
  }
  if (marks.includes('preprocess') || marks.includes('catch')) return text;
  if (isNumeric(field) && /[%‰\p{Sc}]/u.test(text)) reason = ': write it without currency and percent signs';
  if (field.isFile) reason = ': a table cannot name files, so run the batch over their folder';
  const message = `Expected ${expectedOf(field)} in the field "${column.name}", got "${oneLine(text, SHOWN_LENGTH)}"${reason}`;
  throw new CadreError('InputInvalid', message);
}

function emptyValue(cell: string, { types, hasDefault, isRequired }: Field): unknown {
  if (hasDefault) return undefined;
  if (types.includes('null')) return null;
  return isRequired && (types.length === 0 || types.includes('string')) ? cell : undefined;
}

function expectedOf(field: Field): string {
  const kinds = [
    field.isFile && 'a stored file',
    isNumeric(field) && 'a number',
    field.types.includes('boolean') && 'true or false',
    isDate(field) && 'a date such as 2026-11-22',
    field.choices.length > 0 && `one of ${oneLine(field.choices.join(', '), 2 * SHOWN_LENGTH)}`,
  ];
  return kinds.filter(Boolean).join(' or ') || 'JSON';
}

function numberOf(text: string, column: Column): number | undefined {
  const number = readCellNumber(text);
  if (number === undefined) return undefined;
  if (number.kind === 'certain') {
    if (Math.abs(number.value) <= (/e/i.test(text) ? Number.MAX_VALUE : Number.MAX_SAFE_INTEGER))
      return number.value;
    throw invalid(
      text,
      column,
      "has too many digits for a number: make the field a string in the task's input",
    );
  }
  const { separator, asThousands, asDecimals } = number;
  const decimal = column.decimal();
  if (decimal !== undefined && decimal !== 'both') return decimal === separator ? asDecimals : asThousands;
  const why =
    decimal === undefined
      ? 'no other number in the file shows which'
      : 'the file has both decimal points and decimal commas';
  throw invalid(
    text,
    column,
    `can mean ${asThousands} or ${asDecimals.toFixed(3)}, and ${why}: write ${asThousands} or ${text.replace(/\d(?=\D*$)/, '$&0')}`,
  );
}

function dateOf(text: string, column: Column): string | undefined {
  const { field } = column;
  const date = readDate(text);
  if (date === undefined) {
    // JavaScript reads these forms without guessing: a year, a month, and the output of `Date.toString`.
    return field.marks.includes('date') &&
      /^\d{4}(-\d\d)?$|[a-z]{3}.* \d{4} .*:\d\d [A-Z]{3}|^[a-z]+ \d{4}$/i.test(text)
      ? text
      : undefined;
  }
  // An ISO text keeps its precision, which the schema may prescribe.
  if (date.kind === 'certain') return fitMidnight(/^[\d-]{10}T/.test(text) ? text : date.value, field);
  const order = column.dateOrder();
  if (order !== undefined && order !== 'both') return fitMidnight(date[order], field);
  const why =
    order === undefined
      ? 'no other date in the file shows which'
      : 'the file has both orders of day and month';
  throw invalid(text, column, `can mean ${date.dmy} or ${date.mdy}, and ${why}: write one of these`);
}

/** Adds or removes midnight as the field requires. Spreadsheets do not distinguish it from a plain date. */
function fitMidnight(value: string, { formats, marks }: Field): string {
  if (!formats.includes('date-time')) return value.replace(/T00:00:00(\.0+)?Z?$/, '');
  const acceptsDate = formats.includes('date') || marks.includes('date');
  return acceptsDate || value.includes('T') ? value : `${value}T00:00:00`;
}

function invalid(text: string, { name }: Column, problem: string): CadreError {
  return new CadreError('InputInvalid', `"${oneLine(text, SHOWN_LENGTH)}" in the field "${name}" ${problem}`);
}
