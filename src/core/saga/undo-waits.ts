/** Tells readers of a state what waits for an early undo. A late undo may need a person while its task still works. */
import { stopOf } from '../engine/ending';
import { stepAction } from '../engine/step-action';
import { type TaskState, isGivenUp, isOpen, isUnwinding, stepState } from '../event-log/state';
import { type Step, stepNeeds } from '../task/plan';
import { type Compensation, sameEntry } from './compensation-stack';
import { listEarlyUndos, waitsForUndo } from './early-undo';

/** Returns the early undos that have started and not ended. Empty once the whole task is being undone. */
export function listOpenUndos(state: TaskState): Compensation[] {
  if (!isOpen(state.phase) || isUnwinding(state)) return [];
  return (state.compensations ?? []).filter(({ kind }) => kind !== 'undone' && kind !== 'skipped');
}

/** Returns the early undos without which one of `steps` would start now. */
export function listAwaitedUndos(state: TaskState, steps: readonly Step[]): Compensation[] {
  const open = listOpenUndos(state);
  const ready = open.length === 0 ? [] : steps.filter((step) => isReady(state, step));
  if (ready.length === 0 || isStopping(state)) return [];
  // An undo that has started shows that its failure was final and caught.
  const givenUp = state.own ? Object.keys(state.steps).filter((one) => isGivenUp(state, one)) : [];
  const awaited = listEarlyUndos(state, false, new Set(givenUp))
    .filter((undo) => ready.some((step) => waitsForUndo(state, step, [undo], 'holdsWrites')))
    .flatMap(({ entries }) => entries);
  return open.filter((one) => awaited.some((entry) => sameEntry(one, entry)));
}

/** Returns the early undos that hold up a step, or the end of the task. */
export function listBlockingUndos(state: TaskState): Compensation[] {
  const open = listOpenUndos(state);
  if (open.length === 0) return [];
  const steps = state.plan?.steps ?? [];
  const hasResult = !state.own && steps.every(({ id, call }) => call !== undefined || isCompleted(state, id));
  return hasResult || isStopping(state) ? open : listAwaitedUndos(state, steps);
}

function isStopping(state: TaskState): boolean {
  return !state.own && stopOf(state, { running: new Set(), reassigns: true }) !== undefined;
}

function isReady(state: TaskState, step: Step): boolean {
  const starts = stepAction(state, step, false)?.kind === 'start';
  return starts && stepNeeds(step).every((id) => isCompleted(state, id));
}

function isCompleted(state: TaskState, step: string): boolean {
  return stepState(state, step).kind === 'completed';
}
