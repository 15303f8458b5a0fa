import type { ProtoFailure } from '@temporalio/common';
import { ENCODED_MESSAGE } from '../extensions/load-converter';

/**
 * Returns the failure of an attempt that Temporal retries. Temporal keeps only 4 KiB of it: it replaces a larger one by
 * a notice, and moves a cut copy to its cause. That copy has no details, and no encrypted message.
 */
export function unwrapRetriedFailure(failure: ProtoFailure): ProtoFailure {
  const copy = failure.serverFailureInfo ? failure.cause : undefined;
  if (!copy) return failure;
  if (copy.message !== ENCODED_MESSAGE) return copy;
  const type = copy.applicationFailureInfo?.type ?? 'Error';
  return {
    ...copy,
    message: `${type}, which is too large for Temporal to keep. The worker's log has its text`,
  };
}
