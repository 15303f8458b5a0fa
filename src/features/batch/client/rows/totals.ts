/** Finds the lines of a table that add up other lines. A batch would pay such a sum again. */
import { type ReadNumber, readNumber } from '../../../../core/text/typed-number';
import { readCellNumber } from '../../core/cell-number';
import { type TableRecord, isFilled, isValue } from './table-header';

export interface Total {
  readonly line: number;
  /** Its label, or the name of the column that it adds up. */
  readonly sign: { readonly label: string } | { readonly column: string };
}

const WORDS = [
  '(?:sub|sous)?[- ]?tota+l[est]?|sum|summe|somme|gesamt|insgesamt|zwischensumme|endsumme',
  'gesamt(?:summe|betrag|ergebnis)|i alt|yhteensä|razem|celkem|összesen|toplam|итого|всего',
  '[合总總総小][计計]|합계|소계',
].join('|');
/** Words that may follow in a label, as in `Total due`. */
const SUFFIXES = 'général|general|geral|amount|due|payable|to pay|usd|eur|gbp|chf|cad|aud|jpy';
/** A cell that has only such a word, as in `Grand total (USD):`. */
const LABEL = new RegExp(
  `^[^\\p{L}\\d]*(?:grand )?(?:${WORDS})(?: (?:${SUFFIXES}))*\\s*(?:\\([^)]*\\))?[^\\p{L}\\d]*$`,
  'iu',
);
/** `Total March` is a label, but `Total Wine` and `Suma` are names. Only the numbers tell them apart. */
const POSSIBLE_LABEL = new RegExp(`(?<!\\p{L})(?:${WORDS}|summ?a|somm?a|ergebnis)(?!\\p{L})`, 'iu');
const CELL_MAXIMUM_LENGTH = 60;
/** Fewest numbers that a line without a label must add up. Sums of two occur by chance. */
const ADDENDS_MINIMUM = 3;
/** A small letter other than an exponent's, or a hyphen between digits. Most texts and dates have one. */
const NO_AMOUNT = /[a-df-z]|\d-\d/;

/** The value of a cell with a decimal point, and with a decimal comma. They differ only for texts like `1.234`. */
type Amount = readonly [withPoint: number, withComma: number];
/** The amounts of a line by the indexes of their columns. */
type Amounts = ReadonlyMap<number, Amount>;
const ZERO: Amount = [0, 0];

interface ColumnSum {
  withPoint: number;
  withComma: number;
  addends: number;
}

export class Totals {
  private readonly found: Total[] = [];
  private readonly all = new Sums();
  private sinceTotal = new Sums();
  /** A labelled first row. It is a total only if it adds up the others. */
  private first: { readonly total: Total; readonly amounts: Amounts } | undefined;
  /** A line that is a total unless further rows follow. */
  private last: Total | undefined;
  private previous: TableRecord | undefined;
  /** True at the index of a column of ids, which are not amounts. */
  private readonly isId: readonly boolean[];

  /** `accepted`: the lines that the user has declared to be rows. */
  constructor(
    private readonly columns: readonly string[],
    private readonly accepted: readonly number[],
  ) {
    this.isId = columns.map((name) => name.toLowerCase() === 'id');
  }

  add(record: TableRecord): void {
    const { line, cells } = record;
    const amounts = this.readAmounts(cells);
    const text = cells.find((cell, index) => !amounts.has(index) && isText(cell))?.trim() ?? '';
    const label = findLabel(text, cells);
    const labelled = { line, sign: { label } };
    const { previous } = this;
    this.previous = record;
    // Footers follow a total, and have only one cell.
    if (amounts.size > 0 || (this.columns.length === 1 && isFilled(cells[0] ?? ''))) this.last = undefined;
    else if (cells.filter(isFilled).length > 1 && this.last && 'label' in this.last.sign)
      this.last = undefined;
    if (this.accepted.includes(line)) return this.addRow(amounts);
    // After another text, such a word may be a value, so its line must also add up.
    const hasLabel = label === text && LABEL.test(label);
    const mayHaveLabel = hasLabel || POSSIBLE_LABEL.test(label);
    if (previous === undefined && mayHaveLabel) {
      this.first = { total: labelled, amounts };
      return;
    }
    const addsUp = (sums: Sums): boolean => sums.findColumn(amounts, 2) !== undefined;
    const isSum = (): boolean =>
      [this.all, this.sinceTotal].some(addsUp) || this.closesSingleRow(label, amounts, previous);
    if ((hasLabel && amounts.size > 0) || (mayHaveLabel && isSum())) {
      this.found.push(labelled);
      this.sinceTotal = new Sums();
      return;
    }
    const column = this.all.findColumn(amounts, ADDENDS_MINIMUM, this.first?.amounts);
    if (column !== undefined) this.last = { line, sign: { column: this.columns[column] ?? '' } };
    else if (hasLabel && text === cells.find(isFilled)?.trim()) this.last = labelled;
    this.addRow(amounts);
  }

