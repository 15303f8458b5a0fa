import type { Client } from '@temporalio/client';
import { GRPC_STATUS, hasStatus, isRefusedForNow } from '../../../client/connection/grpc-status';
import { WORKER_TIME_LIMIT, noAnswerError } from '../../../client/deployment/no-worker';
import { pause } from '../../../util/waiting';

/** Time in ms until a request is sent again, after workflow tasks have timed out. */
const RETRY_INTERVAL = 1000;

/** Returns the result of a request that ends when a worker has the message. Throws NoWorker after 30 s. */
export async function waitForWorker<Result>(client: Client, request: () => Promise<Result>): Promise<Result> {
  const deadline = Date.now() + WORKER_TIME_LIMIT;
  for (;;) {
    try {
      return await client.withDeadline(deadline, request);
    } catch (error) {
      if (Date.now() >= deadline || hasStatus(error, GRPC_STATUS.deadlineExceeded)) {
        const hint =
          '. The turn may still run when a worker starts, so repeat the message only with the same `id`';
        throw await noAnswerError(error, client, 'the thread', hint);
      }
      if (!isRefusedForNow(error)) throw error;
    }
    await pause(RETRY_INTERVAL, undefined);
  }
}
