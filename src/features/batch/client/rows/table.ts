import { CadreError } from '../../../../core/errors/failures';
import { oneLine } from '../../../../core/text/one-line';
import { type DateOrder, readDate } from '../../../../core/text/typed-date';
import { type DecimalSeparator, readNumber } from '../../../../core/text/typed-number';
import { firstFew } from '../../../../util/first-few';
import { type PlacedRow, type Source } from './source';
import { SAMPLE_RECORDS, type TableRecord, headerIndex, isFilled, isValue } from './table-header';
import { type Total, Totals } from './totals';

const SHOWN_LENGTH = 40;
/** Only a date that ends with its year can show the order of day and month. Reading the others would waste time. */
const DATE_WITH_ORDER = /[-/.] ?\d\d?[-/.] ?\d{4}/;

/** Turns records into rows of texts, and collects how each column writes numbers and dates. */
export class Table {
  readonly decimals = new Map<string, DecimalSeparator | 'both'>();
  readonly dateOrders = new Map<string, DateOrder | 'both'>();
  columns: readonly string[] = [];

  constructor(private readonly source: Source) {}

  async *rows(records: AsyncGenerator<TableRecord>): AsyncGenerator<PlacedRow> {
    try {
      const sample: TableRecord[] = [];
      while (sample.length < SAMPLE_RECORDS) {
        const next = await records.next();
        if (next.done) break;
        sample.push(next.value);
      }
      const titles = sample.splice(0, headerIndex(sample));
      this.warn(
        'skipped above the header',
        titles.map(({ line, cells }) => `${line} (${shown(cells.join(' '))})`),
      );
      const header = sample.shift();
      if (header !== undefined) yield* this.body(this.namesOf(header), sample, records);
    } finally {
      await records.return(undefined);
    }
  }

  private async *body(
    names: readonly string[],
    sample: readonly TableRecord[],
    rest: AsyncIterable<TableRecord>,
  ): AsyncGenerator<PlacedRow> {
    // Some programs end every row with a separator. In single rows, an extra one may have shifted the cells.
    const width = Math.max(names.length, Math.min(...sample.map(({ cells }) => cells.length)));
    const named = names.findLastIndex(isFilled) + 1;
    const short: number[] = [];
    const repeated: number[] = [];
    let cutOff: number | undefined;
    let rowsBefore = 0;
    let isAlwaysFilled = true;
    const totals = new Totals(this.columns, this.source.acceptLines ?? []);
    for (const records of [sample, rest]) {
      for await (const record of records) {
        const { line, cells } = record;
        if (isFence(record)) continue;
        if (cells.length > width || cells.slice(names.length).some(isFilled))
          throw this.tooManyCells(record, names.length);
        if (record.numbers === undefined) this.refuseSpill(record, named);
        this.refuseMerged(record);
        const isOnlyShort = cells.length < named && short.push(line) === 1;
        // A file can also end right after a separator. That is unusual only if the other rows fill this cell.
        const isOnlyEmpty = cells[named - 1] === '' && rowsBefore > 1 && isAlwaysFilled;
        if (record.lacksLineEnd && (isOnlyShort || isOnlyEmpty)) cutOff = line;
        isAlwaysFilled &&= isFilled(cells[named - 1] ?? '');
        rowsBefore += 1;
        if (named > 1 && names.every((name, index) => name === cells[index]?.trim())) repeated.push(line);
        else {
          totals.add(record);
          yield [this.rowOf(names, record), line];
        }
      }
    }
    this.warn('fewer cells than the header; the missing cells are read as empty', short);
    this.warn('skipped as a repeated header', repeated);
    this.refuseTotals(totals.list());
    if (cutOff !== undefined) this.refuseCutOff(cutOff);
  }

  /** A separator in an unquoted text moves the following cells to the right, into columns without a name. */
  private refuseSpill({ line, cells }: TableRecord, named: number): void {
    const index = cells.findIndex((cell, position) => position >= named && isFilled(cell));
    if (index < 0) return;
    throw new CadreError(
      'InputInvalid',
      `Line ${line} of ${this.source.name} has ${shown(cells[index] ?? '')} in column ${index + 1}, which has no name: put texts that contain the separator in quotes, or name that column in the header`,
    );
  }

