import type { TaskSource } from '../../../client/task/task-source';
import { type ThreadMessage, markUndone } from '../../../core/thread/message';
import { type Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readEffects } from './turn-effects';

const READS_AT_ONCE = 16;

/**
 * Marks the calls of ended turns that were undone, also by an undo that has not ended. `ended`: a lower bound for
 * the number of ended turns.
 */
export async function markUndoneCalls(
  source: TaskSource,
  transcript: Transcript,
  ended: number,
  messages: ThreadMessage[],
): Promise<ThreadMessage[]> {
  if (!messages.some(mayBeUndone)) return messages;
  const { undoing = {}, undoRequestsSeen = 0 } = await transcript.state(ended);
  const requests = await transcript.readUndoRequests(undoRequestsSeen);
  const requested = new Set([...Object.keys(undoing), ...requests.flatMap(({ turns }) => turns)]);
  return mapConcurrently(messages, READS_AT_ONCE, async (message) => {
    if (!mayBeUndone(message)) return message;
    const { turn, parts } = message;
    const effects = await (requested.has(turn)
      ? readEffects(source, turn, parts, true)
      : new TurnRecords(source.artifacts, turn).undone.read());
    return effects === undefined ? message : { ...message, parts: markUndone(parts, effects.undoneCalls) };
  });
}

function mayBeUndone({ parts }: ThreadMessage): boolean {
  return parts.some((part) => part.type === 'tool' && !part.undone);
}
