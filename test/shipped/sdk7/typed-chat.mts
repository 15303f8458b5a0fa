// Only compiled: a page with its own metadata, data parts and tools, and one with the plain `ChatMessage`.
import { type AbstractChat, type ChatInit, type InferUITools, type UIMessage, isStaticToolUIPart, isTextUIPart, isFileUIPart, isToolUIPart, tool } from 'ai';
import { type ChatMessage, type ChatMetadata, chatHandler } from 'cadre/http';
import { z } from 'zod';

const tools = { weather: tool({ inputSchema: z.object({ city: z.string() }), execute: () => ({ degrees: 3 }) }) };
type Own = UIMessage<{ sentAt?: number } & Partial<ChatMetadata>, { cart: { items: number } }, InferUITools<typeof tools>>;

declare const own: AbstractChat<Own>;
own.messages = await chatHandler<Own>({ authorize: () => undefined }).messages({ thread: 't' });
await own.sendMessage({ text: 'Hello', metadata: { sentAt: 1 } });
for (const part of own.messages.flatMap(({ parts }) => parts)) {
  if (part.type === 'data-cart') part.data.items satisfies number;
  if (part.type === 'tool-weather' && part.state === 'output-available') part.output.degrees satisfies number;
}

export const onData: ChatInit<Own>['onData'] = (part) => void (part.data.items satisfies number);

declare const plain: AbstractChat<ChatMessage>;
plain.messages = await chatHandler({ authorize: () => undefined }).messages({ thread: 't' });
plain.messages satisfies UIMessage[];
await plain.addToolOutput({ tool: 'locate', toolCallId: 'call', output: 'Oslo' });
for (const part of plain.messages.flatMap(({ parts }) => parts)) {
  if (isToolUIPart(part) && part.state === 'approval-requested') part.approval.id satisfies string;
  if (isToolUIPart(part) && part.state === 'output-available') part.output satisfies unknown;
  if (isStaticToolUIPart(part) && part.state === 'output-error') part.errorText satisfies string;
  if (isTextUIPart(part)) part.text satisfies string;
  if (isFileUIPart(part)) part.url satisfies string;
}
plain.messages.flatMap(({ parts }) => parts.filter(isToolUIPart)).map(({ state }) => state satisfies string);
export const callbacks: ChatInit<ChatMessage> = {
  onToolCall: ({ toolCall }) => void (toolCall.toolName satisfies string),
};
