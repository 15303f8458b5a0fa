import { outageOf } from '../../../core/errors/store-outage';
import { pause } from '../../../util/waiting';
import { warnOnce } from '../../../util/warn-of-options';

const RETRY_INTERVAL = 1000;

/** Repeats a read of the results of the batch `id` while the store is down, as the rows repeat their writes. */
export async function readThroughOutage<Result>(
  id: string,
  signal: AbortSignal,
  read: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await read();
    } catch (error) {
      const outage = outageOf(error);
      if (outage === undefined) throw error;
      const message = `The results of ${id} wait for the ${outage.store}, and the batch continues. ${outage.cause.message}`;
      warnOnce(message, 'CADRE_STORE_DOWN');
    }
    await pause(RETRY_INTERVAL, signal);
    signal.throwIfAborted();
  }
}
