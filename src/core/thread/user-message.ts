import type { ThreadMessage } from './message';
import type { SentText } from './records';

export function userMessage(
  turn: string,
  { id, text, files = [] }: Pick<SentText, 'id' | 'text'> & Partial<SentText>,
): ThreadMessage {
  const said = text.trim() === '' ? [] : [{ type: 'text' as const, text }];
  return { id, role: 'user', turn, text, parts: [...said, ...files] };
}
