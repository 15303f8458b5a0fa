/** Builds the failure with which a task or saga ends. */
import { ApplicationFailure } from '@temporalio/common';
import { isCancellation } from '@temporalio/workflow';
import { toApplicationFailure, failureDetails, failureInfo } from '../../core/errors/failure-info';
import { isRecord } from '../../core/values/json';
import { type TaskState, endsUndone } from '../../core/event-log/state';
import type { TaskRecord } from '../event-log/task-record';

/**
 * Records that the task ended with `error`. Returns the failure to throw, with the outcome of each
 * compensation in its details. `cancelled`: whether the whole workflow was cancelled (default: true). If it
 * was not, Temporal treats a cancellation as a failure, so it is recorded as one.
 */
export function endOf(task: TaskRecord, error: unknown, cancelled = true): unknown {
  if (isCancellation(error) && cancelled) {
    task.record({ type: 'taskCancelled' });
    return error;
  }
  const thrown = withCompensations(toApplicationFailure(error), task.state);
  task.record({ type: 'taskFailed', failure: failureInfo(thrown) });
  return thrown;
}

function withCompensations(thrown: unknown, state: TaskState): unknown {
  if (!(thrown instanceof ApplicationFailure) || !endsUndone(state, failureInfo(thrown))) return thrown;
  const { compensations } = state;
  const { type, message, nonRetryable, cause, stack } = thrown;
  const details = failureDetails(thrown);
  const failure = ApplicationFailure.create({
    message,
    ...(type ? { type } : {}),
    ...(nonRetryable ? { nonRetryable } : {}),
    ...(cause ? { cause } : {}),
    details: [{ ...(isRecord(details) ? details : {}), compensations }],
  });
  if (stack !== undefined) failure.stack = stack;
  return toApplicationFailure(failure);
}
