/** Follows the background jobs of one chat, and adds the answers to their notices to its messages. */
import type { Connection } from './connection';
import { type FollowedChat, type PageMessage, changeMessages } from './followed-chat';
import { readChunks } from './read-chunks';

/** An open background job of a chat. */
export interface ChatJob {
  readonly id: string;
  /** Name of its agent or task. */
  readonly name: string;
  /** `waiting`: it waits for a person. */
  readonly status: 'running' | 'waiting';
  /** Its newest 100 data parts. Each `map` has a part `data-map` with `{ total, completed, failed }`. */
  readonly parts: readonly {
    readonly type: `data-${string}`;
    readonly id?: string;
    readonly data: unknown;
  }[];
  /** The calls that wait for the user. Pass an `id` to `respond` of the transport. */
  readonly approvals: readonly { readonly id: string; readonly tool: string; readonly input: unknown }[];
}

export type JobEvent =
  | { readonly type: 'jobs'; readonly jobs: ChatJob[] }
  | {
      readonly type: 'notices';
      /** Ids of the thread's last messages. */
      readonly order: readonly string[];
      readonly ended: readonly PageMessage[];
      /** The turn that answers a notice now. */
      readonly running: string | undefined;
    }
  | { readonly type: 'finish' };

export interface FeedOptions {
  readonly chat: FollowedChat;
  readonly onJobs: ((jobs: ChatJob[]) => void) | undefined;
  /** Runs when no job is open any more. */
  readonly onEnd: () => void;
  readonly connect: () => Connection;
  /** Returns true while the chat reads an answer. */
  readonly isStreaming: () => boolean;
}

export class JobFeed {
  private connection: Connection | undefined;
  /** The turn that answers a notice now, and the last one that the chat has streamed. */
  private running: string | undefined;
  private streamed: string | undefined;

  constructor(private readonly options: FeedOptions) {}

  get chat(): FollowedChat {
    return this.options.chat;
  }

  /** Opens a new connection, because an open one may be about to end. */
  open(): void {
    this.close();
    const connection = (this.connection = this.options.connect());
    this.read(connection).catch((error: unknown) => {
      // oxlint-disable-next-line no-console -- no request of `useChat` is open that could report it.
      if (!connection.signal.aborted) console.error('The jobs of the chat cannot be followed', error);
    });
  }

  close(): void {
    this.connection?.close();
    this.running = undefined;
  }

  /** Notes that the chat reads the answer `turn`. */
  noteStream(turn: string): void {
    this.streamed = turn;
  }

  /** Streams the answer to a notice if the chat is free. Call it also when an answer has ended. */
  showRunning(): void {
    if (this.running === undefined || this.running === this.streamed || this.options.isStreaming()) return;
    this.streamed = this.running;
    void this.chat.resumeStream();
  }

  private async read(connection: Connection): Promise<void> {
    for (;;) {
      // A job may run for hours, so an outage of any length only delays its progress.
      const response = await connection.retry(() => connection.request('GET', 'jobs'), Infinity);
      const began = Date.now();
      for await (const chunk of readChunks(response, connection.signal)) {
        const event = chunk as JobEvent;
        if (event.type === 'finish') return this.options.onEnd();
        if (event.type === 'jobs') this.options.onJobs?.(event.jobs);
        if (event.type !== 'notices') continue;
        const live = this.options.isStreaming() ? this.streamed : undefined;
        const ended = event.ended.filter(({ id }) => id !== live);
        if (ended.length > 0)
          changeMessages(this.chat, (messages) => withNotices(messages, ended, event.order));
        this.running = event.running;
        this.showRunning();
      }
      connection.noteEnd(began);
    }
  }
}

/** Puts each notice after the last earlier message that the page has. */
function withNotices(
  messages: PageMessage[],
  notices: readonly PageMessage[],
  order: readonly string[],
): PageMessage[] {
  const all = [...messages];
  for (const notice of notices) {
    const earlier = order.slice(0, order.indexOf(notice.id));
    const own = all.findIndex(({ id }) => id === notice.id);
    const before = all.findLastIndex(({ id }) => earlier.includes(id));
    if (own >= 0) all[own] = notice;
    else if (before >= 0 || order.includes(all[0]?.id ?? '')) all.splice(before + 1, 0, notice);
  }
  return all;
}
