/** Separates the expected values from the rows, before a row is stored or reaches a worker. */
import { CadreError } from '../../../core/errors/failures';
import { folded } from '../../../core/text/folded';
import { canonicalJson, isRecord } from '../../../core/values/json';
import { oneLine } from '../../../core/text/one-line';
import type { RowSource } from '../../batch/client/given-rows';
import { lineOf } from '../../batch/client/stored-rows';
import { digest } from '../../../util/digest';

/** A row of an evaluation, without its input. */
export interface Case {
  /** Undefined if the row has none. */
  readonly expected: unknown;
  /** The columns that `expected` came from, by field. The column `expected` has the field ''. */
  readonly columns: ReadonlyMap<string, string>;
}

/** The default name of the column of right answers. */
export const EXPECTED_COLUMN = 'expected';

/** Returns the rows without the column `expected`. Each row that is read adds its case to `cases`. */
export function withoutExpected(
  source: RowSource,
  cases: Case[] = [],
  expected = EXPECTED_COLUMN,
): RowSource {
  async function* rows(): AsyncGenerator {
    for await (const given of source.rows) {
      const number = cases.length + 1;
      const row: unknown = JSON.parse(lineOf(given, number));
      const entries = isRecord(row) ? Object.entries(row) : [];
      cases.push(caseOf(entries, expected, () => source.place?.(number) ?? `row ${number}`));
      yield isRecord(row)
        ? Object.fromEntries(entries.filter(([name]) => fieldOf(name, expected) === undefined))
        : row;
    }
  }
  return { ...source, rows: rows() };
}

/** Returns '' for the column `expected`, `team` for `expected.team`, and undefined for any other column. */
function fieldOf(column: string, expected: string): string | undefined {
  const parts = column.split('.');
  const { length } = expected.split('.');
  const isMatch = folded(parts.slice(0, length).join('.')) === folded(expected);
  return isMatch ? parts.slice(length).join('.').trim() : undefined;
}

function caseOf(entries: readonly [string, unknown][], expected: string, place: () => string): Case {
  const columns = new Map<string, string>();
  const values = new Map<string, unknown>();
  for (const [column, value] of entries) {
    const field = fieldOf(column, expected);
    if (field === undefined) continue;
    const [first] = columns.values();
    const other = field === '' ? first : (columns.get(field) ?? columns.get(''));
    if (other !== undefined) {
      throw new CadreError(
        'InputInvalid',
        `Both "${oneLine(other, 80)}" and "${oneLine(column, 80)}" give the expected value in ${place()}: remove one of them`,
      );
    }
    columns.set(field, column);
    values.set(field, value);
  }
  const isWhole = values.size === 0 || values.has('');
  return { columns, expected: isWhole ? values.get('') : Object.fromEntries(values) };
}

/** Throws InputInvalid if no row has the column `expected`. `columns`: the other columns. */
export function requireExpected(cases: readonly Case[], expected: string, columns: readonly string[]): void {
  if (cases.some((one) => one.columns.size > 0)) return;
  const found = columns.length === 0 ? '' : ` Their columns are: ${oneLine(columns.join(', '), 400)}.`;
  throw new CadreError(
    'InputInvalid',
    `The rows have no column "${oneLine(expected, 80)}".${found} Name the column of right answers with --expected (\`expected\` in code)`,
  );
}

/** Returns a warning if the rows have no expected values, but a column such as `expected_answer`. */
export function warningsOfColumns(cases: readonly Case[], columns: readonly string[]): string[] {
  const similar = columns.find((column) => folded(column).startsWith('expected'));
  if (similar === undefined || cases.some((one) => one.columns.size > 0)) return [];
  return [
    `The task gets the column "${oneLine(similar, 80)}", and the scorer gets no \`expected\`. If it has the right answers, name it with --expected (\`expected\` in code).`,
  ];
}

/** Returns a hash of an input. It ignores the order and spelling of columns, and whether a number is a text. */
export function keyOf(input: unknown): string {
  // pandas numbers the rows in a first column without a header.
  const cells = isRecord(input)
    ? Object.entries(input)
        .filter(([name]) => name !== 'column 1')
        .map(([name, cell]) => JSON.stringify([folded(name), textOf(cell)]))
        .sort()
    : canonicalJson(input);
  return digest(JSON.stringify(cells), 32);
}

function textOf(cell: unknown): string {
  return typeof cell === 'string' ? cell.replaceAll('\r\n', '\n') : canonicalJson(cell);
}
