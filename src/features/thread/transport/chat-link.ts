/**
 * The requests of one view of a chat.
 *
 * 1. They reach the handler in the order of the user's clicks, and each is repeated until it is accepted or refused.
 * 2. A followed chat reads one stream at a time. A new request closes the open stream, which is resumed afterwards.
 * 3. After an AbortError, `useChat` neither shows an error nor sends again. So a request without an answer ends with one.
 */
import {
  type ChatTransportOptions,
  Connection,
  type RequestOptions,
  isRefusal,
  readStatusCode,
} from './connection';
import {
  type FollowedChat,
  type PageMessage,
  changeMessages,
  readMessages,
  resumeChat,
} from './followed-chat';
import { Follower, type FollowerOptions } from './follower';
import { isSentAgain, readPosition } from './merge-messages';
import { Outline } from './outline';
import { PageMemory, makeId } from './page-memory';
import { postOnce } from './post-once';
import { POSITION_MAXIMUM, type PageEvent, type PageState } from './protocol';
import { readAnswer, readStatus } from './read-answer';
import { type Chunk, readEvent } from './read-chunks';

export interface Sent extends RequestOptions {
  readonly messages: readonly PageMessage[];
  readonly trigger: string;
  readonly messageId?: string | undefined;
}

/** One request of `useChat`. */
interface Exchange {
  readonly connection: Connection;
  readonly chunks: AsyncGenerator<Chunk, void>;
  /** The user's message that it sends. */
  readonly message: PageMessage | undefined;
  /** True while `useChat` counts it as its response. A resume counts only from its first chunk. */
  isActive: boolean;
  /** True if it must end as soon as the handler has answered. */
  leaves: boolean;
  /** True if closing it loses nothing. */
  mayClose: boolean;
  turn?: string;
}

/** A page that sends compares only this many answers, because the handler reads them before it streams. */
const POSITION_OF_SEND = 5;

export class ChatLink {
  private readonly memory = new PageMemory();
  private follower: Follower | undefined;
  private readonly open = new Set<Exchange>();
  /** Resolves when the handler has answered all requests so far. */
  private answered: Promise<unknown> = Promise.resolve();
  /** Resolves when the user's last Stop has its answer. */
  private stopping: Promise<unknown> | undefined;
  private mustResume = false;
  /** True if a stream has asked the page to watch before the app called `follow`. */
  private hasMore = false;

  constructor(
    private readonly chatId: string,
    private readonly onAnswerEnd: () => void,
  ) {}

  /** The view that is followed. */
  get chat(): FollowedChat | undefined {
    return this.follower?.chat;
  }

  /** Compares an idle view with the thread, and resumes the running answer. */
  catchUp(): void {
    if (this.follower === undefined || this.open.size > 0) return;
    this.follower.left = undefined;
    this.follower.watch();
  }

  follow(
    options: ChatTransportOptions,
    chat: FollowedChat,
    listeners: Pick<FollowerOptions, 'onJobs' | 'onWaiting'>,
  ): () => void {
    this.follower?.close();
    const connect = (): Connection =>
      this.connect(options, { chatId: this.chatId }, POSITION_MAXIMUM, { watches: true });
    const follower = new Follower({
      ...listeners,
      chat,
      memory: this.memory,
      connect,
      isBusy: () => this.open.size > 0,
    });
    this.follower = follower;
    if (this.hasMore) follower.watch();
    this.hasMore = false;
    return () => {
      follower.pause();
      follower.close();
      if (this.follower !== follower) return;
      this.hasMore = follower.isBehind;
      this.follower = undefined;
    };
  }

