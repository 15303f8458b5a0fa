import type { ThreadMessage } from '../../../core/thread/message';
import { AnswerMessages } from './answer-message';
import type { ChatMessage } from './chat-message';
import { toPageMessage } from './page-message';

/** Converts messages as a handler with default options does. A worker does not know the options of handlers. */
export function showTurnMessages(messages: readonly ThreadMessage[]): ChatMessage[] {
  const answers = new AnswerMessages({}, () => undefined);
  return messages.map((message) =>
    message.role === 'user' ? toPageMessage(message, undefined) : answers.toMessage(message),
  );
}
