/** Converts the earlier turns of a thread to messages. The same turns always give the same messages, for prompt caching. */
import type { ModelMessage } from 'ai';
import type { Exchange, Passage } from '../../core/thread/records';
import { transcript } from '../delegation/transcript';

/** Returns the messages for `reader`. User messages may contain stored files. */
export function earlierMessages(reader: string, exchanges: readonly Exchange[]): ModelMessage[] {
  const messages: ModelMessage[] = [];
  for (const message of exchanges.flat().flatMap((passage) => messagesFor(reader, passage))) {
    const last = messages.at(-1);
    // The chat templates of some models refuse two messages of one role in a row.
    if (last?.role !== message.role) messages.push(message);
    else
      messages.splice(-1, 1, {
        ...message,
        content: [...partsOf(last), ...partsOf(message)],
      } as ModelMessage);
  }
  return messages;
}

/** Tool calls of other agents become text, because providers refuse foreign reasoning and unknown tools. */
function messagesFor(reader: string, passage: Passage): readonly ModelMessage[] {
  const messages = passage.messages as readonly ModelMessage[];
  if (passage.agent === reader) return messages;
  return messages.flatMap((message): ModelMessage[] => {
    if (message.role === 'user') return [message];
    const text = transcript(passage.agent, [message]);
    return text === '' ? [] : [{ role: 'assistant', content: `${text}\n\n` }];
  });
}

export function partsOf({ content }: ModelMessage): readonly object[] {
  return typeof content === 'string' ? [{ type: 'text', text: content }] : content;
}
