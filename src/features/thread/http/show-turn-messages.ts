import type { ThreadMessage } from '../../../core/thread/message';
import { AnswerMessages } from './answer-message';
import type { ChatMessage } from './chat-message';
import { linkBelow } from './file-route';
import { toPageMessage } from './page-message';

/** Converts messages for `onTurnEnd`. A worker does not know the options of handlers, so a message records its links. */
export function showTurnMessages(messages: readonly ThreadMessage[]): ChatMessage[] {
  const answers = new AnswerMessages({}, () => undefined);
  return messages.map((message) => {
    if (message.role !== 'user') return answers.toMessage(message);
    const filesUrl = message.ui?.filesUrl;
    return toPageMessage(message, filesUrl === undefined ? undefined : linkBelow(filesUrl));
  });
}
