import type { ThreadMessage } from '../../../core/thread/message';
import type { TurnStart } from '../../../core/thread/records';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { addShownParts } from '../../../storage/thread/shown-parts';
import { Transcript } from '../../../storage/thread/thread-store';

/**
 * Reads the answer of a turn that has just ended, without the thread's queue. Returns undefined if the entry is not in
 * its usual place, or if an undo may have changed it. The conversation decides then.
 */
export async function readNewAnswer(
  artifacts: ArtifactStore,
  turn: string,
  start: TurnStart | undefined,
): Promise<ThreadMessage | undefined> {
  if (start?.kind !== 'started') return undefined;
  const { ended, undoRequestsSeen = 0 } = start.state;
  const transcript = new Transcript(artifacts, start.key);
  const [entry, undos] = await Promise.all([
    transcript.entry(ended + 1).read(),
    transcript.readUndoRequests(undoRequestsSeen),
  ]);
  const answer = entry?.turn === turn && undos.length === 0 ? entry.messages.at(-1) : undefined;
  return answer && addShownParts(artifacts, answer);
}
