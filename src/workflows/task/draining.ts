import { workflowInfo } from '@temporalio/workflow';
import type { StepState, TaskState } from '../../core/task/state';

/** Less than half of Temporal's limits for a history. */
const EVENTS_MAXIMUM = 20_000;
const BYTES_MAXIMUM = 20 * 1024 * 1024;

/**
 * Returns true if the task starts no further step, in order to continue as new. A task with calls first waits for
 * a moment at which no step keeps the run open, because a caller may race that step against a timer.
 */
export function isDraining({ calls, steps }: TaskState): boolean {
  const { continueAsNewSuggested, historyLength, historySize } = workflowInfo();
  if (!continueAsNewSuggested) return false;
  if (calls === undefined || historyLength > EVENTS_MAXIMUM || historySize > BYTES_MAXIMUM) return true;
  return !Object.values(steps).some(({ kind }) => KEEP_RUN_OPEN.includes(kind));
}

const KEEP_RUN_OPEN: readonly StepState['kind'][] = ['scheduled', 'voting', 'awaitingApproval', 'parked'];
