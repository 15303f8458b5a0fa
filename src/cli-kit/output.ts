/**
 * Writes the output of the CLI. Lines are appended and never redrawn, so the output is the same on a
 * terminal, in CI and in a README.
 */
import { stripVTControlCharacters, styleText } from 'node:util';
import type * as stringWidth from 'string-width';
import { isRecord } from '../core/values/json';
import { escapeBidi } from '../core/text/escape-bidi';

type Style = Parameters<typeof styleText>[0];

/** Styles, which stay, and all control characters but tabs and ends of lines. */
// oxlint-disable-next-line no-control-regex -- styles begin with a control character.
const CONTROL = /(\u001b\[[\d;]*m)|[^\P{Cc}\n\t]/gu;

/** Characters of one column: printable ASCII, the lines of boxes, and the marks that commands print. */
const NARROW = /^[ -~─-╿✓✗→…]*$/;

/** Writes results to standard output. With `--json`, standard output only contains JSON. */
export class Output {
  private added: object | undefined;

  constructor(readonly json: boolean) {}

  /**
   * Writes a line for a person. With `--json`, it goes to standard error. The text may come from untrusted
   * sources, so control characters are removed, except for styles. Bidirectional ones are shown as codes.
   */
  line(text = ''): void {
    const shown = escapeBidi(text).replace(CONTROL, (_found, style: string | undefined) => style ?? '');
    (this.json ? process.stderr : process.stdout).write(`${shown}\n`);
  }

  warn(text: string): void {
    this.line(`${this.paint('yellow', '!')} ${text}`);
  }

  fail(text: string): void {
    this.line(`${this.paint('red', '✗')} ${text}`);
  }

  confirm(text: string): void {
    this.line(`${this.paint('green', '✓')} ${text}`);
  }

  /** Writes untrusted text without styles, and does not end the line. */
  text(text: string): void {
    (this.json ? process.stderr : process.stdout).write(escapeBidi(text).replace(CONTROL, ''));
  }

  /** Writes an empty line, then rows in aligned and indented columns. */
  table(rows: readonly (readonly string[])[]): void {
    this.line();
    for (const line of table(rows)) this.line(`  ${line}`);
  }

  /** Writes a value as JSON on one line. Does nothing without `--json`. */
  value(value: unknown): void {
    if (!this.json) return;
    const isResult = this.added !== undefined && isRecord(value) && !('type' in value);
    process.stdout.write(`${JSON.stringify(isResult ? { ...value, ...this.added } : value)}\n`);
  }

  /** Adds fields to the later JSON values, except to events, which have a `type`. */
  addToResult(fields: object): void {
    this.added = { ...this.added, ...fields };
  }

  /** Returns `text` in a style if the terminal supports colours and NO_COLOR is not set. */
  paint(style: Style, text: string): string {
    const stream = this.json ? process.stderr : process.stdout;
    return stream.isTTY && process.env['NO_COLOR'] === undefined ? styleText(style, text) : text;
  }
}

/** Aligns rows in columns, also with wide characters and styles. The last column is not padded. */
export function table(rows: readonly (readonly string[])[]): string[] {
  const shown = rows.map((row) => row.map(escapeBidi));
  const widths: number[] = [];
  for (const row of shown) {
    for (const [column, text] of row.entries())
      widths[column] = Math.max(widths[column] ?? 0, measureWidth(text));
  }
  const pad = (text: string, column: number): string =>
    text + ' '.repeat((widths[column] ?? 0) - measureWidth(text));
  return shown.map((row) =>
    row
      .map((text, column) => (column === row.length - 1 ? text : pad(text, column)))
      .join('  ')
      .trimEnd(),
  );
}

/** Returns the columns that `text` takes on a terminal. Most tables do not need `string-width`, which loads slowly. */
function measureWidth(text: string): number {
  const plain = stripVTControlCharacters(text);
  return NARROW.test(plain) ? plain.length : (require('string-width') as typeof stringWidth).default(text);
}

export { countOf as count } from '../core/text/count-of';
export { duration, limit, size, stamp } from '../format/units';
