/**
 * Keeps the messages of a page equal to its thread.
 *
 * 1. The page compares itself with the thread when it resumes, sends or gets the focus, and when an answer says that there is more.
 * 2. It watches the thread only while messages wait or jobs run. An idle page holds no connection.
 * 3. `useChat` can change only its last message. So waiting messages stay outside it, and no event changes it during a stream.
 */
import type { Connection } from './connection';
import {
  type FollowedChat,
  type PageMessage,
  changeMessages,
  readMessages,
  resumeChat,
} from './followed-chat';
import { mergeMessages, preferOwn, readMetadata } from './merge-messages';
import type { PageMemory } from './page-memory';
import type { ChatJob, ThreadEvent } from './protocol';
import { readChunks, readEvent } from './read-chunks';

export interface FollowerOptions {
  readonly chat: FollowedChat;
  readonly memory: PageMemory;
  readonly onJobs: ((jobs: ChatJob[]) => void) | undefined;
  readonly onWaiting: ((messages: PageMessage[]) => void) | undefined;
  readonly connect: () => Connection;
  /** Returns true while a request of the chat is open. */
  readonly isBusy: () => boolean;
}

/** The parts of a browser that are used here. Other hosts lack them. */
const browser = globalThis as {
  readonly window?: Partial<EventTarget>;
  readonly document?: Partial<EventTarget> & { readonly visibilityState?: string };
  readonly requestAnimationFrame?: (run: () => void) => unknown;
};

export class Follower {
  /** True if the page must watch the thread again when its request has ended. */
  isBehind = false;
  /** True once the page has been compared with the thread. */
  hasCompared = false;
  /** True if the next event gives back the messages of a refused edit, whose error must stay. */
  keepsError = false;
  /** The turn whose stream the app has closed with `stop`. */
  left: string | undefined;
  /** A message that was not accepted. It stays at the end of the page until the chat continues. */
  refused: { readonly message: PageMessage; readonly error: unknown; isShown: boolean } | undefined;
  /** The error that the next resume throws, because only a request can set the error of `useChat`. */
  private raised: { readonly error: unknown } | undefined;
  private waiting: readonly PageMessage[] = [];
  private reported = '';
  /** The last event whose waiting messages were reported. */
  private queue: Pick<ThreadEvent, 'waiting' | 'waitingTurns'> = { waiting: [] };
  private watching: Connection | undefined;
  private readonly closed = new AbortController();

  constructor(private readonly options: FollowerOptions) {
    const { signal } = this.closed;
    const catchUp = (): void => {
      if (browser.document?.visibilityState !== 'hidden') this.watch();
    };
    for (const event of ['focus', 'online']) browser.window?.addEventListener?.(event, catchUp, { signal });
    browser.document?.addEventListener?.('visibilitychange', catchUp, { signal });
    options.memory.mount(options.chat.messages);
  }

  get chat(): FollowedChat {
    return this.options.chat;
  }

  close(): void {
    this.closed.abort();
    this.watching?.close();
  }

  /** Opens a new connection, because an open one has an old position, or may be about to end. */
  watch(): void {
    this.pause();
    this.isBehind = this.options.isBusy();
    if (this.closed.signal.aborted) return;
    const connection = (this.watching = this.options.connect());
    this.read(connection)
      .catch((error: unknown) => {
        // oxlint-disable-next-line no-console -- no request of `useChat` is open that could report it.
        if (!connection.signal.aborted) console.error('The chat cannot be followed', error);
      })
      .finally(() => connection.close());
  }

  /** Stops watching while the page sends. An event that is on its way would lack the new message. */
  pause(): void {
    this.isBehind ||= this.watching?.signal.aborted === false;
    this.watching?.close();
  }

