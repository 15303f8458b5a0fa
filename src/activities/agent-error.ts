import { ApplicationFailure } from '@temporalio/common';
import { isRefusal } from '../core/breaker/refusal';
import { failureInfo } from '../core/errors/failure-info';
import { isQuestionFailure } from '../core/task/questions';

/**
 * Replaces an agent's error that looks like a refusal by a breaker or a question to a person. The workflow
 * does not count attempts that end with one of these, and an agent must not decide that.
 */
export function asAgentError(error: unknown): unknown {
  const failure = failureInfo(error);
  if (!isRefusal(failure) && !isQuestionFailure(failure)) return error;
  const { type, message, final } = failure;
  const cause = error instanceof Error ? { cause: error } : {};
  return ApplicationFailure.create({
    type: 'Error',
    message: `${type}: ${message}`,
    nonRetryable: final === true,
    ...cause,
  });
}

/** Returns the same failure, marked as non-retryable. */
export function asNonRetryable(error: unknown): unknown {
  if (error instanceof ApplicationFailure && error.nonRetryable === true) return error;
  const { type, message } = failureInfo(error);
  return ApplicationFailure.create({
    type,
    message,
    nonRetryable: true,
    ...(error instanceof Error ? { cause: error } : {}),
  });
}
