import type { TaskSource } from '../../../client/task/task-source';
import { type ThreadMessage, markUndone } from '../../../core/thread/message';
import { readLimitsOf } from '../../../storage/records/read-limits';
import { type Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readEffects } from './turn-effects';

const HISTORIES_AT_ONCE = 16;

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
  const [requests, stored] = await Promise.all([
    transcript.readUndoRequests(undoRequestsSeen),
    mapConcurrently(messages, readLimitsOf(source.artifacts).atOnce, async (message) =>
      mayBeUndone(message) ? new TurnRecords(source.artifacts, message.turn).undone.read() : undefined,
    ),
  ]);
  const requested = new Set([...Object.keys(undoing), ...requests.flatMap(({ turns }) => turns)]);
  return mapConcurrently([...messages.entries()], HISTORIES_AT_ONCE, async ([index, message]) => {
    if (!mayBeUndone(message)) return message;
    const { turn, parts } = message;
    const effects =
      stored[index] ?? (requested.has(turn) ? await readEffects(source, turn, parts, true) : undefined);
    return effects === undefined ? message : { ...message, parts: markUndone(parts, effects.undoneCalls) };
  });
}

function mayBeUndone({ parts }: ThreadMessage): boolean {
  return parts.some((part) => part.type === 'tool' && !part.undone);
}
