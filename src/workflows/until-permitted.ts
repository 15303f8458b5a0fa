import { sleep } from '@temporalio/workflow';
import { backoff } from '../core/time/backoff';
import { failureInfo } from '../core/errors/failure-info';
import { inOrder } from './local-order';

/** A longer pause between two attempts ends the workflow task, so the next attempt can go to another worker. */
export const LOCAL_RETRY_THRESHOLD = '1 second';

/** Options of local activities that wait through an outage of the store. */
export const UNTIL_STORED = {
  startToCloseTimeout: '1 minute',
  retry: { initialInterval: 100, maximumInterval: '30 seconds' },
  localRetryThreshold: LOCAL_RETRY_THRESHOLD,
} as const;

/** First and longest time in ms between two tries after the store has refused a permission. */
const DENIED_INTERVALS = [1000, 60_000] as const;

/** Repeats `activity` while the store refuses a permission. No step runs that could be parked, so `report` gets the cause. */
export async function untilPermitted<Result>(
  activity: () => Promise<Result>,
  report: (cause: string | undefined) => void,
): Promise<Result> {
  for (let tries = 1; ; tries += 1) {
    try {
      const result = await inOrder(activity());
      report(undefined);
      return result;
    } catch (error) {
      const { needsPerson, message } = failureInfo(error);
      if (!needsPerson) throw error;
      report(message);
    }
    await sleep(backoff(tries, ...DENIED_INTERVALS), { summary: 'wait for a permission of the store' });
  }
}
