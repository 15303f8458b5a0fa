/** Converts earlier turns and calls to messages. The same turns always give the same messages, for prompt caching. */
import type { ModelMessage } from 'ai';
import type { Exchange, Passage } from '../../core/thread/records';
import { untrusted } from '../../util/untrusted';
import { type StoredFile, filesIn } from '../../core/values/stored-file';
import { asText, labelSummary, quoteExchanges } from '../transcript/as-text';
import type { EarlierTurns } from '../transcript/entries';
import { withOpening } from '../transcript/view';
import { showFilesTo } from './hidden-files';

const QUOTED_FILES_MAXIMUM = 10;

/** `exchanges`: the content of the history's blocks. User messages may contain stored files. */
export function earlierMessages(earlier: EarlierTurns, exchanges: readonly Exchange[]): ModelMessage[] {
  if (earlier.isQuoted) {
    const { text, files } = quoteEarlier(earlier, exchanges);
    return [{ role: 'user', content: [{ type: 'text', text }, ...files] } as ModelMessage];
  }
  const messages = joinExchanges(earlier.reader, showFilesTo(earlier.model, exchanges));
  const summary = formatSummary(earlier);
  if (summary === undefined) return messages;
  return withOpening(
    summary,
    messages.length > 0 ? messages : [{ role: 'assistant', content: 'Understood.' }],
  );
}

/** Returns the earlier calls of a delegate as text, with their last files. */
export function quoteEarlier(
  earlier: EarlierTurns,
  exchanges: readonly Exchange[],
): { readonly text: string; readonly files: StoredFile[] } {
  const all = listEarlierExchanges(earlier, exchanges);
  const ofUser = all.flat().flatMap(({ messages }) => messages.filter(({ role }) => role === 'user'));
  const files = new Map(filesIn(ofUser).map((file) => [file.artifact, file]));
  return { text: quoteExchanges(all, false), files: [...files.values()].slice(-QUOTED_FILES_MAXIMUM) };
}

/** Returns the turns as their reader gets them. Their summary comes first, as a separate turn. */
export function listEarlierExchanges(earlier: EarlierTurns, exchanges: readonly Exchange[]): Exchange[] {
  const shown = showFilesTo(earlier.model, exchanges);
  const content = formatSummary(earlier);
  if (content === undefined) return shown;
  return [[{ agent: earlier.reader, messages: [{ role: 'user', content }] }], ...shown];
}

function formatSummary({ history: { summary }, untrusted: isUntrusted }: EarlierTurns): string | undefined {
  if (summary === undefined) return undefined;
  return labelSummary(isUntrusted ? untrusted('summary', summary) : summary);
}

export function joinExchanges(reader: string, exchanges: readonly Exchange[]): ModelMessage[] {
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
    const text = asText([message], { agent: passage.agent });
    return text === '' ? [] : [{ role: 'assistant', content: `${text}\n\n` }];
  });
}

export function partsOf({ content }: ModelMessage): readonly object[] {
  return typeof content === 'string' ? [{ type: 'text', text: content }] : content;
}
