/**
 * Calls that only a worker can answer. If there is no worker, the server keeps the call and reports no error.
 * This file decides when no worker is there.
 *
 * 1. No call is sent while there is no worker.
 * 2. A call waits up to 30 s for a worker, so that it outlasts a restart.
 * 3. A worker that polls may take any time to answer, unless the workflow keeps failing on it.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { isServerless } from './awake';
import { answers, isRefusedForNow } from '../connection/grpc-status';
import { METADATA_QUERY, queryAwake } from './query-awake';
import { livePollers } from './queue';
import { throwIfStuck } from '../task/stuck-workflow';
import { pollUntil } from '../../util/waiting';
import { WorkflowBusy } from '../../core/task/tickets';

/** Interval between two checks for workers, in ms. */
const LOOK_INTERVAL = 1000;
/** Time in ms for which a call waits while there is no worker. A function may have to start first. */
export const WORKER_TIME_LIMIT = 30_000;
/** Time in ms within which a worker must answer a test query. */
const ANSWER_TIME_LIMIT = 3000;
const SENT = 'the request may still take effect once the workflow recovers';

/** A workflow, and the queue that its workers poll. */
export interface Addressee {
  readonly id: string;
  readonly queue: string;
}

/**
 * Returns the result of `send`, which needs a worker that runs the workflow `to`. Throws NoWorker if there is
 * no worker for `timeLimit` ms, before or after the call is sent. Also throws WorkflowStuck and the errors of `send`.
 */
export async function answeredByWorker<Answer>(
  client: Client,
  to: Addressee,
  send: () => Promise<Answer>,
  timeLimit: number = WORKER_TIME_LIMIT,
): Promise<Answer> {
  if (!(await waitForWorker(client, to, timeLimit))) {
    throw new CadreError('NoWorker', `No worker runs the workflows of "${to.queue}", so nothing was sent`);
  }
  await throwIfStuck(client, to.id, 'nothing was sent');
  const over = new AbortController();
  const { signal } = over;
  // The SDK adds a listener for each call that waits and removes none.
  setMaxListeners(0, signal);
  try {
    return await Promise.race([
      client.withAbortSignal(signal, () => sendUntilAccepted(send, signal)),
      untilNoWorker(client, to, timeLimit, signal),
    ]);
  } catch (error) {
    // The server may notice first, and rejects the call without the reason.
    if (!isCadreError(error)) await throwIfStuck(client, to.id, SENT);
    throw error;
  } finally {
    over.abort();
  }
}

/** After workflow tasks have timed out, for example on a frozen worker, the server refuses calls until one completes. */
async function sendUntilAccepted<Answer>(send: () => Promise<Answer>, signal: AbortSignal): Promise<Answer> {
  for (;;) {
    try {
      return await send();
    } catch (error) {
      if (!isRefusedForNow(error)) throw error;
    }
    await delay(LOOK_INTERVAL, undefined, { signal });
  }
}

/** Rejects after `timeLimit` ms without a worker, when the workflow is stuck, or when `signal` aborts. */
async function untilNoWorker(
  client: Client,
  to: Addressee,
  timeLimit: number,
  signal: AbortSignal,
): Promise<never> {
  do {
    await delay(LOOK_INTERVAL, undefined, { signal });
    await throwIfStuck(client, to.id, SENT);
  } while (await waitForWorker(client, to, timeLimit, signal));
  throw new CadreError(
    'NoWorker',
    `The last worker that runs the workflows of "${to.queue}" has stopped; the request may still take effect once a worker starts`,
  );
}

/** Returns true as soon as a worker runs the workflow `to`, and false if none does within `timeLimit` ms. */
function waitForWorker(
  client: Client,
  to: Addressee,
  timeLimit: number,
  signal?: AbortSignal,
): Promise<boolean> {
  return pollUntil(async () => !(await hasNoWorker(client, to)), {
    interval: LOOK_INTERVAL,
    timeLimit,
    signal,
  });
}

/**
 * Returns true if no worker runs the workflow `to`. The server may list no pollers for a queue with several
 * partitions, so a worker that answers a query also counts. Functions always count, because Temporal invokes
 * one for the call.
 */
export async function hasNoWorker(client: Client, to: Addressee): Promise<boolean> {
  if (await isPolled(client, to)) return false;
  return !(await isServerless(client, to.queue)) && !(await isAnswered(client, to));
}

/**
 * Returns true if a worker polls the queue, or if the server does not list pollers. A worker that was killed
 * on another machine counts for up to 70 s, because it looks the same as a slow one.
 */
async function isPolled(client: Client, { queue }: Addressee): Promise<boolean> {
  return livePollers(client, queue).then(
    (pollers) => pollers.length > 0,
    () => true,
  );
}

async function isAnswered(client: Client, { id }: Addressee): Promise<boolean> {
  const ask = (): Promise<unknown> => queryAwake(client, id, METADATA_QUERY);
  return client.withDeadline(Date.now() + ANSWER_TIME_LIMIT, ask).then(
    () => true,
    () => false,
  );
}

/**
 * Returns the error for a call that got no answer in time. `what` names the receiver, such as
 * `the budget "cadre"`.
 */
export async function noAnswerError(
  error: unknown,
  client: Client,
  what: string,
  more = '',
): Promise<unknown> {
  if (isCadreError(error)) return error;
  if (error instanceof WorkflowBusy)
    return new CadreError('ServerUnreachable', `${error.message}: try again in a moment`, { cause: error });
  if (!(await answers(client))) {
    return new CadreError('ServerUnreachable', 'Lost the Temporal server', { cause: error });
  }
  const message = `No worker that runs workflows answers for ${what}${more}`;
  return new CadreError('NoWorker', message, { cause: error });
}
