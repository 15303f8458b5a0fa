/** The undo of a completed task. It is the next task in the chain `ID.resume`, and starts with the last state. */
import type { FailureInfo } from '../errors/failures';
import type { TaskEvent } from '../event-log/event';
import type { TaskState } from '../event-log/state';
import { isDiscardedEntry } from '../task/replacement';

/** `running` includes an undo that waits for a lock or a person, and one that was terminated. */
export type UndoStatus = 'running' | 'done';

/** Numbers of steps. `skipped`: a person chose to continue without their compensations, so their effects stay. */
export interface UndoResult {
  readonly undone: number;
  readonly skipped: number;
}

/** The `reason` that the compensations get. */
export const UNDO_REQUESTED: FailureInfo = {
  type: 'UndoRequested',
  message: 'The task had completed, and its undo was requested',
};

/** Returns the state with which the undo of a completed task starts. The task has released its lock. */
export function takenBackState({
  locked: _locked,
  row: _row,
  savesUndone: _ofMaps,
  ...state
}: TaskState): TaskState {
  return { ...state, takenBack: true, compensations: state.compensations ?? [] };
}

/** Leaves out the steps that the task had undone itself before it completed. */
export function countUndone(state: TaskState): UndoResult {
  const kinds = (state.compensations ?? []).filter((one) => !isDiscardedEntry(state, one));
  const count = (wanted: string): number => kinds.filter(({ kind }) => kind === wanted).length;
  return { undone: count('undone'), skipped: count('skipped') + (state.savesUndone === 'skipped' ? 1 : 0) };
}

/** `partly`: a person has skipped a compensation, so its effect stays. */
export type UndoExtent = 'fully' | 'partly';

/** Returns undefined unless the task has ended by undoing its steps. A cancelled task counts only after a skip. */
export function findUndoExtent(state: TaskState): UndoExtent | undefined {
  const { phase, compensations = [], savesUndone } = state;
  const isUndone = isTakenBack(state) || phase.kind === 'compensated';
  if (!isUndone && phase.kind !== 'cancelled') return undefined;
  if (savesUndone === 'skipped' || compensations.some(({ kind }) => kind === 'skipped')) return 'partly';
  return isUndone ? 'fully' : undefined;
}

export function completedEvent({ takenBack }: TaskState): TaskEvent {
  return takenBack ? { type: 'taskCompleted', undone: true } : { type: 'taskCompleted' };
}

/** Returns true for the state of an undo that has ended. */
export function isTakenBack({ takenBack, phase }: TaskState): boolean {
  return takenBack === true && phase.kind === 'completed';
}
