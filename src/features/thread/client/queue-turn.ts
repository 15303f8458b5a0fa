/** Adds a message to its thread: store, claim, check for a deletion, start. */
import { callerSpan } from '../../../client/caller-span';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { SentText, ThreadState } from '../../../core/thread/records';
import { type QueuedTurn, QUEUE_MAXIMUM, threadIsFull } from '../../../core/thread/turn';
import { AnswerIds } from '../../../storage/thread/answer-ids';
import type { Claim, Claims } from '../../../storage/thread/claims';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { DELETED } from '../../../storage/records/write-unless-deleted';
import { readAhead } from '../../../util/read-ahead';
import { type Dispatch, dispatchTurn, isOutage } from './dispatch-turn';
import { hasSameContent } from './replacement';
import type { ThreadClient } from './thread-client';
import type { QueueState, ThreadQueue } from './thread-queue';
import type { Registration, ThreadWriter } from './thread-writer';

export interface SentTurn extends Omit<Registration, 'turn'> {
  readonly request: QueuedTurn;
  readonly message: SentText;
  /** The queue on which the sender has decided. */
  readonly queued: QueueState;
  /** False if an earlier request has sent the message, and its turn has ended. The read may still be on its way. */
  readonly isOpen: boolean | Promise<boolean>;
  /** True if the message reuses the id of the one that it replaces. */
  readonly isRevision: boolean;
}

/** `again`: another sender or a deletion came in between. `imported`: an import has the id. `ended`: see `isOpen`. */
export type NotQueued = 'again' | 'imported' | 'ended';

/** Throws MessageRefused. */
export async function queueTurn(
  client: ThreadClient,
  queue: ThreadQueue,
  sentTurn: SentTurn,
): Promise<Dispatch | NotQueued> {
  const { request, queued } = sentTurn;
  const { turn } = request;
  let claim: Claim | undefined;
  let state: Promise<ThreadState> | undefined;
  const sent = await queue
    .write<SentText | NotQueued>(queued, async (writer) => {
      const stored = await storeMessage(writer, queue, sentTurn);
      if (typeof stored === 'string' || queued.turns.includes(turn)) return stored;
      if (queued.turns.length >= QUEUE_MAXIMUM) throw threadIsFull();
      claim = await claimTurn(writer.claims, queued, {
        ...request,
        ...omitUndefined({ caller: callerSpan() }),
      });
      if (claim?.items.length === 1)
        state = readAhead(new Transcript(client.artifacts, queue.key).state(claim.ended));
      return claim ? stored : 'again';
    })
    .catch((error: unknown) => {
      if (claim === undefined || !isOutage(error)) throw error;
      return { outage: error };
    });
  if (sent === DELETED) return 'again';
  if (typeof sent === 'string' || 'outage' in sent) return sent;
  return dispatchTurn(client, queue, { turn, sent, claim, state });
}

/** Registers the turn, and stores its message. Returns the message that counts, or the reason why none is queued. */
async function storeMessage(
  { store, register }: ThreadWriter,
  queue: ThreadQueue,
  { request, message, queued: _queued, isOpen, isRevision, ...registration }: SentTurn,
): Promise<SentText | NotQueued> {
  const { turn } = request;
  await register({ ...registration, tenant: request.tenant, turn });
  if (!(await isOpen)) return 'ended';
  const { answerId } = message;
  if (answerId !== undefined) await new AnswerIds(store, queue.key).reserve(answerId, turn);
  const stored = await new TurnRecords(store, turn).message.write(message);
  if (answerId !== undefined && stored.answerId !== answerId) await queue.answerIds.release(answerId);
  queue.answerIds.remember(turn, stored.answerId);
  if (stored.imported) return 'imported';
  // Another edit has taken this revision.
  if (isRevision && !hasSameContent(stored, message)) return 'again';
  return stored;
}

/** Claims the next number for a message or a notice. Returns undefined if another turn has won it. */
export async function claimTurn(
  claims: Claims,
  { last, items, ended }: QueueState,
  request: QueuedTurn,
): Promise<Claim | undefined> {
  const { turn } = request;
  const claim = await claims.add(last, (number) => ({
    items: [...items, { turn, claim: number }],
    ended,
    request,
  }));
  return claim.request?.turn === turn ? claim : undefined;
}