  /** Returns the totals of the whole table, in order. */
  list(): Total[] {
    const { first, last } = this;
    const isOnTop = first !== undefined && this.all.findColumn(first.amounts, 2) !== undefined;
    return [...(isOnTop ? [first.total] : []), ...this.found, ...(last === undefined ? [] : [last])];
  }

  /** Returns true for `Acme Total` after the only row of `Acme`. Spreadsheets write their subtotals that way. */
  private closesSingleRow(label: string, amounts: Amounts, previous: TableRecord | undefined): boolean {
    const group = label.replace(POSSIBLE_LABEL, '').trim();
    if (group === '' || !previous?.cells.some((cell) => cell.trim() === group)) return false;
    const sums = new Sums();
    sums.add(this.readAmounts(previous.cells));
    return sums.findColumn(amounts, 1) !== undefined;
  }

  private addRow(amounts: Amounts): void {
    this.all.add(amounts);
    this.sinceTotal.add(amounts);
  }

  private readAmounts(cells: readonly string[]): Amounts {
    const amounts = new Map<number, Amount>();
    cells.forEach((cell, index) => {
      const amount = this.isId[index] ? undefined : readAmount(cell);
      if (amount !== undefined) amounts.set(index, amount);
    });
    return amounts;
  }
}

/** The sums of some lines by column. Zeros do not count, so a column of 0 and 1 rarely looks like a sum. */
class Sums {
  private readonly columns: (ColumnSum | undefined)[] = [];

  add(amounts: Amounts): void {
    amounts.forEach((amount, column) => {
      if (amount[0] === 0) return;
      const sum = (this.columns[column] ??= { withPoint: 0, withComma: 0, addends: 0 });
      sum.withPoint += amount[0];
      sum.withComma += amount[1];
      sum.addends += 1;
    });
  }

  /** Returns a column in which `amounts` has the nonzero sum of at least `minimum` numbers. `extra`: a further line. */
  findColumn(amounts: Amounts, minimum: number, extra?: Amounts): number | undefined {
    for (const [column, amount] of amounts) {
      const { withPoint = 0, withComma = 0, addends = 0 } = this.columns[column] ?? {};
      const more = extra?.get(column) ?? ZERO;
      if (addends + (more[0] ? 1 : 0) < minimum) continue;
      if (isNear(withPoint + more[0], amount[0]) || isNear(withComma + more[1], amount[1])) return column;
    }
    return undefined;
  }
}

/** Returns true if `sum` equals a nonzero `amount`, except for rounding errors. */
function isNear(sum: number, amount: number): boolean {
  return Math.abs(sum - amount) < Math.abs(amount) * 1e-9;
}

function isText(cell: string): boolean {
  return isFilled(cell) && !isValue(cell) && readAmount(cell) === undefined;
}

/** Returns the cell that may label a line as a total. `first`: the first text of the line. */
function findLabel(first: string, cells: readonly string[]): string {
  const isShort = (text: string): boolean => text.length <= CELL_MAXIMUM_LENGTH;
  if (isShort(first) && POSSIBLE_LABEL.test(first)) return first;
  return cells.find((cell) => isShort(cell) && LABEL.test(cell.trim()))?.trim() ?? '';
}

/** Also reads a number with a currency. */
function readAmount(cell: string): Amount | undefined {
  if (cell.length > CELL_MAXIMUM_LENGTH || NO_AMOUNT.test(cell)) return undefined;
  const number = readNumber(cell) ?? readMoney(cell);
  if (number === undefined) return undefined;
  if (number.kind === 'certain') return [number.value, number.value];
  const { asDecimals, asThousands } = number;
  return number.separator === '.' ? [asDecimals, asThousands] : [asThousands, asDecimals];
}

function readMoney(cell: string): ReadNumber | undefined {
  if (!/\d/.test(cell)) return undefined;
  return readCellNumber(cell.replace(/\p{Sc}|^[A-Z]{3} | [A-Z]{3}$/u, '').trim());
}
