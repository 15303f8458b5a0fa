/** Compares rows by what they mean. A spreadsheet program rewrites numbers and dates when it saves a table. */
import { idOfRow } from '../core/batch';
import type { RowState } from '../core/row-state';
import { folded } from '../../../core/text/folded';
import { canonicalJson, isRecord } from '../../../core/values/json';
import type { TableFormat } from './given-rows';

type Cells = Readonly<Record<string, unknown>>;

/** Answers that need the definition of the task. */
export interface TaskView {
  /** Returns the typed cells that the task receives from a row of a table. Invalid cells stay texts. */
  read(row: unknown, format: TableFormat): { readonly cells: Cells; readonly isValid: boolean };
  /** Returns true if the corrected `row` may change a standing step of `run`. */
  affects(run: RowState, row: unknown, format: TableFormat): Promise<boolean>;
}

/** The rows of the batch, or those of the changed file. */
export type Side = 'before' | 'given';

export class RowMeanings {
  /** True if the same cell may now be another number or date. */
  private readonly hasNewFormat: boolean;

  /** Without `task`, all cells count as texts. */
  constructor(
    private readonly formats: Readonly<Record<Side, TableFormat>>,
    private readonly task?: TaskView,
  ) {
    const [before, given] = [formats.before, formats.given].map(({ decimals, dateOrders }) =>
      canonicalJson({ decimals, dateOrders }),
    );
    this.hasNewFormat = task !== undefined && before !== given;
  }

  /** Returns the id and the used cells of a row by folded names. Undefined if the rows are no table. */
  cells(row: unknown, side: Side): Cells | undefined {
    const format = this.formats[side];
    if (!format.fromTable) return undefined;
    return { ...foldedCells(this.task?.read(row, format).cells ?? row), ...idOfRow(row) };
  }

  /** Returns true if a row that has started with `before` gets the same input from `given`. */
  isSame(before: unknown, given: unknown): boolean {
    const [was, now] = this.read(before, given);
    if (was === undefined || now === undefined) return false;
    if (canonicalJson(before) === canonicalJson(given) && !(was.isValid && now.isValid)) return true;
    if (canonicalJson(was) !== canonicalJson(now)) return false;
    if (idOfRow(before).id && idOfRow(given).id) return true;
    // Without an id, an unused cell such as the month may be all that tells two payments apart.
    const [used, other] = [foldedCells(now.cells), foldedCells(given)];
    return Object.entries(foldedCells(before)).every(
      ([name, cell]) => name in used || (other[name] ?? cell) === cell,
    );
  }

  /** Returns true if the other rows of the file have given an unchanged row a new, valid meaning. */
  isReadDifferently(row: unknown): boolean {
    const [was, now] = this.hasNewFormat ? this.read(row, row) : [];
    return now?.isValid === true && canonicalJson(was) !== canonicalJson(now);
  }

  private read(before: unknown, given: unknown): ReturnType<TaskView['read']>[] {
    const { task, formats } = this;
    return task && formats.given.fromTable
      ? [task.read(before, formats.before), task.read(given, formats.given)]
      : [];
  }
}

/** Leaves out a first column without a header, in which pandas numbers the rows. */
function foldedCells(row: unknown): Cells {
  const cells = Object.entries(isRecord(row) ? row : {}).filter(([name]) => name !== 'column 1');
  return Object.fromEntries(cells.map(([name, cell]) => [folded(name), cell]));
}