  /** A merged customer applies to each of its rows, but a merged amount may be their sum. Only the user knows. */
  private refuseMerged({ line, mergedRange }: TableRecord): void {
    if (mergedRange === undefined) return;
    throw new CadreError(
      'InputInvalid',
      `Line ${line} of ${this.source.name} has no value in the merged cells ${mergedRange}: unmerge them, and give each row its own value`,
    );
  }

  /** If all other rows have all cells, a short row at the very end of the file shows an interrupted download. */
  private refuseCutOff(line: number): never {
    throw new CadreError(
      'InputInvalid',
      `Line ${line} of ${this.source.name} lacks its last cell and a line end, so the file may be cut off: copy it again. If the row is complete, add a line end`,
    );
  }

  private refuseTotals([total, ...others]: readonly Total[]): void {
    if (total === undefined) return;
    const { line, sign } = total;
    const reason =
      'label' in sign
        ? `has the label ${shown(sign.label)}`
        : `has the sum of the column ${shown(sign.column)}`;
    const more = others.length === 0 ? '' : `. Other such lines: ${firstFew(others.map((one) => one.line))}`;
    throw new CadreError(
      'InputInvalid',
      `Line ${line} of ${this.source.name} ${reason}, so it looks like a total: delete that line. If it is a real row, add --accept-line ${line} (\`acceptLines\` in code)${more}`,
    );
  }

  private namesOf({ line, cells }: TableRecord): string[] {
    const names = cells.map((cell) => cell.trim());
    const columns = new Map<string, number>();
    for (const [index, name] of names.entries()) {
      const key = name || unnamed(index);
      if (columns.has(key)) {
        const message = `The name ${shown(key)} occurs twice in line ${line} of ${this.source.name}, in columns ${columns.get(key)} and ${index + 1}: rename one of them`;
        throw new CadreError('InputInvalid', message);
      }
      columns.set(key, index + 1);
    }
    if (names.some(isValue)) this.warn('read as the header, although it has numbers or dates', [line]);
    this.columns = [...columns.keys()];
    return names;
  }

  private rowOf(names: readonly string[], { cells, numbers }: TableRecord): Record<string, string> {
    const entries: [string, string][] = [];
    for (const [index, name] of names.entries()) {
      const cell = cells[index] ?? '';
      if (name === '' && !isFilled(cell)) continue;
      entries.push([name || unnamed(index), cell]);
      if (!/\d[-/.,]|[.,]\d/.test(cell)) continue;
      const number = readNumber(cell.trim());
      const date = DATE_WITH_ORDER.test(cell) ? readDate(cell.trim()) : undefined;
      if (numbers?.includes(index)) observe(this.decimals, name, '.');
      else if (number?.kind === 'certain') observe(this.decimals, name, number.decimal);
      if (date?.kind === 'certain') observe(this.dateOrders, name, date.order);
    }
    return Object.fromEntries(entries);
  }

  private tooManyCells({ line, cells }: TableRecord, width: number): CadreError {
    return new CadreError(
      'InputInvalid',
      `Line ${line} of ${this.source.name} has too many cells: expected ${width} as in the header, got ${cells.length}. Column ${width + 1} is ${shown(cells[width] ?? '')}: put texts that contain the separator in quotes`,
    );
  }

  private warn(problem: string, lines: readonly (number | string)[]): void {
    if (lines.length === 0) return;
    this.source.warn(
      `${lines.length === 1 ? 'Line' : 'Lines'} ${firstFew(lines)} of ${this.source.name}: ${problem}`,
    );
  }
}

/** Returns true for the end of a Markdown code block, which surrounds a table that was copied from a chat. */
function isFence({ cells }: TableRecord): boolean {
  return cells.length === 1 && cells[0]?.trim() === '```';
}

function observe<Style>(styles: Map<string, Style | 'both'>, column: string, style: Style | undefined): void {
  if (style !== undefined) styles.set(column, (styles.get(column) ?? style) === style ? style : 'both');
}

function unnamed(index: number): string {
  return `column ${index + 1}`;
}

function shown(text: string): string {
  return `"${oneLine(text.trim(), SHOWN_LENGTH)}"`;
}
