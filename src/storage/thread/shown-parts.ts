import { type ThreadMessage, hideServerFields } from '../../core/thread/message';
import { withStepStarts } from '../../core/thread/step-starts';
import type { ArtifactStore } from '../artifact-store';
import { TurnRecords } from './thread-store';

/** Returns a message of an entry with its `ui.parts`, which may have a separate record. Hides its context and warnings. */
export async function addShownParts(
  artifacts: ArtifactStore,
  message: ThreadMessage,
): Promise<ThreadMessage> {
  const { hasParts, stepStarts, ...ui } = message.ui ?? {};
  const parts = stepStarts
    ? withStepStarts(message.parts, stepStarts)
    : hasParts && (await new TurnRecords(artifacts, message.turn).shown.read());
  return hideServerFields(parts ? { ...message, ui: { ...ui, parts } } : message);
}
