/** One tab with the page of the guide: the AI SDK's chat, used as `useChat` uses it. */
import type * as Sdk from 'ai';
import { chatTransport } from '../../../../../src/entries/chat';
import type { ChatMessage } from '../../../../../src/entries/http';
import { loadSdk } from '../../../../support/sdk-versions';
import { type Call, formatMessage, hasEnded, listCalls, readName } from './messages';
import type { Network } from './network';

export interface PageOptions {
  readonly sdk: 6 | 7;
  /** True: each effect runs twice, as in React's StrictMode. */
  readonly isStrict: boolean;
  readonly isVisitor?: boolean;
}

export class Page {
  chat!: Sdk.AbstractChat<ChatMessage>;
  waiting: ChatMessage[] = [];
  /** The names of all messages that the page has ever shown. */
  readonly shown = new Set<string>();
  /** The names of the messages that the user has sent here. */
  readonly sent = new Set<string>();
  /** The transient parts and the errors that the app has received. */
  readonly pieces: unknown[] = [];
  readonly errors: string[] = [];
  /** True if the page has ever got an approval or a browser call. */
  wasAsked = false;
  private readonly transport: ReturnType<typeof chatTransport>;
  private readonly window = new EventTarget();
  private unfollow: (() => void) | undefined;

  constructor(
    readonly network: Network,
    private readonly history: readonly ChatMessage[],
    private readonly options: PageOptions,
  ) {
    const headers = options.isVisitor ? { visitor: 'yes' } : {};
    this.transport = chatTransport({ api: 'http://app.test/api/chat', headers, fetch: network.fetch });
    this.mount();
  }

  get isBusy(): boolean {
    return this.chat.status === 'submitted' || this.chat.status === 'streaming';
  }

  get showsStop(): boolean {
    const last = this.chat.lastMessage;
    return this.isBusy || (last?.role === 'assistant' && !hasEnded(last));
  }

  get approval(): Call | undefined {
    return listCalls(this.chat.lastMessage).find(({ state }) => state === 'approval-requested');
  }

  get browserCall(): Call | undefined {
    const last = this.chat.lastMessage;
    const calls = last?.metadata?.status === 'waiting' ? listCalls(last) : [];
    return calls.find(({ type, state }) => type === 'tool-locate' && state === 'input-available');
  }

  get lines(): string[] {
    return [
      ...this.chat.messages.map(formatMessage),
      ...this.waiting.map((one) => `waiting ${formatMessage(one)}`),
    ];
  }

  /** Mounts the component with the history of the page's load, as a router with a cache does. */
  mount(): void {
    const sdk = loadSdk(this.options.sdk) as typeof Sdk;
    this.waiting = [];
    this.chat = new (class extends sdk.AbstractChat<ChatMessage> {})({
      id: 'chat',
      state: this.createState(),
      transport: this.transport,
      sendAutomaticallyWhen: (now) =>
        sdk.lastAssistantMessageIsCompleteWithApprovalResponses(now) ||
        sdk.lastAssistantMessageIsCompleteWithToolCalls(now),
      onData: ({ data }) => this.pieces.push(data),
      onError: ({ message }) => this.errors.push(message),
    });
    this.runEffects();
    if (this.options.isStrict) this.runEffects();
  }

  focus(): void {
    this.window.dispatchEvent(new Event('focus'));
  }

  stop(): void {
    this.transport.cancel(this.chat.id).catch((error: unknown) => this.errors.push(String(error)));
  }

  close(): void {
    this.unfollow?.();
    this.network.close();
  }

  private runEffects(): void {
    this.unfollow?.();
    void this.chat.resumeStream();
    Reflect.set(globalThis, 'window', this.window);
    this.unfollow = this.transport.follow(this.chat, {
      onWaiting: (all) => (this.waiting = this.render(all)),
    });
    Reflect.deleteProperty(globalThis, 'window');
  }

  private readonly render = (messages: ChatMessage[]): ChatMessage[] => {
    for (const message of messages) this.shown.add(readName(message));
    this.wasAsked ||= messages.some(({ metadata }) => metadata?.status === 'waiting');
    return messages;
  };

  private createState(): Sdk.ChatState<ChatMessage> {
    const { render } = this;
    let messages = render(structuredClone([...this.history]));
    return {
      status: 'ready',
      error: undefined,
      get messages() {
        return messages;
      },
      set messages(next) {
        messages = render([...next]);
      },
      pushMessage: (message) => void (messages = render([...messages, structuredClone(message)])),
      popMessage: () => void (messages = messages.slice(0, -1)),
      replaceMessage: (index, message) =>
        void (messages = render(messages.with(index, structuredClone(message)))),
      snapshot: (value) => structuredClone(value),
    };
  }
}
