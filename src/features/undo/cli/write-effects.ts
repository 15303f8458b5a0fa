/** Writes the file of `cadre undo --out`: a table with one row per effect. */
import { writeFile } from 'node:fs/promises';
import { basename, extname } from 'node:path';
import { inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { DELIMITERS, cannotWrite, checkWritable } from '../../batch/cli/results-file';
import { FORMULA, formatLine } from '../../batch/client/results/results-table';
import type { EffectRow } from '../core/effect-rows';

const COLUMNS = [
  'id',
  'run',
  'task',
  'time',
  'tenant',
  'user',
  'thread',
  'tool',
  'outcome',
  'reason',
] as const;
/** Further fields are only in the column `input`. */
const FIELDS_MAXIMUM = 100;
/** Excel continues a cell of more than 32,767 characters in a new row. */
const INPUT_MAXIMUM = 32_000;
const FIELD_MAXIMUM = 2000;

/** Matches texts that a spreadsheet would turn into a number, a date, a time, a truth value or an error. */
const CONVERTED =
  /^(?=.*\d)(?:[\d\s\p{Sc}.,:/()%+-]|e(?=[+-]?\d)|(?:[ap]m|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})(?![a-z]))+$|^\s*(?:true|false)\s*$|^#[a-z/0]+[!?]?$|^'/iu;
/** Matches numbers that a spreadsheet saves as they are. It writes longer ones with an exponent. */
const PLAIN_NUMBER = /^(?=[^]{1,11}$)(?:0|-?[1-9]\d*|-?(?:0|[1-9]\d*)\.\d*[1-9])$/;

/** Throws InputInvalid if `path` is no table, cannot be written, or is the file of `--only`. Changes no file. */
export async function checkEffectsPath(path: string, only: string | undefined): Promise<void> {
  if (DELIMITERS[extname(path).toLowerCase()] === undefined)
    throw inputInvalid('--out', 'a file that ends in .csv or .tsv', basename(path));
  await checkWritable(path, only ?? '');
}

/** Only the current user can read a new file, because it has owners and inputs. Throws InputInvalid. */
export async function writeEffects(path: string, effects: readonly EffectRow[]): Promise<void> {
  const lines = formatEffects(effects, DELIMITERS[extname(path).toLowerCase()] ?? ',');
  await writeFile(path, lines, { mode: 0o600 }).catch((cause: unknown) => {
    throw cannotWrite(path, cause);
  });
}

/** Each field of an input has a column, so that a spreadsheet can filter by an amount or list addresses. */
function* formatEffects(effects: readonly EffectRow[], delimiter: string): Generator<string> {
  const inputs = effects.map(({ input }) => new Map(isRecord(input) ? listFields(input, 'input') : []));
  const names = [...new Set(inputs.flatMap((fields) => [...fields.keys()]))].slice(0, FIELDS_MAXIMUM);
  const header = [...COLUMNS, ...names, 'input'].map((name) => formatCell(name));
  // Excel needs the byte-order mark to recognize UTF-8.
  yield `\uFEFF${formatLine(header, delimiter)}`;
  for (const [index, effect] of effects.entries()) {
    const { time, input } = effect;
    const row = { ...effect, time: new Date(time).toISOString() };
    const cells = [
      ...COLUMNS.map((name) => formatCell(row[name])),
      ...names.map((name) => formatCell(inputs[index]?.get(name))),
      formatCell(input, INPUT_MAXIMUM),
    ];
    yield formatLine(cells, delimiter);
  }
}

function listFields(record: object, prefix: string): [name: string, value: unknown][] {
  return Object.entries(record).flatMap(([name, value]: [string, unknown]): [string, unknown][] =>
    isRecord(value) ? listFields(value, `${prefix}.${name}`) : [[`${prefix}.${name}`, value]],
  );
}

/** An apostrophe goes before each text that a spreadsheet would evaluate or convert. */
function formatCell(value: unknown, maximum = FIELD_MAXIMUM): string {
  if (value === undefined || value === null) return '';
  if (typeof value === 'number') return Math.abs(value) < 1e11 ? String(value) : `'${value}`;
  const whole = typeof value === 'string' ? value : JSON.stringify(value);
  // Control characters would make it a binary file.
  const shown = whole.replace(/[^\P{Cc}\t\n\r]/gu, '\uFFFD');
  const text = shown.length > maximum ? `${shown.slice(0, maximum)}…` : shown;
  if (typeof value !== 'string' || PLAIN_NUMBER.test(text)) return text;
  return FORMULA.test(text) || CONVERTED.test(text) ? `'${text}` : text;
}
