import type { RetryPolicy } from '@temporalio/common';
import type { ResolvedRetry } from '../../core/attempt/policy';

/**
 * Converts a resolved retry to Temporal's format. Subtracts the `used` attempts from the maximum, but always
 * leaves one.
 */
export function retryPolicy({ maximumAttempts, ...intervals }: ResolvedRetry, used = 0): RetryPolicy {
  // Temporal retries without limit if there is no maximum.
  if (maximumAttempts === 0) return intervals;
  return { ...intervals, maximumAttempts: Math.max(1, maximumAttempts - used) };
}
