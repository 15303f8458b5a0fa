/** Connects the AI SDK's chat state to the page's chat handler. */
import type { AbstractChat, ChatState, DynamicToolUIPart, ToolUIPart, UIMessage } from 'ai';
import { valueAt } from '../../../../core/values/json';
import { chatTransport } from '../../../thread/transport/chat-transport';
import { CHAT_ROUTE, type ChatHistory, type ChatMessage } from '../../chat-api';
import { call, tokenHeader } from '../data/call';
import type * as sdk from './chat-sdk';

/** An answer has its agent, tokens and cost in US dollars. The developer's message has the context and tenant of its turn. */
export type Message = UIMessage<
  Partial<NonNullable<ChatMessage['metadata']>> & {
    readonly agent?: string;
    readonly tokens?: number;
    readonly cost?: number;
    /** Number of calls whose cost is an estimate. */
    readonly unseen?: number;
    readonly context?: object;
    readonly tenant?: string;
  }
>;
export type Part = Message['parts'][number];
export type Call = ToolUIPart | DynamicToolUIPart;
export type Chat = AbstractChat<Message>;

export interface OpenChat extends Omit<ChatHistory, 'messages'> {
  readonly chat: Chat;
  /** The transient data parts that this tab has received, by the id of their answer. */
  readonly transient: ReadonlyMap<string, TransientData>;
}

/** The latest values of transient data parts, by their type. */
export type TransientData = Readonly<Record<string, readonly unknown[]>>;

const TRANSIENT_MAXIMUM = 100;
const SDK_PATH = '/chat-sdk.js';

const acceptanceListeners = new Set<(id: string) => void>();

export const transport = chatTransport({ api: CHAT_ROUTE, headers: tokenHeader, fetch: fetchAndReport });

/** Calls `listener` with the id of each message that the handler accepts. Returns the function that stops this. */
export function watchAccepted(listener: (id: string) => void): () => void {
  acceptanceListeners.add(listener);
  return () => acceptanceListeners.delete(listener);
}

/** The handler responds after it has stored the message. The check after a lost response names the message in `sent`. */
async function fetchAndReport(url: string, init: RequestInit): Promise<Response> {
  const response = await fetch(url, init);
  if (!response.ok || typeof init.body !== 'string') return response;
  const { messages, sent } = JSON.parse(init.body) as { messages?: Message[]; sent?: { message?: string } };
  const id = messages?.at(-1)?.id ?? sent?.message;
  if (id !== undefined) for (const listener of acceptanceListeners) listener(id);
  return response;
}

/** Loads the history of a chat. `onChange` is called after each change of its messages, status or error. */
export async function openChat(id: string, onChange: () => void): Promise<OpenChat> {
  // The SDK uses Zod, which would try `new Function`. The page's security policy forbids that.
  Object.assign(globalThis, { __zod_globalConfig: { jitless: true } });
  const [loaded, { messages, ...history }] = await Promise.all([
    import(SDK_PATH) as Promise<typeof sdk>,
    call('chatHistory', { id }),
  ]);
  const state: ChatState<Message> = new Proxy<ChatState<Message>>(
    {
      status: 'ready',
      error: undefined,
      messages,
      pushMessage: (message) => (state.messages = [...state.messages, structuredClone(message)]),
      popMessage: () => (state.messages = state.messages.slice(0, -1)),
      replaceMessage: (index, message) =>
        (state.messages = state.messages.with(index, structuredClone(message))),
      snapshot: (value) => structuredClone(value),
    },
    {
      set(target, field, value) {
        queueMicrotask(onChange);
        return Reflect.set(target, field, value);
      },
    },
  );
  class PageChat extends loaded.AbstractChat<Message> {}
  const transient = new Map<string, TransientData>();
  const onData = (part: { readonly type: string; readonly data: unknown }): void => {
    const answer = state.messages.findLast(({ role }) => role === 'assistant')?.id;
    if (answer === undefined || valueAt(part, ['transient']) !== true) return;
    const known = transient.get(answer) ?? {};
    const values = [...(known[part.type] ?? []), part.data].slice(-TRANSIENT_MAXIMUM);
    transient.set(answer, { ...known, [part.type]: values });
    onChange();
  };
  return { ...history, transient, chat: new PageChat({ id, state, transport, onData }) };
}

export function isCall(part: Part): part is Call {
  return 'toolCallId' in part;
}

/** Returns true for the call of a browser tool that has no output yet. */
export function needsOutput(part: Part): boolean {
  return isCall(part) && part.state === 'input-available' && part.providerExecuted !== true;
}

export function readText({ parts }: Message): string {
  return parts.flatMap((part) => (part.type === 'text' ? [part.text] : [])).join('\n\n');
}
