import {
  AbstractChat,
  type ChatState,
  getToolName,
  isToolUIPart,
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai';
import type * as chat from 'cadre/chat';
import type { ChatMessage } from 'cadre/http';

export type Handler = (request: Request) => Promise<Response>;

/** A browser tab with `built`, a build of `cadre/chat`. It calls `handler` instead of the network. */
export class Tab extends AbstractChat<ChatMessage> {
  jobs: chat.ChatJob[] = [];
  /** The messages that wait for their turn. */
  waiting: ChatMessage[] = [];
  readonly connection: ReturnType<typeof chat.chatTransport>;
  readonly unfollow: () => void;

  constructor(built: object, handler: Handler, id: string, messages: ChatMessage[] = []) {
    const { chatTransport } = built as typeof chat;
    const state: ChatState<ChatMessage> = {
      status: 'ready',
      error: undefined,
      messages,
      pushMessage: (message) => void (state.messages = [...state.messages, structuredClone(message)]),
      popMessage: () => void (state.messages = state.messages.slice(0, -1)),
      replaceMessage: (index, message) =>
        void (state.messages = state.messages.with(index, structuredClone(message))),
      snapshot: (value) => structuredClone(value),
    };
    const transport = chatTransport({
      api: 'http://app.test/api/chat',
      fetch: (url, options) => handler(new Request(url, options)),
    });
    super({ id, state, transport, sendAutomaticallyWhen: (now) => hasResponses(now) || hasOutputs(now) });
    this.connection = transport;
    const listeners = {
      onJobs: (jobs: chat.ChatJob[]) => void (this.jobs = jobs),
      onWaiting: (waiting: ChatMessage[]) => void (this.waiting = waiting),
    };
    this.unfollow = transport.follow(this, listeners);
  }

  /** The texts, tool calls and data parts of the last message. */
  get shown(): string[] {
    return (this.lastMessage?.parts ?? []).flatMap((part) => {
      if (isToolUIPart(part)) return [`${getToolName(part)} ${part.state}`];
      if (part.type === 'text') return [part.text];
      return 'data' in part ? [part.type] : [];
    });
  }

  get lastCall() {
    return this.lastMessage?.parts.findLast(isToolUIPart);
  }

  /** Throws the error of the chat, if it has one. */
  hasStatus(status: string): boolean {
    if (this.error) throw this.error;
    return this.status === 'ready' && this.lastMessage?.metadata?.status === status;
  }
}

/** Ends a response after its first `count` events, like a host with a time limit. */
export function cutResponse(response: Response, count: number): Response {
  let left = count;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(bytes, controller) {
      const events = String(Buffer.from(bytes)).split(/(?<=\n\n)/);
      controller.enqueue(Buffer.from(events.slice(0, left).join('')));
      left -= events.length;
      if (left <= 0) controller.terminate();
    },
  });
  return new Response(response.body?.pipeThrough(limit), response);
}
