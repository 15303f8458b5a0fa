/** Converts a user's message back to the UI message that its page has sent. */
import { omitUndefined } from '../../../core/values/omit-undefined';
import { filesIn } from '../../../core/values/stored-file';
import type { ThreadMessage } from '../../../core/thread/message';
import { type PagePart, isLinkedFile, listPageParts } from '../../../core/thread/user-message';
import type { ChatMessage } from './chat-message';
import type { FileLinker } from './file-route';

export function toPageMessage(message: ThreadMessage, link: FileLinker | undefined): ChatMessage {
  const parts = link ? withLinks(message, link) : withFileNames(message);
  // The page defines the types of its metadata and data parts.
  return {
    id: message.id,
    role: 'user',
    parts,
    ...omitUndefined({ metadata: message.ui?.metadata }),
  } as ChatMessage;
}

function withLinks(message: ThreadMessage, link: FileLinker): PagePart[] {
  const files = filesIn(message.parts);
  let index = -1;
  return listPageParts(message).map(({ linkHash: _hash, ...part }) => {
    if (part.type !== 'file' || isLinkedFile(part)) return part;
    index += 1;
    return { mediaType: files[index]?.mediaType, ...part, url: link({ turn: message.turn, index }) };
  });
}

/** Returns the form that released pages read. Their texts have a `state`. */
function withFileNames(message: ThreadMessage): PagePart[] {
  return [
    ...listPageParts(message)
      .filter((part) => part.type !== 'file' || isLinkedFile(part))
      .map((part) => (part.type === 'text' && !message.imported ? { ...part, state: 'done' } : part)),
    ...filesIn(message.parts).map(({ name, mediaType }) => ({
      type: 'data-file',
      data: { name, mediaType },
    })),
  ];
}
