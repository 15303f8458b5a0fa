/**
 * The transport of `useChat` for the chat handler.
 *
 * 1. An answer ends with a `finish` or an `error`. If a response ends earlier, the transport sends an outline of what the
 *    page has, and the next response continues there. `useChat` sees one stream.
 * 2. Only `resumeStream` can take parts back, so an outdated answer needs the chat itself.
 */
import { type ChatTransportOptions, Connection, type RequestOptions, isOutage } from './connection';
import { type FollowedChat, type PageMessage, changeMessages } from './followed-chat';
import { type ChatJob, JobFeed } from './job-feed';
import { Outline } from './outline';
import { type Chunk, readChunks } from './read-chunks';

/** Its chunks have no type here, because that depends on the version of the AI SDK. */
type ChunkStream = ReadableStream;

export interface ChatTransport {
  readonly resumeStreamIsReplay: true;
  sendMessages(
    options: RequestOptions & {
      readonly messages: readonly PageMessage[];
      readonly trigger: string;
      readonly messageId?: string | undefined;
    },
  ): Promise<ChunkStream>;
  reconnectToStream(options: RequestOptions): Promise<ChunkStream | null>;
  /**
   * Keeps `chat` up to date: reloads an answer that a retry on a worker has outdated, and adds the answer to the notice of
   * a background job. `onJobs` gets the open jobs whenever they change. Returns the function that stops this.
   */
  readonly follow: (
    chat: FollowedChat,
    options?: { readonly onJobs?: (jobs: ChatJob[]) => void },
  ) => () => void;
  /** Answers one of the `approvals` of a job. */
  readonly respond: (
    chatId: string,
    approval: { readonly id: string; readonly approved: boolean; readonly reason?: string },
  ) => Promise<void>;
  /** Cancels the running turn, and undoes its steps. The `stop` of `useChat` only disconnects. */
  readonly cancel: (chatId: string) => Promise<void>;
}

const OPTIONS = ['api', 'headers', 'body', 'credentials', 'fetch'];

interface Chats {
  readonly followed: Map<string, JobFeed>;
  /** The latest connection of each chat, while it is open. */
  readonly connections: Map<string, Connection>;
  /** The chats that have open jobs, for a later `follow`. */
  readonly withJobs: Set<string>;
}

/** Transports of one handler share their chats, because a component may create a transport in each render. */
const chatsByApi = new Map<string | undefined, Chats>();

function findChats(api: string | undefined): Chats {
  const chats = chatsByApi.get(api) ?? { followed: new Map(), connections: new Map(), withJobs: new Set() };
  // A server that renders pages must not keep an entry for each of them.
  if ('window' in globalThis) chatsByApi.set(api, chats);
  return chats;
}

/**
 * Returns a transport for `useChat`. It sends only the last message, and reconnects if a stream ends early. One
 * transport serves any number of chats. Throws a TypeError for an unknown option.
 *
 * @example
 * const transport = chatTransport();
 * // In the component:
 * const chat = useChat({ id, messages, transport, resume: true });
 * useEffect(() => transport.follow(chat), [chat.id]);
 */
