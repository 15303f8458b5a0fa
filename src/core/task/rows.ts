/** The ids of a batch's rows, and the totals in its memo. The kernel and the feature share them. */
import type { ModelUsage } from '../budget/usage';

/** Counts of rows, and their cost. */
export interface BatchTotals {
  readonly completed: number;
  readonly failed: number;
  /** Number of completed rows that have warnings. Absent if there are none. */
  readonly warnings?: number;
  /** Rows that continue as ordinary tasks and have not ended, for example because a person must answer. */
  readonly tasks: number;
  /** Cost of the calls of models, by agent. */
  readonly usage: Readonly<Record<string, readonly ModelUsage[]>>;
}

export const NO_ROWS: BatchTotals = { completed: 0, failed: 0, tasks: 0, usage: {} };

/** Returns the field `warnings` of totals for this number of rows. */
export function warningCountField(rows: number): Pick<BatchTotals, 'warnings'> {
  return rows === 0 ? {} : { warnings: rows };
}

/** Returns the parts of a row's id, or undefined for any other id. */
export function parseRowId(id: string): { readonly batch: string; readonly row: number } | undefined {
  const [, batch, row] = /^(.+)\.row-([1-9]\d*)$/.exec(id) ?? [];
  return batch === undefined ? undefined : { batch, row: Number(row) };
}

/** Returns the id of a row. The ordinary task that continues the row has the same id. */
export function rowTaskId(batch: string, row: number): string {
  return `${batch}.row-${row}`;
}

/** Returns true for the root of a row: the root of its batch, and its number. */
export function isRowRoot(root: string): boolean {
  return /\/[0-9a-f]{16}\/\d+$/.test(root);
}

/** Default and maximum number of rows that run at the same time. */
export const AT_ONCE = 50;
export const AT_ONCE_MAXIMUM = 1000;
/** Default for a local model. Further requests would wait in its server's queue until they time out. */
export const LOCAL_AT_ONCE = 4;

/** Returns the fields of a batch or a map for the option `atOnce`. */
export function resolveAtOnce(atOnce: number | undefined): { atOnce: number; hasDefaultAtOnce?: true } {
  return atOnce === undefined ? { atOnce: AT_ONCE, hasDefaultAtOnce: true } : { atOnce };
}
