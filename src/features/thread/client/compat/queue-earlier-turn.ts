/** Queues a message in the workflow `cadreThread`, while workers of earlier releases may have to run its turn. */
import { usesEarlierLayout } from '../../../../storage/compat/earlier-layout';
import { DELETED } from '../../../../storage/records/write-unless-deleted';
import type { Dispatch } from '../dispatch-turn';
import { type NotQueued, type SentTurn, queueTurn, storeMessage } from '../queue-turn';
import type { ThreadClient } from '../thread-client';
import type { ThreadQueue } from '../thread-queue';

export function chooseTurnQueuer(): typeof queueTurn {
  return usesEarlierLayout() ? queueEarlierTurn : queueTurn;
}

async function queueEarlierTurn(
  _client: ThreadClient,
  queue: ThreadQueue,
  sentTurn: SentTurn,
): Promise<Dispatch | NotQueued> {
  const { request, queued, isExclusive } = sentTurn;
  const sent = await queue.write(queued, (writer) => storeMessage(writer, queue, sentTurn));
  if (sent === DELETED) return 'again';
  if (typeof sent === 'string') return sent;
  await queue.earlier.add(
    { ...request, ...(isExclusive && { onlyAfter: queued.earlierTurns }) },
    queued.ended,
  );
  return {};
}
