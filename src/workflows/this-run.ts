import { workflowInfo } from '@temporalio/workflow';
import { taskRoot } from '../core/event-log/start-events';
import { startedAt } from './task/time-limit';

/** Returns the root and the start (ms since 1970) of a task that begins in this run. */
export function thisRun(): { root: string; at: number } {
  const { workflowId, firstExecutionRunId, continuedFromExecutionRunId } = workflowInfo();
  return { root: taskRoot(workflowId, firstExecutionRunId, continuedFromExecutionRunId), at: startedAt() };
}