  /** Makes the page agree with the thread, up to the running answer. Returns true if it has another last message now. */
  apply(event: ThreadEvent): boolean {
    const { chat, memory } = this.options;
    const listed = [...event.messages, ...event.waiting];
    for (const { id, role } of listed) if (role === 'user') memory.sent.add(id);
    if (listed.some(({ id }) => id === this.refused?.message.id)) this.refused = undefined;
    for (const { turn, error } of event.gone) {
      const message = memory.unread.get(turn);
      if (message && error) this.refused = { message, error: new Error(error), isShown: false };
      memory.finish(turn, false);
    }
    const before = readMessages(chat);
    const merged = mergeMessages(
      before,
      { ...event, messages: this.withOwnCopies(event.messages) },
      memory.sent,
    );
    const last = before.findLast(({ id }) => id !== this.refused?.message.id);
    const hasMoved =
      merged.at(-1)?.id !== last?.id || readMetadata(merged.at(-1)).status !== readMetadata(last).status;
    if (this.refused?.isShown && (hasMoved || last === before.at(-1))) this.refused = undefined;
    const after = this.refused && event.running === undefined ? [...merged, this.refused.message] : merged;
    if (after.length !== before.length || after.some((one, index) => one !== before[index]))
      changeMessages(chat, () => after);
    if (!event.isAsking) memory.shown = [];
    memory.running = event.running;
    this.hasCompared = true;
    this.isBehind ||= event.waiting.length > 0 && this.options.isBusy();
    // A click that comes before the next frame was aimed at the old messages.
    const noteSeen = (): void => memory.noteSeen(event.running ?? event.messages.at(-1)?.id ?? event.after);
    if (browser.requestAnimationFrame) browser.requestAnimationFrame(noteSeen);
    else noteSeen();
    this.queue = event;
    this.reportWaiting(event.waiting);
    return hasMoved;
  }

  /** An empty thread sends no event to a resume. The page may still show a first message that was withdrawn. */
  noteNoAnswer(): void {
    this.hasCompared = true;
    this.isBehind ||= readMessages(this.chat).length > 0;
  }

  /** Tells the app which messages wait. `stored`: those that the thread has. */
  reportWaiting(stored = this.waiting): void {
    const { chat, memory, onWaiting } = this.options;
    this.waiting = stored;
    const all = [...this.withOwnCopies(stored), ...memory.unread.values(), ...memory.sending];
    const known = new Set(readMessages(chat).map(({ id }) => id));
    const waiting = all.flatMap((one) => (one && !known.has(one.id) && known.add(one.id) ? [one] : []));
    const ids = waiting.map(({ id }) => id).join('\n');
    if (ids === this.reported) return;
    this.reported = ids;
    onWaiting?.(waiting);
  }

  /** Returns the turns of the stored messages that `onWaiting` got last. */
  listShownWaiting(): string[] {
    const { waiting, waitingTurns = [] } = this.queue;
    const shown = this.options.onWaiting ? this.reported.split('\n') : [];
    return waiting.flatMap(({ id }, index) => (shown.includes(id) ? (waitingTurns[index] ?? []) : []));
  }

  /** Throws the refusal for which this follower has resumed the chat. */
  throwIfRaised(): void {
    const { raised } = this;
    this.raised = undefined;
    if (raised) throw raised.error;
  }

  private withOwnCopies(messages: readonly PageMessage[]): PageMessage[] {
    const own = [...this.options.memory.unread.values()];
    return messages.map((message) =>
      preferOwn(
        own.find((one) => one?.id === message.id),
        message,
      ),
    );
  }

  private async read(connection: Connection): Promise<void> {
    const send = (): Promise<Response> => connection.request('GET');
    // A job may run for hours, so an outage of any length only delays its progress.
    for (
      let response = await connection.begin(send, Infinity);
      response.status !== 204;
      response = await connection.retry(send, Infinity)
    ) {
      const began = Date.now();
      for await (const chunk of readChunks(response, connection.signal)) {
        const event = readEvent(chunk);
        if (connection.signal.aborted || event?.type === 'end') return;
        if (event?.type === 'jobs') this.options.onJobs?.(event.jobs);
        if (event?.type === 'thread') this.receive(event);
      }
      connection.noteEnd(began);
    }
  }

  private receive(event: ThreadEvent): void {
    const { chat, isBusy } = this.options;
    if (isBusy() || this.isBehind) {
      this.isBehind = true;
      this.queue = event;
      return this.reportWaiting([...event.messages.filter(({ role }) => role === 'user'), ...event.waiting]);
    }
    const hasMoved = this.apply(event);
    const { running, isAsking, messages } = event;
    if (running !== undefined) {
      if (!isAsking && running !== this.left) resumeChat(chat);
    } else if (this.refused?.isShown === false) {
      this.refused.isShown = true;
      this.raised = this.refused;
      resumeChat(chat);
    } else if (hasMoved && !this.keepsError) {
      // The stream of a failed answer sets the error, as on a page that was just loaded.
      if (readMetadata(messages.at(-1)).status === 'failed') resumeChat(chat);
      else (chat as { clearError?: () => void }).clearError?.();
    }
    this.keepsError = false;
  }
}
