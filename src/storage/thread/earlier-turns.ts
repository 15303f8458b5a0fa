/** Converts the earlier turns of a thread to messages. The same turns always give the same messages, for prompt caching. */
import type { ModelMessage } from 'ai';
import type { Exchange, Passage } from '../../core/thread/records';
import { untrusted } from '../../util/untrusted';
import { asText } from '../transcript/as-text';
import type { EarlierTurns } from '../transcript/entries';
import { withOpening } from '../transcript/view';
import { showFilesTo } from './hidden-files';

/** `exchanges`: the content of the history's blocks. User messages may contain stored files. */
export function earlierMessages(earlier: EarlierTurns, exchanges: readonly Exchange[]): ModelMessage[] {
  const messages = joinExchanges(earlier.reader, showFilesTo(earlier.model, exchanges));
  const { summary } = earlier.history;
  if (summary === undefined) return messages;
  return withOpening(
    `Summary of the conversation so far:\n${earlier.untrusted ? untrusted('summary', summary) : summary}`,
    messages.length > 0 ? messages : [{ role: 'assistant', content: 'Understood.' }],
  );
}

function joinExchanges(reader: string, exchanges: readonly Exchange[]): ModelMessage[] {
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
  if (passage.agent === reader || passage.imported) return messages;
  return messages.flatMap((message): ModelMessage[] => {
    if (message.role === 'user') return [message];
    const text = asText(passage.agent, [message]);
    return text === '' ? [] : [{ role: 'assistant', content: `${text}\n\n` }];
  });
}

export function partsOf({ content }: ModelMessage): readonly object[] {
  return typeof content === 'string' ? [{ type: 'text', text: content }] : content;
}
