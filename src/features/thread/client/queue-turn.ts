/**
 * Adds a stored message to the queue of its thread: claim, check for a deletion, start.
 *
 * A sender checks the hold of a deletion after its claim, and a deletion checks the claims after its hold. So at least
 * one of them sees the other.
 */
import { callerSpan } from '../../../client/caller-span';
import { omitUndefined } from '../../../core/omit-undefined';
import type { SentText } from '../../../core/thread/records';
import { type QueuedTurn, QUEUE_MAXIMUM, threadIsFull } from '../../../core/thread/turn';
import type { ClaimId } from '../../../core/thread/turn-task';
import { Transcript } from '../../../storage/thread/thread-store';
import { type Dispatch, dispatchTurn } from './dispatch-turn';
import type { ThreadClient } from './thread-client';
import type { QueueState, ThreadQueue } from './thread-queue';

export interface SentTurn {
  readonly request: QueuedTurn;
  readonly sent: SentText;
  /** The queue from before the message was stored. */
  readonly queued: QueueState;
}

/** Returns `again` if another sender or a deletion came in between. Throws MessageRefused. */
export async function queueTurn(
  client: ThreadClient,
  queue: ThreadQueue,
  { request, sent, queued }: SentTurn,
): Promise<Dispatch | 'again'> {
  const { turn } = request;
  if (queued.turns.includes(turn)) return dispatchTurn(client, queue, { turn, sent });
  if (queued.turns.length >= QUEUE_MAXIMUM) throw threadIsFull();
  const claim = await queue.claims.add(queued.last, (number) => ({
    items: [...queued.items, { turn, claim: number }],
    ended: queued.ended,
    request: { ...request, ...omitUndefined({ caller: callerSpan() }) },
  }));
  if (claim.request?.turn !== turn) return 'again';

  const transcript = new Transcript(client.artifacts, queue.key);
  if (!(await hasSurvivedDeletions(queue, transcript, claim, turn))) {
    try {
      await queue.readAfterDeletion(turn);
    } finally {
      // The wait or the next try may fail. A later deletion must still find the record of the message.
      await transcript.addTurn(turn, sent.thread ?? '');
    }
    return 'again';
  }
  return dispatchTurn(client, queue, { turn, sent, claim });
}

/** Returns false if a deletion runs, or if a whole one has passed since the sender read the queue. */
export async function hasSurvivedDeletions(
  queue: ThreadQueue,
  transcript: Transcript,
  { epoch }: ClaimId,
  turn: string,
): Promise<boolean> {
  if ((await queue.earlier.read()).isHeld) return false;
  const [first, isListed] = await Promise.all([queue.claims.readFirst(), transcript.hasTurn(turn)]);
  return isListed && first?.epoch === epoch;
}
