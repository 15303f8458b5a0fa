import type { RowChanges } from '../core/batch';

/** The relation of a start to earlier runs. */
export interface BatchStart {
  readonly id: string;
  /** `done`: no row runs, and the results are those of an earlier run. */
  readonly kind: 'new' | 'continued' | 'done';
  readonly rows: number;
  /** True if the batch has run with other agents or tasks. Absent if it is new, or if that is unknown. */
  readonly agentsChanged?: boolean;
  /** Id of an earlier batch of the same file, if this batch is new. */
  readonly earlier?: string;
  /** Present if this start updates the rows. */
  readonly changes?: RowChanges;
  /** Positions of changed rows that keep their earlier input, because their effects still stand. */
  readonly outdated: readonly number[];
  /** Number of rows after which the batch pauses. Absent if it runs to its end. */
  readonly limit?: number;
  readonly warnings: readonly string[];
}
