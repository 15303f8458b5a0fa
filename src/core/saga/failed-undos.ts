/** Reads the compensations that wait for a person. A step may have several, one for each of its agents. */
import type { FailureInfo, FailureType } from '../errors/failures';
import { type TaskState, assignmentOf, planStep, policyOf } from '../event-log/state';
import { type Compensation, type StackEntry, findCompensation } from './compensation-stack';

/** The advice next to a failed compensation that {@link mayBeOutage}. */
export const TIMED_UNDO_ADVICE =
  'Cadre may try this undo again for three days, so skip it before you undo the step by hand.';

/** Returns false if only a person can help after this failure of a compensation. */
export function mayBeOutage({ type, final, needsPerson }: FailureInfo): boolean {
  const others: readonly string[] = ['OutcomeUnknown', 'UndoLate'] satisfies FailureType[];
  return final !== true && needsPerson !== true && !others.includes(type);
}

/** Returns true if the compensation has failed, and a later try may succeed. A limit of one attempt forbids a repeat. */
export function mayRetryOnTimer(state: TaskState, entry: StackEntry): boolean {
  const undo = findCompensation(state, entry);
  if (undo?.kind !== 'failed' || !mayBeOutage(undo.failure)) return false;
  // The rows of a map try their own compensations again.
  return planStep(state, entry.step)?.map === undefined && countUndoAttempts(state, entry) !== 1;
}

/** Returns the number of attempts that the policy gives a compensation. 0 means no limit. */
export function countUndoAttempts(state: TaskState, { step, agent }: StackEntry): number {
  const other = planStep(state, step)?.compensate;
  const policy = other ? policyOf(state, other.agent) : policyOf(state, agent)?.compensation;
  return policy?.retry.maximumAttempts ?? 1;
}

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