  async send(
    options: ChatTransportOptions,
    { messages, trigger: given, messageId, ...call }: Sent,
  ): Promise<ReadableStream> {
    const { memory, follower } = this;
    const last = messages.at(-1);
    const message = last?.role === 'assistant' ? undefined : last;
    const isResent = messageId === undefined && isSentAgain(messages);
    const trigger = isResent ? 'regenerate-message' : given;
    const isEdit = message !== undefined && messageId !== undefined;
    const replaces = trigger === 'regenerate-message' || isEdit;
    const isNewMessage = message !== undefined && !replaces;
    const outline = new Outline(message || replaces ? [] : last?.parts);
    const fields = {
      messages: [message ?? { id: last?.id, role: 'assistant', parts: outline }],
      earlier: messages.length - 1,
      trigger,
      messageId,
    };
    const sent = message ? { message: message.id } : { answer: last?.id, parts: outline };
    const { shown } = memory;
    if (message === undefined) memory.shown = [];
    else memory.sent.add(message.id);
    // The handler does not check an empty list, and the user may edit this message before the page has any turn.
    if (follower && !replaces && memory.seen.length === 0) memory.noteSeen(message?.id);
    const atClick = { shown: memory.shown, ...(replaces && { request: makeId(), seen: memory.seen }) };
    const connection = this.connect(options, call, POSITION_OF_SEND, atClick);
    const overlaps = follower !== undefined && [...this.open].some(({ isActive }) => isActive);
    if (follower?.refused?.isShown) follower.refused = undefined;
    if (overlaps && isNewMessage) {
      // The user sends during another answer, so the message shows as waiting.
      changeMessages(follower.chat, (all) => all.filter(({ id }) => id !== message.id));
      memory.sending.add(message);
      follower.reportWaiting();
    }
    const chunks = readAnswer(connection, outline, postOnce(connection, fields, sent));
    const exchange: Exchange = {
      connection,
      chunks,
      message,
      isActive: true,
      leaves: overlaps,
      mayClose: false,
    };
    const first = await this.begin(exchange, call).catch((error: unknown) => {
      // The question is still open. A resume would run its browser call again, and send the same output.
      if (message === undefined && isRefusal(error)) memory.shown = shown;
      if (follower === undefined || isAbort(error)) throw error;
      if (isNewMessage) {
        const isShown = !overlaps && !memory.running;
        follower.refused = { message, error, isShown };
      }
      // The page gets back what the SDK has cut off or changed. After a server error, the thread may have the message.
      const isRefused = isRefusal(error) || readStatusCode(error) < 500;
      follower.keepsError = isRefused || replaces;
      const showsRefusal = isRefused && follower.refused?.isShown === true;
      if (!showsRefusal) follower.isBehind = true;
      throw error;
    });
    if (first !== undefined) return this.toStream(exchange, first);
    if (follower === undefined && exchange.turn === undefined)
      throw new Error('Expected the chat handler to answer with a stream, got status 204');
    // The request has ended without an answer: see rule 3.
    if (follower) follower.isBehind = true;
    throw connection.signal.reason;
  }

  async resume(options: ChatTransportOptions, call: RequestOptions): Promise<ReadableStream | null> {
    this.follower?.throwIfRaised();
    const connection = this.connect(options, call, POSITION_MAXIMUM);
    const chunks = readAnswer(connection, new Outline(), () => connection.request('GET'));
    const exchange: Exchange = {
      connection,
      chunks,
      message: undefined,
      isActive: false,
      leaves: false,
      mayClose: true,
    };
    // Early releases of AI SDK 7 show an aborted resume as an error.
    const first = await this.begin(exchange, call).catch((error: unknown) =>
      isAbort(error) ? undefined : Promise.reject(error),
    );
    if (first === undefined && !exchange.leaves) this.follower?.noteNoAnswer();
    if (first === undefined) return null;
    exchange.isActive = true;
    // Some releases of the SDK append a resumed stream to the last answer, so that one must be empty.
    const empty = {
      id: String(first['messageId']),
      role: 'assistant',
      parts: [],
      metadata: first['messageMetadata'],
    };
    if (this.follower && first.type === 'start')
      changeMessages(this.follower.chat, (all) =>
        all.some(({ id }) => id === empty.id)
          ? all.map((one) => (one.id === empty.id ? empty : one))
          : [...all, empty],
      );
    return this.toStream(exchange, first);
  }

