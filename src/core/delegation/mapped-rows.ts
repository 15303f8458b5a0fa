/** The result of `map`. Histories and the artifact store have these types, so only add fields. */
import type { FailureInfo } from '../errors/failures';
import type { ArtifactReference } from '../values/stored';
import type { TaskWarning } from '../task/task-warning';

/** A small reference to the outcomes of all rows of a `map`. Read them with `readRows`. */
export interface MappedRows<Output = unknown> extends ArtifactReference {
  readonly type: 'rows';
  readonly count: number;
  /** Never present at run time. It carries the type. */
  readonly types?: { readonly output: Output };
}

export interface MapResult<Output = unknown> {
  readonly rows: MappedRows<Output>;
  readonly completed: number;
  /** If rows have failed, and `run` reads neither this nor `rows`, the task fails with RowsFailed. */
  readonly failed: number;
}

/** The outcome of one item. */
export type MappedRow<Output = unknown> = {
  /** Position of the item, from 1. */
  readonly row: number;
  /** The field `id` of the item, if it has one. */
  readonly id?: string | number;
} & (
  | {
      readonly kind: 'completed';
      readonly output: Output;
      /** Doubts about the row's work. Absent after a clean run. */
      readonly warnings?: readonly TaskWarning[];
    }
  | { readonly kind: 'failed'; readonly failure: FailureInfo }
);
