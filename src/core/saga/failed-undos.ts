/** Reads the compensations that wait for a person. A step may have several, one for each of its agents. */
import { type TaskState, assignmentOf } from '../event-log/state';
import type { Compensation, StackEntry } from './compensation-stack';

/** Returns the compensation that a decision about `step` resolves. */
export function findFailedUndo({ compensations }: TaskState, step: string): Compensation | undefined {
  return compensations?.find((one) => one.step === step && one.kind === 'failed');
}

/** Returns a suffix that tells the failed undos of one step apart. Only early undos have one, so older keys stay the same. */
export function formatUndoSuffix(state: TaskState, step: string): string {
  const undo = findFailedUndo(state, step);
  return undo?.early ? `/${undo.agent}` : '';
}

/** Returns true if the step of `entry` has another agent now, even if that agent has not started. */
export function isOfEarlierAgent(state: TaskState, { step, agent }: StackEntry): boolean {
  return (assignmentOf(state, step)?.agent ?? agent) !== agent;
}

/** Returns true if the task was cancelled and has not ended. A failed undo takes the place of the phase `cancelling`. */
export function isCancelling(state: TaskState): boolean {
  const { phase, cancellation } = state;
  if (phase.kind !== 'needsAttention') return phase.kind === 'cancelling';
  return cancellation !== undefined && findFailedUndo(state, phase.step) !== undefined;
}
