import { activityInfo } from '@temporalio/activity';
import { toApplicationFailure } from '../core/failure-info';
import { outageOf } from '../core/store-outage';

/**
 * Runs the work of a local activity whose retry policy outlasts an outage of the store. Any other failure is final
 * after `attempts` attempts.
 */
export async function retryOnlyOutages<Result>(
  attempts: number,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const failure = toApplicationFailure(error);
    const isLast = outageOf(error) === undefined && activityInfo().attempt >= attempts;
    throw isLast ? Object.assign(failure as object, { nonRetryable: true }) : failure;
  }
}
