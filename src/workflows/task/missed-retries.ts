import { ActivityFailure, RetryState, TimeoutFailure } from '@temporalio/common';
import { toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { type CountedRequest, afterLastTimeout } from '../../core/attempt/missed-retries';
import { patched } from '../patches';

/**
 * Makes an activity fail as HandedBack instead of with a timeout, if it has attempts left that never began. Returns
 * the same promise, because a chained one would settle after results that come later in the history.
 */
export function handingBackMissed<Outcome>(
  request: CountedRequest,
  outcome: Promise<Outcome>,
): Promise<Outcome> {
  if (request.attemptsAllowed === undefined) return outcome;
  outcome.catch((error: unknown) => {
    if (!(error instanceof ActivityFailure) || !(error.cause instanceof TimeoutFailure)) return;
    if (error.retryState !== RetryState.MAXIMUM_ATTEMPTS_REACHED) return;
    const details = afterLastTimeout(request, error.cause.lastHeartbeatDetails);
    if (details === undefined || !patched('missed-retries')) return;
    const cause = new CadreError('HandedBack', 'Retries went to a worker that did not begin them', {
      details,
    });
    Object.assign(error, { cause: toApplicationFailure(cause) });
  });
  return outcome;
}
