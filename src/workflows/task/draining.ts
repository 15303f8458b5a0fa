import { workflowInfo } from '@temporalio/workflow';
import { type StepState, mustComplete, pivotPassed } from '../../core/event-log/state';
import type { TaskRecord } from '../event-log/task-record';

/** Less than half of Temporal's limits for a history. */
const EVENTS_MAXIMUM = 20_000;
const BYTES_MAXIMUM = 20 * 1024 * 1024;

/**
 * Returns true if the task starts no further step, in order to continue as new. A task with calls first waits for
 * a moment at which no step keeps the run open, because a caller may race that step against a timer.
 */
export function isDraining(task: TaskRecord): boolean {
  const { calls, steps } = task.state;
  if (!workflowInfo().continueAsNewSuggested) return false;
  if (isHistoryLong()) return true;
  // The next run could not start before a late undo has ended.
  if (task.runningUndos.size > 0) return false;
  if (calls === undefined) return true;
  const keepRunOpen = carriesWaits(task) ? WORKS : [...WORKS, 'awaitingApproval', 'parked'];
  return !Object.values(steps).some(({ kind }) => keepRunOpen.includes(kind));
}

/** Returns true if the run should add no more events than it needs to end. */
export function isHistoryLong(): boolean {
  const { historyLength, historySize } = workflowInfo();
  return historyLength > EVENTS_MAXIMUM || historySize > BYTES_MAXIMUM;
}

const WORKS: readonly StepState['kind'][] = ['scheduled', 'voting'];

/**
 * Returns true if open approvals and parked steps move to the next run. They stay while the outcome of a pivot is
 * open, because only this run knows of a cancellation that takes effect if the pivot fails.
 */
export function carriesWaits({ state, waitRules }: TaskRecord): boolean {
  return waitRules.movesToNextRun && (pivotPassed(state) || !mustComplete(state));
}
