import {
  AbstractChat,
  type ChatInit,
  type ChatState,
  DefaultChatTransport,
  getToolName,
  isToolUIPart,
  lastAssistantMessageIsCompleteWithApprovalResponses,
} from 'ai';
import type { ChatMessage } from '../../../../src/entries/http';
import { until } from '../../../support/cli';

// The SDK infers the data parts of `ChatMessage`, which released pages rely on.
export type FileName = Parameters<NonNullable<ChatInit<ChatMessage>['onData']>>[0]['data']['name'];

/** The AI SDK's chat with its default transport, as in `useChat`. It calls `handler` instead of the network. */
export class BrowserChat extends AbstractChat<ChatMessage> {
  constructor(
    handler: (request: Request) => Promise<Response>,
    { messages = [], ...init }: ChatInit<ChatMessage>,
  ) {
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
    const transport = new DefaultChatTransport<ChatMessage>({
      api: 'http://app.test/api/chat',
      fetch: (url, options) => handler(new Request(url, options)),
    });
    super({
      state,
      transport,
      sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
      ...init,
    });
  }

  /** Returns the parts of the last message, one line each. */
  get shown(): string[] {
    return (this.lastMessage?.parts ?? []).flatMap((part) => {
      if (isToolUIPart(part)) return [`${getToolName(part)} ${part.state}`];
      if (part.type === 'reasoning') return [`(${part.text})`];
      return part.type === 'text' ? [part.text] : [];
    });
  }

  get approvalId(): string {
    const parts = this.lastMessage?.parts.filter(isToolUIPart) ?? [];
    return parts.find(({ state }) => state === 'approval-requested')?.approval?.id ?? '';
  }

  /** Answers the open approval, and waits for the end of the next stream. */
  async respond(approved: boolean, reason = ''): Promise<void> {
    await this.addToolApprovalResponse({ id: this.approvalId, approved, reason });
    await until(() => this.status === 'error' || (this.status === 'ready' && this.hasMovedOn()));
  }

  private hasMovedOn(): boolean {
    return this.lastMessage?.metadata?.status !== 'waiting' || this.approvalId !== '';
  }
}
