/** The data that the workflow of a batch's undo exchanges with its activity. */
import type { UndoResult } from '../../../core/task/take-back';
import type { BatchInput } from '../../batch/core/batch';

export interface UndoBatchInput {
  readonly id: string;
  readonly batch: BatchInput;
}

export interface UndoRangeRequest extends UndoBatchInput {
  readonly range: number;
  /** Default: all rows of the range. */
  readonly rows?: readonly number[];
}

export interface UndoRangeOutcome extends UndoResult {
  /** Rows whose undo waits for a person. They are not counted yet. */
  readonly waiting: readonly number[];
}

export type UndoRange = (request: UndoRangeRequest) => Promise<UndoRangeOutcome>;