export function chatTransport(options: ChatTransportOptions = {}): ChatTransport {
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined)
    throw new TypeError(
      `Expected the options of chatTransport to be ${OPTIONS.join(', ')}, got \`${unknown}\`. Remove it`,
    );
  const { followed, connections, withJobs } = findChats(options.api);

  /** Returns null if there is no answer. `send` must be safe to repeat. */
  async function open(
    call: RequestOptions,
    outline: Outline,
    send: (connection: Connection) => Promise<Response>,
  ): Promise<ChunkStream | null> {
    const { chatId } = call;
    const connection = new Connection(options, call);
    connection.signal.throwIfAborted();
    connections.set(chatId, connection);
    connection.signal.addEventListener('abort', () => {
      if (connections.get(chatId) === connection) connections.delete(chatId);
      setTimeout(() => followed.get(chatId)?.showRunning());
    });
    const response = await send(connection).catch((error: unknown) => {
      connection.close();
      throw error;
    });
    if (response.status === 204) {
      connection.close();
      return null;
    }
    const chunks = readAnswer(connection, outline, response, () => send(connection));
    return new ReadableStream<Chunk>({
      async pull(controller) {
        let next = await chunks.next();
        for (; next.value?.type === 'jobs-signal'; next = await chunks.next()) {
          withJobs.add(chatId);
          followed.get(chatId)?.open();
        }
        const { done, value } = next;
        if (done) return controller.close();
        if (value.type === 'start') followed.get(chatId)?.noteStream(String(value['messageId']));
        // A question that was on its way when the user stopped the turn must not reach the page.
        const asks = value['providerExecuted'] === false || readStatus(value) === 'waiting';
        const isOutdated = readStatus(value) === 'outdated' || (asks && (await connection.cancelled));
        if (!isOutdated || !followed.has(chatId)) return controller.enqueue(value);
        await chunks.return();
        setTimeout(() => reload(chatId));
        // After an abort, `useChat` neither shows an error nor sends the message again.
        connection.signal.throwIfAborted();
      },
      cancel: () => connection.close(),
    });
  }

  function reload(chatId: string): void {
    const chat = followed.get(chatId)?.chat;
    if (chat === undefined) return;
    // `useChat` would append the resumed stream to a message in which the input of a call is incomplete.
    const isWhole = (part: object): boolean => Reflect.get(part, 'state') !== 'input-streaming';
    changeMessages(chat, (messages) =>
      messages.map((one) => (one.parts.every(isWhole) ? one : { ...one, parts: one.parts.filter(isWhole) })),
    );
    void chat.resumeStream();
  }

  return {
    resumeStreamIsReplay: true,
    async sendMessages({ messages, trigger, messageId, ...call }) {
      const last = messages.at(-1);
      const outline = new Outline(last?.role === 'assistant' ? last.parts : []);
      const sent = last?.role === 'assistant' ? { id: last.id, role: last.role, parts: outline } : last;
      const fields = { messages: [sent], earlier: messages.length - 1, trigger, messageId };
      const stream = await open(call, outline, (connection) => connection.post(fields));
      if (stream === null)
        throw new Error('Expected the chat handler to answer with a stream, got status 204');
      return stream;
    },
    reconnectToStream: (call) =>
      open(call, new Outline(), (connection) => {
        const send = (): Promise<Response> => connection.request('GET', 'stream');
        // The handler itself answers with status 500, and the page should show that at once.
        const mayPass = (error: unknown): boolean =>
          isOutage(error) && Reflect.get(error as object, 'statusCode') !== 500;
        return send().catch((error: unknown) =>
          mayPass(error) ? connection.retry(send) : Promise.reject(error),
        );
      }),
    follow(chat, { onJobs } = {}) {
      const { id: chatId } = chat;
      const feed = new JobFeed({
        chat,
        onJobs,
        onEnd: () => withJobs.delete(chatId),
        connect: () => new Connection(options, { chatId }),
        isStreaming: () => connections.has(chatId),
      });
      followed.get(chatId)?.close();
      followed.set(chatId, feed);
      if (withJobs.has(chatId)) feed.open();
      return () => {
        feed.close();
        if (followed.get(chatId) === feed) followed.delete(chatId);
      };
    },
    async respond(chatId, approval) {
      await new Connection(options, { chatId }).post({ trigger: 'job-approval', approval });
    },
    async cancel(chatId) {
      const current = connections.get(chatId);
      // The turn exists only when the handler has accepted its message.
      const cancelling = Promise.resolve(current?.answered).then(() =>
        new Connection(options, { chatId }).request('DELETE', 'stream'),
      );
      if (current)
        current.cancelled = cancelling.then(
          () => true,
          () => false,
        );
      await cancelling;
      // A turn that waits for the page has no open stream that would report its end.
      if (!connections.has(chatId)) reload(chatId);
    },
  };
}

/** Yields the chunks of one answer from as many responses as it takes. */
async function* readAnswer(
  connection: Connection,
  outline: Outline,
  first: Response,
  repeat: () => Promise<Response>,
): AsyncGenerator<Chunk, void> {
  const reconnect = (): Promise<Response> =>
    outline.id === undefined
      ? repeat()
      : connection.post({
          trigger: 'reconnect',
          messages: [
            {
              id: outline.id,
              role: 'assistant',
              parts: outline,
              metadata: { waitsForOperator: outline.waitsForOperator },
            },
          ],
        });
  try {
    for (let response = first; response.status !== 204; response = await connection.retry(reconnect)) {
      const type = response.headers.get('content-type');
      if (!type?.startsWith('text/event-stream'))
        throw new Error(
          `Expected the chat handler to answer with a stream, got ${type}. Check \`api\`, and that the user is signed in`,
        );
      const began = Date.now();
      let hasEnded = false;
      for await (const chunk of readChunks(response, connection.signal)) {
        if (chunk.type !== 'start') connection.noteProgress();
        // The error of a failed or outdated answer follows its `finish`.
        hasEnded ||=
          chunk.type === 'error' || (chunk.type === 'finish' && !/failed|outdated/.test(readStatus(chunk)));
        outline.add(chunk);
        yield chunk;
      }
      connection.signal.throwIfAborted();
      if (hasEnded) return;
      connection.noteEnd(began);
    }
  } finally {
    connection.close();
  }
}

function readStatus({ messageMetadata }: Chunk): string {
  return (messageMetadata as { readonly status?: string } | undefined)?.status ?? '';
}
