import { ApplicationFailure } from '@temporalio/common';
import type { FailureType } from '../../core/errors/failures';

/** Properties of a failure, in addition to its message. */
export interface CommandFailure {
  /** True if no retry can help. */
  readonly final: boolean;
  /** Must be JSON. */
  readonly details?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
}

/** Makes a CommandFailed failure. */
export function commandFailed(
  message: string,
  { final, details, cause }: CommandFailure,
): ApplicationFailure {
  return ApplicationFailure.create({
    type: 'CommandFailed' satisfies FailureType,
    message,
    nonRetryable: final,
    ...(details === undefined ? {} : { details: [details] }),
    ...(cause instanceof Error ? { cause } : {}),
  });
}
