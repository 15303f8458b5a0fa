import type { RowRecord } from '../core/batch';
import type { HalfDoneRow } from './batch-reader';

/** The outcome of an undo, as numbers of rows. Rows that had nothing to undo are in no list. */
export interface UndoReport {
  readonly undone: readonly number[];
  /** Rows that were past their pivot, and were completed instead. */
  readonly completed: readonly number[];
  /** Rows that ended with a failure. */
  readonly failed: readonly number[];
  /** Rows that wait for a person, for example because a compensation has failed. */
  readonly waiting: readonly number[];
}

/** Compares the half-done rows before and after an undo. `records`: the results after it. */
export async function undoReport(
  before: readonly HalfDoneRow[],
  after: readonly HalfDoneRow[],
  records: AsyncIterable<RowRecord>,
): Promise<UndoReport> {
  const waiting = withOpenEffects(after);
  const undone = new Set(withOpenEffects(before));
  for (const row of waiting) undone.delete(row);
  const ended = { completed: [] as number[], failed: [] as number[], task: waiting };
  for await (const { row, kind } of records) if (undone.delete(row)) ended[kind].push(row);
  return { undone: [...undone], completed: ended.completed, failed: ended.failed, waiting };
}

function withOpenEffects(rows: readonly HalfDoneRow[]): number[] {
  return rows.filter((one) => one.undoable.length > 0 || one.pastPivot || one.inTask).map(({ row }) => row);
}
