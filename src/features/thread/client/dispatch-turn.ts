/**
 * Hands a claimed turn to the workers.
 *
 * 1. After an outage the turn stays in the queue, and the next client that opens the thread starts it.
 * 2. Any other error, such as that of an interceptor, is a refusal. It counts only if the sender withdraws the turn before it begins.
 */
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError } from '../../../core/errors/failures';
import { outageOf } from '../../../core/errors/store-outage';
import type { SentText, ThreadState } from '../../../core/thread/records';
import { ID_TAKEN } from '../../../core/thread/turn-task';
import type { Claim } from '../../../storage/thread/claims';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { findLostTask } from './lost-task';
import { startTurn } from './start-turn';
import type { ThreadClient } from './thread-client';
import type { ThreadQueue } from './thread-queue';

export interface Dispatch {
  /** The workflow that needs a worker: the turn's task, or `cadreNextTurn`. */
  readonly workflowId?: string;
  /** Present if the sender has started the task. */
  readonly runId?: string | undefined;
  /** The error that has delayed the start. */
  readonly outage?: unknown;
}

const TRANSIENT = ['cancelled', 'deadlineExceeded', 'resourceExhausted', 'internal', 'unavailable'] as const;

interface ClaimedTurn {
  readonly turn: string;
  readonly sent: SentText;
  /** Absent if an earlier request has queued the turn. */
  readonly claim: Claim | undefined;
  /** The state of the thread. Present if no turn is ahead of this one. */
  readonly state: Promise<ThreadState> | undefined;
}

/** Throws the error of a refusal. */
export async function dispatchTurn(
  client: ThreadClient,
  queue: ThreadQueue,
  { turn, sent, claim, state: reading }: ClaimedTurn,
): Promise<Dispatch> {
  const { key } = queue;
  const records = new TurnRecords(client.artifacts, turn);
  const checkedAt = performance.now();
  try {
    if (claim?.request === undefined || reading === undefined) {
      await queue.wake();
      return { workflowId: queue.workflowId };
    }
    const state = await reading;
    const runId = await startTurn(client, { key, claim, request: claim.request, sent, state, checkedAt });
    const lost = runId === undefined ? await findLostTask(client.temporal, records, turn) : undefined;
    if (lost?.isOwn === false)
      throw new CadreError('InputInvalid', ID_TAKEN.message, {
        details: { field: sent.replaces === undefined ? 'id' : 'replaces' },
      });
    if (lost) await queue.wake();
    return { workflowId: turn, runId };
  } catch (error) {
    if (isOutage(error)) return { outage: error };
    if (claim === undefined) return {};
    const refusal = { type: 'MessageRefused', message: failureInfo(error).message };
    if ((await records.withdraw(refusal)).kind === 'started') return {};
    // The interceptor may refuse this signal too. Later turns then start at the queue's next check.
    await queue.remove(turn).catch(() => undefined);
    throw error;
  }
}

/** Throws if the start of the turn was refused. Only the message of the first error is stored. */
export async function repeatRefusal(records: TurnRecords): Promise<void> {
  const start = await records.start.read();
  if (start?.kind === 'withdrawn' && start.refusal?.type === 'MessageRefused')
    throw new Error(start.refusal.message);
}

export function isOutage(error: unknown): boolean {
  if (outageOf(error) !== undefined || failureInfo(error).type === 'ServerUnreachable') return true;
  return TRANSIENT.some((name) => hasStatus(error, GRPC_STATUS[name]));
}
