/**
 * The transport of `useChat` for the chat handler.
 *
 * 1. An answer ends with a `finish` or an `error`. If a response ends earlier, the transport sends an outline of what the
 *    page has, and the next response continues there. `useChat` sees one stream.
 * 2. Only `resumeStream` can take parts back, so an outdated answer needs the chat itself.
 */
import { type ChatTransportOptions, Connection, type RequestOptions, isOutage } from './connection';
import { Outline } from './outline';
import { type Chunk, readChunks } from './read-chunks';

interface PageMessage {
  readonly id: string;
  readonly role: string;
  readonly parts: readonly object[];
}

/** A `Chat` of the AI SDK, or the result of `useChat`. */
export interface FollowedChat {
  readonly id: string;
  resumeStream(): Promise<void>;
  setMessages?(update: <Message extends PageMessage>(messages: Message[]) => Message[]): void;
}

// oxlint-disable-next-line typescript/no-explicit-any -- the user's version of the AI SDK has the type of a chunk.
type ChunkStream = ReadableStream<any>;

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
  /** Reloads an answer of `chat` that a retry on a worker has outdated. Returns the function that stops this. */
  readonly follow: (chat: FollowedChat) => () => void;
  /** Cancels the running turn, and undoes its steps. The `stop` of `useChat` only disconnects. */
  readonly cancel: (chatId: string) => Promise<void>;
}

/** A response without news still counts as working if it has lasted this many ms. A turn may wait for hours. */
const HEALTHY_AFTER = 1000;
const OPTIONS = ['api', 'headers', 'body', 'credentials', 'fetch'];

interface Chats {
  readonly followed: Map<string, FollowedChat>;
  /** The latest connection of each chat, while it is open. */
  readonly connections: Map<string, Connection>;
}

/** Transports of one handler share their chats, because a component may create a transport in each render. */
const chatsByApi = new Map<string | undefined, Chats>();

function findChats(api: string | undefined): Chats {
  const chats = chatsByApi.get(api) ?? { followed: new Map(), connections: new Map() };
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
  const { followed, connections } = findChats(options.api);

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
    connection.signal.addEventListener(
      'abort',
      () => connections.get(chatId) === connection && connections.delete(chatId),
    );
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
        const { done, value } = await chunks.next();
        if (done) return controller.close();
        if (readStatus(value) !== 'outdated' || !followed.has(chatId)) return controller.enqueue(value);
        await chunks.return();
        setTimeout(() => reload(chatId));
        // After an abort, `useChat` neither shows an error nor sends the message again.
        connection.signal.throwIfAborted();
      },
      cancel: () => connection.close(),
    });
  }

  function reload(chatId: string): void {
    const chat = followed.get(chatId);
    // `useChat` would append the resumed stream to a message in which the input of a call is incomplete.
    const isWhole = (part: object): boolean => Reflect.get(part, 'state') !== 'input-streaming';
    chat?.setMessages?.((messages) =>
      messages.map((one) => (one.parts.every(isWhole) ? one : { ...one, parts: one.parts.filter(isWhole) })),
    );
    void chat?.resumeStream();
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
    follow(chat) {
      followed.set(chat.id, chat);
      return () => void (followed.get(chat.id) === chat && followed.delete(chat.id));
    },
    async cancel(chatId) {
      // The turn exists only when the handler has accepted its message.
      await connections.get(chatId)?.answered;
      // The open stream could still bring a call of a browser tool. A new one reports the end of the turn.
      if (followed.has(chatId)) connections.get(chatId)?.close();
      await new Connection(options, { chatId }).request('DELETE', 'stream').finally(() => reload(chatId));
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
      if (Date.now() - began > HEALTHY_AFTER) connection.noteProgress();
    }
  } finally {
    connection.close();
  }
}

function readStatus({ messageMetadata }: Chunk): string {
  return (messageMetadata as { readonly status?: string } | undefined)?.status ?? '';
}
