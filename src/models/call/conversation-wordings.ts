import { NOTE_LABEL } from '../../storage/transcript/as-text';
import type { Conversing } from '../loop/transcript';
import { hasCassette, readSupplied, userText, wording } from '../../util/wording';

/** Tells a cassette who wrote the instructions, and the user messages after the opening: a repair, or a text of `say`. */
export function markConversation({ settings: { instructions }, transcript }: Conversing<unknown>): void {
  if (!hasCassette()) return;
  for (const one of [instructions ?? []].flat())
    markUnlessWorded(typeof one === 'string' ? one : one.content);
  const { messages, view } = transcript;
  // After a summary, the messages that it replaces may be missing.
  for (const { role, content, said } of messages.slice(view.opening).filter(Boolean)) {
    if (role !== 'user' || typeof content !== 'string') continue;
    if (said) userText(content);
    else markNote(content);
  }
}

/** Marks `text` as the user's, unless a summary or a built-in agent has marked all of it as Cadre's. */
export function markUnlessWorded(text: string): void {
  if (readSupplied(text) === undefined) userText(text);
}

/** Marks a message of Cadre, also in the form in which a handoff or a summary quotes it. Returns `text`. */
export function markNote(text: string): string {
  wording(NOTE_LABEL + text);
  return wording(text);
}
