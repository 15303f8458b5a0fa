import { activityInfo } from '@temporalio/activity';
import { toApplicationFailure } from '../core/errors/failure-info';
import { outageOf } from '../core/errors/store-outage';

/**
 * Runs the work of a local activity whose retry policy outlasts an outage of the store. Any other failure is final
 * after `attempts` attempts. `outageLimit`: about the time in ms after which an outage is final too.
 */
export async function retryOnlyOutages<Result>(
  attempts: number,
  work: () => Promise<Result>,
  outageLimit = Infinity,
): Promise<Result> {
  const began = performance.now();
  try {
    return await work();
  } catch (error) {
    const failure = toApplicationFailure(error);
    const { attempt } = activityInfo();
    // A bucket's client repeats each request for 20 s. Earlier attempts took about as long as this one.
    const isLast =
      outageOf(error) === undefined
        ? attempt >= attempts
        : attempt * (performance.now() - began) >= outageLimit;
    throw isLast ? Object.assign(failure as object, { nonRetryable: true }) : failure;
  }
}
