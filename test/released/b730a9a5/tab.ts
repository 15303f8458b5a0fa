import {
  AbstractChat,
  type ChatState,
  getToolName,
  isToolUIPart,
  lastAssistantMessageIsCompleteWithApprovalResponses as hasResponses,
  lastAssistantMessageIsCompleteWithToolCalls as hasOutputs,
} from 'ai';
import type { ChatMessage } from 'cadre/http';
import * as built from './built-chat';
import type { chat as released } from './declarations';

const { chatTransport } = built as unknown as typeof released;

/** A browser tab with the release's build of `cadre/chat`. It calls `handler` instead of the network. */
export class Tab extends AbstractChat<ChatMessage> {
  jobs: released.ChatJob[] = [];
  readonly connection: ReturnType<typeof released.chatTransport>;
  readonly unfollow: () => void;

  constructor(handler: (request: Request) => Promise<Response>, id: string, messages: ChatMessage[] = []) {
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
    super({ id, state, transport, sendAutomaticallyWhen: (chat) => hasResponses(chat) || hasOutputs(chat) });
    this.connection = transport;
    this.unfollow = transport.follow(this, { onJobs: (jobs) => void (this.jobs = jobs) });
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
