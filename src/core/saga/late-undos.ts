/** Reads the late undos that hold up the writes of their task. `early-undo.ts` decides when an undo is late. */
import { CadreError, type FailureInfo, type FailureType } from '../errors/failures';
import { type TaskState, isUnwinding, resolutionsOf, undoStep } from '../event-log/state';
import {
  type Compensation,
  type LateUndo,
  type Resolution,
  hasFailedUndo,
  sameEntry,
} from './compensation-stack';

/** The `failure` in the question about a late undo that still runs. */
export const UNDO_IS_LATE: FailureInfo = {
  type: 'UndoLate' satisfies FailureType,
  message: 'The undo has taken more than 30 s, and new writes wait for it',
};

/** Returns the late undos whose waiting writes a person can release. Empty if the task starts no more steps. */
export function listHoldingUndos(state: TaskState): LateUndo[] {
  if (state.lateUndos === undefined || state.cancellation !== undefined || isUnwinding(state)) return [];
  return state.lateUndos.filter(({ released }) => !released);
}

/** Returns true if `release` is a valid decision about `step`. */
export function mayRelease(state: TaskState, step: string): boolean {
  return listHoldingUndos(state).some((undo) => undo.step === step);
}

/**
 * Returns the running compensation that puts its task into the inbox. One decision releases all writes, so a task has
 * one such question. A person who has retried the compensation is asked again only if it fails.
 */
export function findAskingUndo(state: TaskState): Compensation | undefined {
  const asking = listHoldingUndos(state).filter(({ asks }) => asks);
  if (asking.length === 0) return undefined;
  return state.compensations?.find(
    (one) =>
      one.kind === 'running' &&
      asking.some((undo) => sameEntry(undo, one)) &&
      resolutionsOf(state, undoStep(one.step)) === 0 &&
      !hasFailedUndo(state, one.step),
  );
}

/** Throws NotParked for a `release` without a late undo, and for any other decision about an undo that still runs. */
export function checkLateUndoDecision(state: TaskState, step: string, how: Resolution): void {
  if (how === 'release' && !mayRelease(state, step))
    throw new CadreError('NotParked', `The step "${step}" has no late undo that holds up writes`);
  if (how !== 'release' && findAskingUndo(state)?.step === step) {
    const message = `The undo of the step "${step}" still runs: wait for it, or choose release instead of ${how}`;
    throw new CadreError('NotParked', message);
  }
}
