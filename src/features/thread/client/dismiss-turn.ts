/** Requests the dismissal of one turn. `core/thread/dismissal.ts` has the rules. */
import { type Client, WorkflowUpdateFailedError } from '@temporalio/client';
import { answers, isNotFound, isRefusedForNow, unlessNotFound } from '../../../client/connection/grpc-status';
import { WORKER_TIME_LIMIT } from '../../../client/deployment/no-worker';
import { lastState } from '../../../client/task/last-state';
import { failureInfo } from '../../../core/errors/failure-info';
import { DISMISS_UPDATE, waitsOnlyForUser } from '../../../core/thread/dismissal';
import { isTurn } from '../../../core/thread/turn-of-task';
import { pause } from '../../../util/waiting';
import { isRunning } from './thread-client';

/** After `noWorker`, the request may still take effect when a worker starts. */
export type DismissOutcome = 'dismissed' | 'notWaiting' | 'workerTooOld' | 'noWorker';

const POLL_INTERVAL = 100;
const RETRY_INTERVAL = 1000;

/** Ends the turn `id` if it waits only for approvals or browser calls. Waits up to `timeLimit` ms for a worker and the end. */
export async function dismissTurn(
  temporal: Client,
  id: string,
  timeLimit: number = WORKER_TIME_LIMIT,
): Promise<DismissOutcome> {
  const state = isTurn(id) ? await lastState(temporal, id).catch(unlessNotFound) : undefined;
  if (state === undefined || !waitsOnlyForUser(state)) return 'notWaiting';
  const signal = AbortSignal.timeout(Math.max(Math.ceil(timeLimit), 0));
  const outcome = await sendUpdate(temporal, id, signal);
  if (outcome !== 'dismissed') return outcome;
  const handle = temporal.workflow.getHandle(id);
  for (;;) {
    const found = await handle.describe().catch(unlessNotFound);
    // A cancellation that reached the worker together with the update has won.
    if (found?.status.name === 'CANCELLED') return 'notWaiting';
    if (found === undefined || !isRunning(found) || signal.aborted) return 'dismissed';
    await pause(POLL_INTERVAL, signal);
  }
}

async function sendUpdate(temporal: Client, id: string, signal: AbortSignal): Promise<DismissOutcome> {
  const send = (): Promise<boolean> =>
    temporal.workflow.getHandle(id).executeUpdate<boolean, []>(DISMISS_UPDATE);
  while (!signal.aborted) {
    try {
      return (await temporal.withAbortSignal(signal, send)) ? 'dismissed' : 'notWaiting';
    } catch (error) {
      if (error instanceof WorkflowUpdateFailedError) return readRejection(error);
      // The turn has ended since its state was read.
      if (isNotFound(error)) return 'notWaiting';
      if (signal.aborted && (await answers(temporal))) break;
      // After workflow tasks have timed out, the server refuses updates until one completes.
      if (!isRefusedForNow(error)) throw error;
    }
    await pause(RETRY_INTERVAL, signal);
  }
  return 'noWorker';
}

function readRejection(error: WorkflowUpdateFailedError): DismissOutcome {
  const { type, message } = failureInfo(error.cause);
  if (type === 'NotAsked') return 'notWaiting';
  if (/no registered handler for update/i.test(message)) return 'workerTooOld';
  throw error;
}
