/** The transport of `useChat` for the chat handler. `chat-link.ts` sends its requests, and `follower.ts` updates the page. */
import { ChatViews } from './chat-views';
import type { ChatTransportOptions, RequestOptions } from './connection';
import type { FollowedChat, PageMessage } from './followed-chat';
import type { ChatJob } from './protocol';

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
   * Keeps `chat` equal to its thread, which other tabs, jobs and undos can change, and lets the user type during an answer.
   * `onWaiting` gets the messages that wait for their turn, and `onJobs` the open jobs, whenever they change. Returns the function
   * that stops this. Call it in each view of a chat. If the user types during an answer, `onFinish` also runs with `isAbort`.
   * Leave `experimental_queue` of AI SDK 7 off, because it keeps messages in the page, where a reload loses them.
   */
  readonly follow: <Chat extends FollowedChat>(
    chat: Chat,
    options?: {
      readonly onJobs?: (jobs: ChatJob[]) => void;
      readonly onWaiting?: (messages: Chat['messages']) => void;
    },
  ) => () => void;
  /** Answers one of the `approvals` of a job. */
  readonly respond: (
    chatId: string,
    approval: { readonly id: string; readonly approved: boolean; readonly reason?: string },
  ) => Promise<void>;
  /**
   * Cancels the turn that the page shows, and undoes its steps. Withdraws the waiting messages that the page has sent, or
   * that `onWaiting` got last. If the page has not opened the chat, cancels all unfinished turns. The `stop` of `useChat`
   * only disconnects.
   */
  readonly cancel: (chatId: string) => Promise<void>;
}

const OPTIONS = ['api', 'headers', 'body', 'credentials', 'fetch'];

/** Transports of one handler share their chats, because a component may create a transport in each render. */
const chatsByApi = new Map<string | undefined, Map<string, ChatViews>>();

/**
 * Returns a transport for `useChat`. It sends only the last message, repeats a lost request, and reconnects if a stream ends early. One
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
  const chats = chatsByApi.get(options.api) ?? new Map<string, ChatViews>();
  // A server that renders pages must not keep an entry for each of them.
  if ('window' in globalThis) chatsByApi.set(options.api, chats);

  function findViews(chatId: string): ChatViews {
    const views = chats.get(chatId) ?? new ChatViews(chatId);
    chats.set(chatId, views);
    return views;
  }

  return {
    resumeStreamIsReplay: true,
    sendMessages: (sent) => findViews(sent.chatId).send(options, sent),
    reconnectToStream: (call) => findViews(call.chatId).resume(options, call),
    follow: (chat, { onJobs, onWaiting } = {}) =>
      findViews(chat.id).follow(options, chat, { onJobs, onWaiting }),
    respond: (chatId, approval) => findViews(chatId).respond(options, approval),
    cancel: (chatId) => findViews(chatId).cancel(options),
  };
}
