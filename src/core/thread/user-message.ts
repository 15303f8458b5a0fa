import type { ThreadMessage } from './message';
import type { SentText } from './records';

export type PagePart = NonNullable<NonNullable<SentText['ui']>['parts']>[number];

export function userMessage(
  turn: string,
  { id, text, files = [], ui }: Pick<SentText, 'id' | 'text'> & Partial<SentText>,
): ThreadMessage {
  const said = text.trim() === '' ? [] : [{ type: 'text' as const, text }];
  return { id, role: 'user', turn, text, parts: [...said, ...files], ...(ui && { ui }) };
}

/** Returns the parts of a user's message in the order of its page. File parts have no `url`. */
export function listPageParts({ ui, parts }: ThreadMessage): readonly PagePart[] {
  return (
    ui?.parts ??
    parts.map((part) =>
      part.type === 'file' ? { type: 'file', mediaType: part.mediaType, filename: part.name } : part,
    )
  );
}
