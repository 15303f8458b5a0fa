/**
 * A *quote* is a conversation as text at the start of a prompt: one that was handed over, or the earlier calls of a
 * delegate. It is stored as messages with their speakers, and is always rendered from those.
 */
import type { ModelMessage, ToolResultPart } from 'ai';
import type { ChatMessage, Exchange } from '../../core/thread/records';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isStoredFile } from '../../core/values/stored-file';

type Part = Exclude<ModelMessage['content'], string>[number];

/** Removes the content that no quote shows, such as reasoning and screenshots. Stored files stay. */
export function keepQuotable(exchange: Exchange): Exchange {
  return exchange.map((passage) => ({
    ...passage,
    messages: passage.messages.map(keepQuotableMessage),
  }));
}

function keepQuotableMessage({ role, content, writtenBy, joinedTexts }: ChatMessage): ChatMessage {
  return {
    role,
    content: typeof content === 'string' ? content : (content as readonly Part[]).flatMap(keepQuotablePart),
    ...omitUndefined({ writtenBy, joinedTexts }),
  };
}

function keepQuotablePart(part: Part): object[] {
  if (part.type === 'tool-result') return [withoutMedia(part)];
  return part.type === 'text' || part.type === 'tool-call' || isStoredFile(part) ? [part] : [];
}

function withoutMedia(part: ToolResultPart): object {
  if (part.output.type !== 'content') return part;
  const value = part.output.value.map((one) =>
    one.type === 'text' ? one : { type: 'text', text: `[${one.type}]` },
  );
  return { ...part, output: { ...part.output, value } };
}

/** Replaces `quote` at the start of the first user message. Returns undefined if it is not there. */
export function replaceQuote(
  messages: readonly ModelMessage[],
  quote: string,
  replacement: string,
): ModelMessage[] | undefined {
  const first = messages.find((message) => message.role === 'user');
  if (first === undefined) return undefined;
  const { content } = first;
  const [part] = typeof content === 'string' ? [{ type: 'text', text: content } as const] : content;
  if (part?.type !== 'text' || !part.text.startsWith(quote)) return undefined;
  const text = replacement + part.text.slice(quote.length);
  return messages.with(messages.indexOf(first), {
    ...first,
    content: typeof content === 'string' ? text : content.with(0, { ...part, text }),
  });
}
