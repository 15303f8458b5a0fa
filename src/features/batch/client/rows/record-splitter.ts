import { CadreError } from '../../../../core/errors/failures';
import { MEGABYTE } from './source';
import type { Line } from './source-text';
import { type TableRecord, isFilled } from './table-header';

/** A separator that no line contains, for tables with one column. */
export const NO_SEPARATOR = '\n';

/**
 * Splits lines into cells as in RFC 4180. Papa Parse does not fit here: it accepts only one kind of line end
 * per file, reports no line numbers, and buffers the rest of the file after a stray quote.
 */
export class RecordSplitter {
  private cells: string[] = [];
  private line = 0;
  private length = 0;
  /** The quoted cell that is being read, and the line of its opening quote. */
  private open: { text: string; readonly line: number } | undefined;

  /** `isSpaced`: a space after a separator belongs to the separator. */
  constructor(
    private readonly name: string,
    private readonly separator: string,
    private readonly isSpaced = false,
  ) {}

  /** Returns the record that ends with this line, unless it is empty. Throws at a stray quote. */
  add({ number, text, end }: Line): TableRecord | undefined {
    if (this.open === undefined) [this.cells, this.line, this.length] = [[], number, 0];
    else if (this.length > MEGABYTE)
      throw this.strayQuote('is not closed within the limit of 1 MB per row', 'InputTooLarge');
    this.length += text.length + end.length;
    for (let at = 0; at <= text.length;) {
      if (this.open === undefined) {
        const cell = this.untilSeparator(text, at);
        if (!isQuoted(cell)) {
          this.cells.push(this.isSpaced && at > 0 ? cell.replace(/^ /, '') : cell);
          at += cell.length + 1;
          continue;
        }
        this.open = { text: '', line: number };
        at += cell.indexOf('"') + 1;
      }
      const close = closingQuote(text, at);
      this.open.text += close === -1 ? text.slice(at) + end : text.slice(at, close);
      if (close === -1) return undefined;
      const after = this.untilSeparator(text, close + 1);
      if (isFilled(after)) throw this.strayQuote(`is closed in the middle of a cell in line ${number}`);
      this.cells.push(this.open.text.replaceAll('""', '"'));
      this.open = undefined;
      at = close + after.length + 2;
    }
    return this.cells.some(isFilled) ? { line: this.line, cells: this.cells } : undefined;
  }

  /** Throws if the file ends inside quotes. */
  end(): void {
    if (this.open !== undefined) throw this.strayQuote('is never closed');
  }

  private untilSeparator(text: string, from: number): string {
    const to = text.indexOf(this.separator, from);
    return text.slice(from, to === -1 ? undefined : to);
  }

  private strayQuote(problem: string, type: 'InputInvalid' | 'InputTooLarge' = 'InputInvalid'): CadreError {
    const place = `line ${this.open?.line}, column ${this.cells.length + 1} of ${this.name}`;
    return new CadreError(
      type,
      `The quote in ${place} ${problem}: remove it, or put the cell in quotes and double each quote inside`,
    );
  }
}

/** A text that only starts with a quotation, such as `"Express" took a week`, is not a quoted cell. */
function isQuoted(cell: string): boolean {
  return /^ *"/.test(cell) && !/^ *"[^"]*[^"\\]"\s*[^"\s][^"]*$/.test(cell);
}

function closingQuote(text: string, from: number): number {
  let at = text.indexOf('"', from);
  while (at !== -1 && text[at + 1] === '"') at = text.indexOf('"', at + 2);
  return at;
}
