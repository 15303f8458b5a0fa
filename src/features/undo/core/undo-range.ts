/** The data that the workflow of a batch's undo exchanges with its activity. */
import type { UndoResult } from '../../../core/saga/take-back';
import { type BatchInput, addByAgent } from '../../batch/core/batch';
import type { BatchTotals } from '../../../core/task/rows';

export interface UndoBatchInput {
  readonly id: string;
  readonly batch: BatchInput;
}

export interface UndoRangeRequest extends UndoBatchInput {
  readonly range: number;
  /** Default: all rows of the range. */
  readonly rows?: readonly number[];
}

/** The totals of undone rows. The result of the workflow has the optional fields only for a `map`. */
export interface UndoTotals extends UndoResult {
  /** Number of completed rows that cannot be undone. */
  readonly stuck?: number;
  /** Model usage of the compensations, by agent. */
  readonly usage?: BatchTotals['usage'];
}

export const NOTHING_UNDONE: UndoTotals = { undone: 0, skipped: 0 };

export function addUndone(a: UndoTotals, b: UndoTotals): Required<UndoTotals> {
  return {
    undone: a.undone + b.undone,
    skipped: a.skipped + b.skipped,
    stuck: (a.stuck ?? 0) + (b.stuck ?? 0),
    usage: addByAgent(a.usage ?? {}, b.usage ?? {}),
  };
}

export interface UndoRangeOutcome extends UndoTotals {
  /** Rows whose undo waits for a person. They are not counted yet. */
  readonly waiting: readonly number[];
  /** Present if rows have saved knowledge that must be taken back. */
  readonly hasSaves?: true;
}

export type UndoRange = (request: UndoRangeRequest) => Promise<UndoRangeOutcome>;
export type UndoSaves = (input: UndoBatchInput) => Promise<void>;
