import * as Papa from 'papaparse';
import type { RowResult } from '..';
import { isRecord } from '../../../../core/values/json';
import { readNumber } from '../../../../core/text/typed-number';
import { MICRO, totalOf } from '../../../../core/budget/usage';
import { RowSpool } from './row-spool';
import { formatWarning } from '../../../../core/task/result-warnings';

/** Matches texts that a spreadsheet would evaluate. */
export const FORMULA = /^\s*[=+\-@＝＋－＠]|^[\t\r]/;
/**
 * Matches a semicolon, tab or line break before a formula. After `+`, `-` or `@`, only a text that can call a function,
 * a program or another file counts. Lists, negative numbers and mentions therefore stay as they are.
 */
const BEFORE_FORMULA =
  /[;\t\r\n](?=(?:[^\S\t\r\n]|")*(?:[=＝](?![=>])|[+\-@＋－＠][^;\t\r\n]*?(?:[\p{L}\p{N}]\(|![\w$']|[|\t])))/gu;
const PIECE_LENGTH = 64 * 1024;

/** Joins the inputs and results of a batch into CSV or TSV. Any result can add a column. */
export class ResultsTable {
  private readonly inputs = new RowSpool();
  private readonly outputs = new RowSpool();
  private readonly details = new RowSpool();
  private readonly spools = [this.inputs, this.outputs, this.details];

  constructor(private readonly delimiter: string) {
    this.details.columns.add('error');
  }

  async addInputs(
    inputs: AsyncIterable<unknown> | Iterable<unknown>,
    header: readonly string[],
  ): Promise<void> {
    let row = 0;
    for await (const input of inputs) this.inputs.set(++row, isRecord(input) ? input : { input });
    // Objects list names such as `2026` first, so the rows do not have the order of the header.
    const { columns } = this.inputs;
    for (const name of new Set([...header, ...columns])) if (columns.delete(name)) columns.add(name);
  }

  /** `more`: further cells of the row. */
  add(result: RowResult, more: object = {}): void {
    const { row, usage } = result;
    const { tokens, microUsd } = totalOf(usage);
    if (result.kind === 'completed')
      this.outputs.set(row, isRecord(result.output) ? result.output : { result: result.output });
    const warnings = result.kind === 'completed' ? result.warnings : undefined;
    this.details.set(row, {
      error: result.kind === 'failed' ? `${result.failure.type}: ${result.failure.message}` : '',
      ...(warnings === undefined ? {} : { warnings: warnings.map(formatWarning).join(' ') }),
      ...('outdated' in result ? { outdated: result.outdated } : {}),
      ...(usage.length === 0 ? {} : { tokens, cost: microUsd / MICRO }),
      ...more,
    });
  }

  /** Yields the text of the header and of `rows`, in the order of the input. */
  *text(rows: Iterable<number>): Generator<string> {
    // Excel needs the byte-order mark to recognize UTF-8.
    let piece =
      (this.spools.every(({ isAscii }) => isAscii) ? '' : '\uFEFF') +
      formatLine(this.header().map(cellOf), this.delimiter);
    for (const row of [...rows].sort((a, b) => a - b)) {
      // Negative numbers from a table arrive as texts, and must stay numbers.
      const input = this.inputs
        .get(row)
        .map((value) => (typeof value === 'string' && readNumber(value) ? value : cellOf(value)));
      const results = [...this.outputs.get(row), ...this.details.get(row)].map(cellOf);
      piece += formatLine([...input, ...results], this.delimiter);
      if (piece.length < PIECE_LENGTH) continue;
      yield piece;
      piece = '';
    }
    yield piece;
  }

  close(): void {
    for (const spool of this.spools) spool.close();
  }

  private header(): string[] {
    const names = new Set(this.inputs.columns);
    const add = (name: string, prefix: string): void => {
      if (names.has(name)) add(`${prefix}.${name}`, prefix);
      else names.add(name);
    };
    for (const name of this.outputs.columns) add(name, 'result');
    for (const name of this.details.columns) add(name, 'batch');
    return [...names];
  }
}

export function formatLine(cells: string[], delimiter: string): string {
  // Spreadsheets may also split at other separators.
  const line = Papa.unparse([cells], { delimiter, quotes: cells.map((cell) => /[,;\t]/.test(cell)) });
  // A spreadsheet that expects semicolons ignores quotes after a comma, so a new cell can start inside a text.
  return `${delimiter === ',' ? line.replace(BEFORE_FORMULA, "$&'") : line}\r\n`;
}

function cellOf(value: unknown): string {
  if (typeof value === 'string') return FORMULA.test(value) ? `'${value}` : value;
  return value === undefined || value === null ? '' : JSON.stringify(value);
}
