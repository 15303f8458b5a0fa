import { WorkflowUpdateFailedError } from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, isFailureType } from '../../core/errors/failures';

/**
 * Returns the error to throw if a workflow rejected an update. That is a CadreError with `details`, or
 * `error` itself if its type is not one of ours. Returns undefined if no workflow rejected an update.
 */
export function refusedUpdate(error: unknown, details?: unknown): Error | undefined {
  if (!(error instanceof WorkflowUpdateFailedError && error.cause instanceof ApplicationFailure))
    return undefined;
  const { type, message } = failureInfo(error.cause);
  return isFailureType(type) ? new CadreError(type, message, { cause: error, details }) : error;
}
