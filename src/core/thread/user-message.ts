import { isRecord } from '../values/json';
import type { ThreadMessage } from './message';
import type { Author, SentText } from './records';

export type PagePart = NonNullable<NonNullable<SentText['ui']>['parts']>[number];

export function userMessage(
  turn: string,
  { id, text, files = [], ui }: Pick<SentText, 'id' | 'text'> & Partial<SentText>,
): ThreadMessage {
  const said = text.trim() === '' ? [] : [{ type: 'text' as const, text }];
  return { id, role: 'user', turn, text, parts: [...said, ...files], ...(ui && { ui }) };
}

/** The model reads this instead of a message that has only data parts. Providers refuse an empty message. */
export const WITHOUT_TEXT = '[The user sent a message without text.]';

/** Returns the content of a user's message for the model. It never has data parts. */
export function toModelContent(sent: SentText): ThreadMessage['parts'] {
  const { parts } = userMessage('', sent);
  return parts.length > 0 ? parts : [{ type: 'text', text: WITHOUT_TEXT }];
}

/** Returns the author of the text that {@link toModelContent} returns. */
export function findSender({ notice, text, files }: SentText): Author {
  if (notice !== undefined) return 'job';
  return text.trim() === '' && files.length === 0 ? 'cadre' : 'user';
}

export function isDataPart({ type }: PagePart): boolean {
  return type.startsWith('data-');
}

/** Returns the parts of a user's message in the order of its page. The parts of stored files have no `url`. */
export function listPageParts({ ui, parts }: ThreadMessage): readonly PagePart[] {
  return (
    ui?.parts ??
    parts.map((part) =>
      part.type === 'file' ? { type: 'file', mediaType: part.mediaType, filename: part.name } : part,
    )
  );
}

/** Pages read `status` and `undone` as the server's statements about a turn. */
export function withoutReserved(metadata: unknown): unknown {
  if (!isRecord(metadata)) return metadata;
  const { status: _status, undone: _undone, ...rest } = metadata;
  return rest;
}

/** Returns true for an imported file that the thread has only as a URL. */
export function isLinkedFile({ type, url }: PagePart): boolean {
  return type === 'file' && url !== undefined;
}