  async respond(options: ChatTransportOptions, approval: object): Promise<void> {
    const connection = this.connect(options, { chatId: this.chatId }, 0);
    await connection.begin(postOnce(connection, { trigger: 'job-approval', approval }, { approval }));
  }

  /** Stops the turn that the page shows, and withdraws the messages that it has sent or shows as waiting. */
  async cancel(options: ChatTransportOptions): Promise<void> {
    const { memory, follower } = this;
    const readLastSent = (): string | undefined =>
      follower && readMessages(follower.chat).findLast(({ role }) => role === 'user')?.id;
    const atClick = { running: memory.running, hasCompared: follower?.hasCompared, last: readLastSent() };
    const waiting = follower?.listShownWaiting() ?? [];
    const stopping = this.inOrder(async () => {
      const own = [...memory.unread].flatMap(([turn, message]) => (message ? [turn] : []));
      // A page that was just loaded shows a message, but learns its turn only from the first response.
      const learned = !atClick.hasCompared && atClick.last === readLastSent() ? memory.running : undefined;
      const stopped = [...new Set([atClick.running ?? learned ?? [], waiting, own].flat())];
      // A page that knows nothing of the thread, such as a list of chats, stops all its turns.
      if (stopped.length === 0 && follower?.hasCompared) return;
      const connection = this.connect(options, { chatId: this.chatId }, 0, { stopped });
      await connection.begin(() => connection.request('DELETE'));
      memory.stopped = stopped;
    });
    this.stopping = this.answered;
    await stopping;
    // A turn that waits for the page has no open stream that would report its end.
    if (this.open.size === 0 && this.follower) resumeChat(this.follower.chat);
    else if (memory.stopped.length > 1) this.follower?.watch();
  }

  /** `length`: the number of answers in the position. */
  private connect(
    options: ChatTransportOptions,
    call: RequestOptions,
    length: number,
    more: Partial<PageState> = {},
  ): Connection {
    call.abortSignal?.throwIfAborted();
    return new Connection(options, call, () => {
      const position = length > 0 && this.follower && readPosition(readMessages(this.follower.chat), length);
      return { ...this.memory.toState(), ...(position && { position }), ...more };
    });
  }

  private inOrder<Result>(request: () => Promise<Result>): Promise<Result> {
    const result = this.answered.then(request);
    this.answered = result.catch(() => undefined);
    return result;
  }

  /** Sends a request after the earlier ones. Returns the first chunk of its answer, or undefined if it has none. */
  private async begin(exchange: Exchange, { abortSignal }: RequestOptions): Promise<Chunk | undefined> {
    const { connection, chunks, message } = exchange;
    const { memory } = this;
    if (this.follower) for (const earlier of this.open) leave(earlier);
    this.follower?.pause();
    this.mustResume = exchange.leaves;
    this.open.add(exchange);
    connection.signal.addEventListener('abort', () => this.end(exchange, abortSignal?.aborted === true));
    const answering = this.inOrder(async () => {
      try {
        const { value } = await chunks.next();
        return value && this.take(exchange, value) ? value : undefined;
      } catch (error) {
        exchange.leaves = true;
        throw error;
      } finally {
        exchange.mayClose = true;
        if (message && memory.sending.delete(message)) this.follower?.reportWaiting();
        if (exchange.leaves) connection.close();
      }
    });
    // The app's `stop` does not cut off a message, because `cancel` must learn its turn.
    const aborted = new Promise<never>((_resolve, reject) => {
      abortSignal?.addEventListener('abort', () => (leave(exchange), reject(abortSignal.reason)));
    });
    const first = await Promise.race([answering, aborted]);
    connection.signal.throwIfAborted();
    const chunk = first ?? (await this.next(exchange));
    if (chunk !== undefined && this.follower?.isBehind) this.follower.watch();
    return chunk;
  }

