/**
 * A *stopped* call is one that a person has cancelled, or whose `signal` has aborted. The other steps continue.
 *
 * 1. One event, `stepStopped`, marks the call. The driver then cancels it and its calls.
 * 2. The step fails as soon as no attempt of it runs, and no agent replaces it. If that attempt completes, the step
 *    keeps its output for the compensation.
 * 3. In both cases the caller gets a failure, and the work is undone before new steps start.
 */
import type { FailureInfo } from '../errors/failures';
import { type TaskState, stepState } from '../event-log/state';
import type { Step } from '../task/plan';
import { uncaughtCall } from './call-errors';
import { callStep } from './call-tree';
import type { Stopper } from './types';

export const STOP_MESSAGES = {
  person: 'A person stopped this call',
  signal: 'The signal of this call was aborted',
} as const satisfies Record<Stopper, string>;

/** Returns the failure that the caller of a stopped call gets. Undefined for any other step. */
export function findStopFailure(state: TaskState, id: string): FailureInfo | undefined {
  const by = callStep(state, id)?.call?.stoppedBy;
  return by && { type: 'Cancelled', message: STOP_MESSAGES[by] };
}

/** Returns true if a person has stopped the call, or a call below it whose failure no code has caught. */
export function wasStoppedByPerson(state: TaskState, step: Step): boolean {
  if (step.call?.stoppedBy !== undefined) return step.call.stoppedBy === 'person';
  const now = stepState(state, step.id);
  const cause = now.kind === 'failed' ? uncaughtCall(state, step, now.failure) : undefined;
  return cause !== undefined && wasStoppedByPerson(state, cause);
}
