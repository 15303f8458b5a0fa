// A page with the class behind `useChat`, and its user.
import type { AbstractChat, ChatState, UIMessage } from 'ai';
import type { Route } from './routes.mts';
import type { Setup } from './setups.mts';

export const ORIGIN = 'http://localhost';

const isOutdated = (message?: UIMessage) => (message?.metadata as { status?: string } | undefined)?.status === 'outdated';

export class Page {
  readonly chat: AbstractChat<UIMessage>;
  /** Ids of the calls that `onToolCall` has received. */
  readonly toolCalls: string[] = [];
  /** Parts that `onData` has received. */
  readonly data: object[] = [];
  readonly errors: string[] = [];
  /** Number of times that the page has replaced an outdated answer. */
  replacements = 0;
  private readonly sdk: Setup['sdk'];

  constructor({ sdk }: Setup, route: Route, id: string, messages: UIMessage[] = []) {
    const state: ChatState<UIMessage> = {
      status: 'ready',
      error: undefined,
      messages,
      pushMessage: (message) => (state.messages = [...state.messages, structuredClone(message)]),
      popMessage: () => (state.messages = state.messages.slice(0, -1)),
      replaceMessage: (index, message) => (state.messages = state.messages.with(index, structuredClone(message))),
      snapshot: (value) => structuredClone(value),
    };
    class Chat extends sdk.AbstractChat<UIMessage> {}
    this.sdk = sdk;
    this.chat = new Chat({
      id,
      state,
      transport: new sdk.DefaultChatTransport({ api: `${ORIGIN}/api/chat`, fetch: (url, init) => route(new Request(url, init)) }),
      sendAutomaticallyWhen: (chat) =>
        sdk.lastAssistantMessageIsCompleteWithToolCalls(chat) || sdk.lastAssistantMessageIsCompleteWithApprovalResponses(chat),
      onToolCall: ({ toolCall: { toolName: tool, toolCallId } }) => {
        this.toolCalls.push(toolCallId);
        if (tool === 'locate') void this.chat.addToolOutput({ tool, toolCallId, output: 'at the harbour' });
      },
      onData: (part) => void this.data.push(structuredClone(part)),
      onError: ({ message }) => {
        if (!isOutdated(this.chat.lastMessage)) this.errors.push(message);
      },
      onFinish: ({ message }) => {
        if (!isOutdated(message)) return;
        this.replacements += 1;
        void this.chat.resumeStream();
      },
    });
  }

  shows(texts: readonly string[]): boolean {
    const shown = JSON.stringify({ status: this.chat.status, message: this.chat.lastMessage });
    return texts.every((text) => shown.includes(text));
  }

  /** Returns the calls that wait for the user. */
  openCalls() {
    return (this.chat.lastMessage?.parts ?? [])
      .filter(this.sdk.isToolUIPart)
      .filter(({ type, state }) => state === 'approval-requested' || (type === 'tool-pick' && state === 'input-available'));
  }

  /** Answers the open calls. The user accepts everything except Atlantis. */
  async answer(): Promise<void> {
    for (const { toolCallId, approval } of this.openCalls()) {
      const approved = !toolCallId.endsWith('Atlantis');
      const call = { tool: 'pick', toolCallId };
      if (approval) await this.chat.addToolApprovalResponse({ id: approval.id, approved, reason: approved ? undefined : 'Too far' });
      else if (approved) await this.chat.addToolOutput({ ...call, output: { day: 'Friday' } });
      else await this.chat.addToolOutput({ ...call, state: 'output-error', errorText: 'No such city' });
    }
  }
}