  /** Returns the next chunk for `useChat`. Closes the connection after the last one. */
  private async next(exchange: Exchange): Promise<Chunk | undefined> {
    try {
      for (let next = await exchange.chunks.next(); !next.done; next = await exchange.chunks.next())
        if (this.take(exchange, next.value)) return next.value;
    } catch (error) {
      exchange.connection.close();
      throw error;
    }
    exchange.connection.close();
    return undefined;
  }

  /** Notes what a chunk tells about the page. Returns true if it is for `useChat`. */
  private take(exchange: Exchange, chunk: Chunk): boolean {
    const { memory } = this;
    const event = readEvent(chunk);
    if (event !== undefined) this.takeEvent(exchange, event);
    else if (chunk.type === 'start') memory.start((exchange.turn = String(chunk['messageId'])));
    else if (chunk['transient'] === true && memory.pieces) memory.pieces[1] += 1;
    else if (exchange.turn !== undefined && chunk.type === 'error') memory.unread.delete(exchange.turn);
    else if (exchange.turn !== undefined && chunk.type === 'finish' && readStatus(chunk) !== 'outdated')
      memory.finish(exchange.turn, readStatus(chunk) === 'waiting');
    if (chunk.type === 'finish' && !/waiting|outdated/.test(readStatus(chunk))) this.onAnswerEnd();
    return event === undefined;
  }

  private takeEvent(exchange: Exchange, event: PageEvent): void {
    const { memory, follower } = this;
    if (event.type === 'accepted') memory.unread.set((exchange.turn = event.turn), exchange.message);
    else if (event.type === 'thread') follower?.apply(event);
    else if (event.type === 'asked') memory.shown = event.hashes;
    else if (event.type === 'pieces' && memory.pieces) memory.pieces[1] = event.count;
    else if (event.type === 'more' && follower) {
      follower.isBehind = true;
      // Most answers end right after this event, and the page then watches from its new position.
      setTimeout(() => this.open.has(exchange) && follower.watch());
    } else if (event.type === 'more') this.hasMore = true;
  }

  private toStream(exchange: Exchange, first: Chunk): ReadableStream<Chunk> {
    const { connection } = exchange;
    const ahead = [first];
    const pull = async (controller: ReadableStreamDefaultController<Chunk>): Promise<void> => {
      const chunk = ahead.pop() ?? (await this.next(exchange));
      if (chunk === undefined) return controller.close();
      // A question that was on its way when the user stopped the turn must not reach the page.
      const asks = chunk['providerExecuted'] === false || readStatus(chunk) === 'waiting';
      if (asks) await this.stopping;
      const isOutdated =
        readStatus(chunk) === 'outdated' || (asks && this.memory.stopped.includes(exchange.turn ?? ''));
      if (!isOutdated || this.follower === undefined) return controller.enqueue(chunk);
      // Only a resumed stream can take parts back.
      this.mustResume ||= !exchange.leaves;
      connection.close();
      connection.signal.throwIfAborted();
    };
    return new ReadableStream<Chunk>({ pull, cancel: () => connection.close() }, { highWaterMark: 0 });
  }

  private end(exchange: Exchange, isStoppedByApp: boolean): void {
    this.open.delete(exchange);
    if (this.follower) this.follower.left = isStoppedByApp ? exchange.turn : undefined;
    if (isStoppedByApp && exchange.turn === this.memory.running)
      this.memory.unread.delete(exchange.turn ?? '');
    // `useChat` first ends its request, and may send the page's outputs.
    setTimeout(() => {
      const { follower, mustResume } = this;
      if (this.open.size > 0 || follower === undefined) return;
      this.mustResume = false;
      if (mustResume) resumeChat(follower.chat);
      else if (follower.isBehind || follower.refused?.isShown === false) follower.watch();
    });
  }
}

/** Closes a request, but not before the handler has accepted or refused it. */
function leave(exchange: Exchange): void {
  exchange.leaves = true;
  if (exchange.mayClose) exchange.connection.close();
}

function isAbort(error: unknown): boolean {
  return (error as Error | undefined)?.name === 'AbortError';
}
