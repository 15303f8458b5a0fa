import { ApplicationFailure, CancelledFailure, TerminatedFailure, TimeoutFailure } from '@temporalio/common';
import { failureInfo } from '../../core/errors/failure-info';
import type { FailureInfo } from '../../core/errors/failures';
import { displayMessage } from '../../core/naming/display-names';

/** Error for a task that ended without a result. `type` and `message` are those of the task's failure. */
export class TaskFailedError extends Error {
  override readonly name = 'TaskFailedError';
  readonly type: string;
  /**
   * Details of the failure. For `StepFailed`: `failed` with the `step`, its `agent` and its `failure`, the step ids
   * in `finished`, `cancelled` and `notStarted`, and `compensations` if steps were undone.
   */
  readonly details: unknown;

  constructor(failure: FailureInfo, details: unknown, cause: unknown) {
    super(displayMessage(failure.message), { cause });
    this.type = failure.type;
    this.details = details;
  }
}

/** Returns the error for a failed workflow. `cause` is the failure that Temporal reports. */
export function taskFailed(cause: Error | undefined, error: Error, task: string): TaskFailedError {
  if (cause instanceof CancelledFailure) {
    return new TaskFailedError({ type: 'Cancelled', message: 'The task was cancelled' }, undefined, error);
  }
  if (cause instanceof TerminatedFailure) {
    return new TaskFailedError({ type: 'Terminated', message: 'The task was terminated' }, undefined, error);
  }
  if (cause instanceof TimeoutFailure) {
    return new TaskFailedError(
      { type: 'TimedOut', message: 'The task exceeded its time limit' },
      undefined,
      error,
    );
  }
  const details = cause instanceof ApplicationFailure ? cause.details?.[0] : undefined;
  const failure = failureInfo(cause);
  return new TaskFailedError({ ...failure, message: displayMessage(failure.message, task) }, details, error);
}

/** Returns the message as the task has recorded it, with ids in place of names. */
export function readRecordedMessage({ message, cause }: TaskFailedError): string {
  return cause instanceof Error && cause.cause instanceof ApplicationFailure ? cause.cause.message : message;
}
