/** A hook gets messages without their authors. This file finds the author of each user text in the hook's result. */
import type { ModelMessage } from 'ai';
import type { ChatMessage } from '../../core/thread/records';
import { type TextPart, isTextPart, listAuthoredParts } from '../../storage/transcript/authors';

/** A user text in the hook's result. `source` is absent if the hook may have added it. */
export interface ChangedText {
  readonly text: string;
  readonly source: TextPart | undefined;
}

export function listUserTexts(messages: readonly ChatMessage[]): TextPart[] {
  return messages
    .filter(({ role }) => role === 'user')
    .flatMap(listAuthoredParts)
    .filter(isTextPart);
}

/** Matches equal texts. If the hook has kept the number of texts, a new one counts as the edit of the one at its place. */
export function matchUserTexts(
  changed: readonly ChatMessage[],
  original: readonly ChatMessage[],
): ChangedText[] {
  const before = listUserTexts(original);
  const after = listUserTexts(changed).map(({ text }) => text);
  const byText = new Map(before.map((part) => [part.text, part]));
  const kept = new Set(after);
  return after.map((text, index) => {
    const atPlace = before.length === after.length ? before[index] : undefined;
    if (atPlace?.text === text) return { text, source: atPlace };
    // The lengths of joined texts do not apply to an edited text.
    const isEdited = atPlace !== undefined && atPlace.joinedTexts === undefined && !kept.has(atPlace.text);
    return { text, source: byText.get(text) ?? (isEdited ? atPlace : undefined) };
  });
}

/** Returns `changed` with the authors that its texts have in `original`. */
export function restoreAuthors(
  changed: readonly ModelMessage[],
  original: readonly ChatMessage[],
): ModelMessage[] {
  const matches = matchUserTexts(changed, original).values();
  const restore = (part: object): object =>
    isTextPart(part) ? { ...matches.next().value?.source, ...part } : part;
  return changed.map((message) => {
    if (message.role !== 'user') return message;
    return { ...message, content: listAuthoredParts(message).map(restore) } as ModelMessage;
  });
}
