/** Versions up to 0.5.0 repeated in a chat's instructions the facts that the chat had saved. */
import { MEMORY_RULE, formatMemory, parseMemory, readFactId } from '../../../models/memory/memory-paragraph';
import { mapTexts } from './earlier-texts';

/** Returns `body` without the statements of its instructions about such facts. Other facts must still match. */
export function removeOwnFacts(body: unknown): unknown {
  const saved: readonly string[] = JSON.stringify(body).match(/(?<=Saved as )[0-9a-f]{8}(?=\.)/g) ?? [];
  if (saved.length === 0) return body;
  const shorten = (paragraph: string): string => {
    if (!paragraph.startsWith(MEMORY_RULE)) return paragraph;
    const lines = parseMemory(paragraph).lines.filter((line) => !saved.includes(readFactId(line)));
    return formatMemory({ lines, hasHidden: false });
  };
  return mapTexts(body, (text) => text.split('\n\n').map(shorten).join('\n\n'));
}
