/** Serves threads to the AI SDK's `useChat`. */
import { CadreClient } from '../../../assembly/cadre-client';
import type { Thread, ThreadOptions } from '../client/thread';
import { isAccessRefusal } from '../client/thread-access';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import { shownJson } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { outageOf } from '../../../core/errors/store-outage';
import type { ThreadMessage } from '../../../core/thread/message';
import { orLostServer } from '../../../client/connection/lost-server';
import { warnOfOtherTeams } from '../../../client/other-teams';
import { failureInfo } from '../../../core/errors/failure-info';
import { readAhead } from '../../../util/read-ahead';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { type JobReader, answerJob } from './job-routes';
import { toAnswerIds, toTurnIds } from './answer-ids';
import { AnswerMessages, type AnswerOptions } from './answer-message';
import { OUTDATED, type Reader } from './answer-stream';
import {
  ACCESS_FIELDS,
  type ChatAuthorize,
  NO_ACCESS,
  type PlainAuthorize,
  authorizeRequest,
  isResponse,
  readAction,
} from './authorize';
import type { ChatAccess } from './chat-access';
import type { ChatMessage } from './chat-message';
import { type ChatRequest, readChatRequest } from './chat-request';
import { checkRequest } from './check-request';
import { findRunning } from './compare-page';
import { resumeFrom, watchThread, withMoreSignal } from './follow-thread';
import { type ChunkSource, eventStream } from './event-stream';
import {
  type ChatFiles,
  type FileLinker,
  checkFilesOption,
  formatFilesUrl,
  linkFiles,
  serveFile,
} from './file-route';
import { loadFiles } from './load-files';
import { toPageMessage } from './page-message';
import { Refusal } from './refusal';
import { continueAnswer, reconnect } from './continue-answer';
import { type SentMessage, sendMessage } from './send-message';
import { resumeWithoutPosition, sendWithoutPosition } from './without-position';

/** Options of `chatHandler`. Write `ChatHandlerOptions<ChatAuthorize>` if your `authorize` returns a `Response`. */
export interface ChatHandlerOptions<Authorize extends ChatAuthorize = PlainAuthorize> extends AnswerOptions {
  /**
   * Returns the access of the caller. It runs for each request. To refuse one, return undefined for status 403, or return or
   * throw a `Response`, which the page gets. `chatTransport` does not repeat a refused request.
   */
  readonly authorize: Authorize;
  /** Returns the client. It is called on first use, and again if it fails. Default: connects to the team `cadre`. */
  readonly client?: () => CadreClient | Promise<CadreClient>;
  /** Serves attachments, so that the history has them as `file` parts. Default: `data-file` parts without content. */
  readonly files?: ChatFiles;
  /** Size limit of the last message as JSON, with its files. Default 4 MiB. */
  readonly maxMessageBytes?: number;
  /** Size limit of a request, with the history that `useChat` sends and the handler skips. Default 64 MiB. */
  readonly maxRequestBytes?: number;
  /** Receives the errors that the browser sees only as a general message. Default `console.error`. */
  readonly onError?: (error: unknown) => void;
}

export interface ChatHandler<Message = ChatMessage> {
  /** Handles `POST PATH` (send, edit, regenerate or approve), `GET PATH/ID/stream` (resume) and `DELETE PATH/ID/stream` (stop). */
  (request: Request): Promise<Response>;
  /**
   * Returns the last `limit` messages (default 100) for the first render, oldest first. With `before`, the id of the oldest
   * message that the page has, it returns the messages before that one. Does not call `authorize`. With the option
   * `files`, it needs `chatId`, the `id` of `useChat`, for their links. All their calls have ended, so they
   * also suit a `readOnly` visitor. Throws InputInvalid, also if the thread has another `owner` or `tenant` than
   * `access`, or if an edit or a deletion has removed the message `before`.
   */
  messages(
    access: Pick<ChatAccess, 'thread' | 'readOnly' | 'owner' | 'tenant'>,
    options?: { readonly limit?: number; readonly before?: string | undefined; readonly chatId?: string },
  ): Promise<Message[]>;
}

/** The fields that `UIMessage` has in every version of the AI SDK. */
interface AnyUIMessage {
  readonly id: string;
  readonly role: string;
  readonly metadata?: unknown;
  readonly parts: readonly { readonly type: string }[];
}

const MIB = 1024 * 1024;
const HISTORY_LIMIT = 100;
const UNAVAILABLE = 'The chat is not available. Try again later.';
/** The status of an outage. `cadre/chat` repeats such a request, and shows no error. */
const REPEAT = 503;
const NO_STORE = { 'cache-control': 'no-store' };

/**
 * Returns a handler that speaks the AI SDK's UI message stream. `Message` is the `UIMessage` type of your page, and is
 * not checked at run time. Throws ConfigInvalid.
 *
 * @example
 * const chat = chatHandler({
 *   async authorize(request, { chatId }) {
 *     const user = await signedIn(request);
 *     return user && { thread: `${user.id}/${chatId}`, agent: 'support', approver: user.id };
 *   },
 * });
 */
export function chatHandler<Message extends AnyUIMessage = ChatMessage>(
  options: ChatHandlerOptions<ChatAuthorize>,
): ChatHandler<Message>;
// The last signature decides `ReturnType` and `Parameters` of `typeof chatHandler`.
export function chatHandler(options: ChatHandlerOptions): ChatHandler;
export function chatHandler(options: ChatHandlerOptions<ChatAuthorize>): ChatHandler {
  return createChatHandler(options, () => UNAVAILABLE);
}

/** @internal `describeError` returns the text that the browser gets if the handler itself fails. */
export function createChatHandler(
  options: ChatHandlerOptions<ChatAuthorize>,
  describeError: (error: unknown) => string,
): ChatHandler {
  checkOptions(options);
  const { authorize, client = () => CadreClient.connect(), onError = console.error } = options;
  const { maxMessageBytes = 4 * MIB, maxRequestBytes = 64 * MIB, files } = options;
  const answers = new AnswerMessages(options, onError);
  let connecting: Promise<CadreClient> | undefined;
  let hasWarnedOfEarlier = false;

  async function warnIfEmpty(thread: Thread): Promise<void> {
    if (!(await thread.isEmpty()) || hasWarnedOfEarlier) return;
    hasWarnedOfEarlier = true;
    process.emitWarning(
      `The page has earlier messages, but the thread ${shownJson(thread.id)} has none, so the model does not see them. Import them from your database with \`client.thread(id).append(messages)\``,
      { code: 'CADRE_EARLIER_MESSAGES' },
    );
  }

  function connect(): Promise<CadreClient> {
    connecting ??= Promise.resolve()
      .then(client)
      .catch((error: unknown) => {
        connecting = undefined;
        throw error;
      });
    return connecting;
  }

  async function threadOf(id: string, settings: ThreadOptions): Promise<Thread> {
    return (await connect()).thread(id, settings);
  }

  /** Adds the name of the team to NoWorker, because a client for another team is a common cause. */
  function addTeamHint(error: unknown, team: string): unknown {
    if (!isCadreError(error) || error.type !== 'NoWorker') return error;
    const hint = `The handler uses the team "${team}". If your team has another name, set \`client\` of chatHandler`;
    return new CadreError('NoWorker', `${error.message}. ${hint}`, { details: error.details, cause: error });
  }

  function refusalOf(error: unknown, asked: ChatRequest | undefined): Refusal {
    if (error instanceof Refusal) return error;
    if (isAccessRefusal(error)) return new Refusal(403, NO_ACCESS);
    onError(error);
    const isOutage =
      outageOf(error) !== undefined || failureInfo(orLostServer(error)).type === 'ServerUnreachable';
    return new Refusal(isOutage && asked?.page ? REPEAT : 500, describeError(error));
  }

  async function run(request: Request, asked: ChatRequest): Promise<ChunkSource | Response | undefined> {
    const access = await authorizeRequest(authorize, request, asked);
    if (isResponse(access)) return access;
    const {
      thread: id,
      readOnly,
      approver: name,
      approvesDelegates,
      approvesAfterUntrusted,
      undo,
      answerId,
      ...settings
    } = access;
    const thread = await threadOf(id, settings);
    // Files may take long to load, so their message reads the queue afterwards.
    const sendsText = asked.type === 'message' && !asked.check && asked.sources.length === 0;
    const idle = sendsText ? readAhead(thread.readIdleQueue()) : undefined;
    const sender = await (asked.type === 'message' ? thread.checkSender() : thread.checkAccess());
    const approver =
      name && !readOnly
        ? { name, ofDelegates: approvesDelegates === true, afterUntrusted: approvesAfterUntrusted === true }
        : undefined;
    const show: Reader['show'] = (all) => showMessages(thread, all, files && linkFiles(files, asked.chatId));
    const ofTurns = await toTurnIds(thread.answerIds, asked);
    const rights = { approver, readOnly: Boolean(readOnly), isRead: readAction(asked) === 'read' };
    const reader = { thread, ...rights, answers, page: ofTurns.page, show, client: await connect() };
    const queued = await idle;
    const head = queued && sender ? { ...sender, queued } : undefined;
    const source = await respond(request, ofTurns, reader, omitUndefined({ undo, answerId, head }));
    return typeof source === 'function' ? toAnswerIds(thread.answerIds, source) : source;
  }

  async function respond(
    request: Request,
    asked: ChatRequest,
    reader: Reader & JobReader,
    { undo, answerId, head }: Pick<ChatAccess, 'undo' | 'answerId'> & Pick<SentMessage, 'head'>,
  ): Promise<ChunkSource | Response | undefined> {
    const { thread, page } = reader;
    if (asked.hasEarlier && !hasWarnedOfEarlier && !head?.queued.last) await warnIfEmpty(thread);
    if (asked.check) {
      const accepted = await checkRequest(reader, asked);
      return accepted && withMoreSignal(reader, accepted, page?.request === undefined ? 'other' : 'edit');
    }
    if (asked.type === 'file') return serveFile(thread, asked);
    if (asked.type === 'message') {
      const { replaces } = asked;
      const loaded = await loadFiles(thread, asked, {
        origins: files?.origins ?? [],
        maxMessageBytes,
        signal: request.signal,
      });
      const { cadre } = reader.client;
      const onDelay = (error: unknown): void => onError(addTeamHint(error, cadre));
      const filesUrl = files && loaded.length > 0 ? formatFilesUrl(files, asked.chatId) : undefined;
      const message = {
        ...asked,
        ui: filesUrl === undefined ? asked.ui : { ...asked.ui, filesUrl },
        onDelay,
        files: loaded,
        undo: (replaces !== undefined && undo) || false,
        ...omitUndefined({ answerId, head }),
      };
      const sending = page?.position
        ? sendMessage(reader, page, message)
        : sendWithoutPosition(reader, message);
      const answer = await sending.catch((error: unknown) => Promise.reject(addTeamHint(error, cadre)));
      return withMoreSignal(reader, answer, replaces === undefined ? 'other' : 'edit');
    }
    // A notice has no message to answer again, so the page gets back what it has removed.
    if (asked.type === 'regenerateNotice') return withMoreSignal(reader, () => [OUTDATED], 'edit');
    if (asked.type === 'jobApproval') return answerJob(reader, asked.approval);
    if (asked.type === 'continuation')
      return withMoreSignal(reader, await continueAnswer(reader, asked), 'other');
    if (asked.type === 'reconnect') return withMoreSignal(reader, await reconnect(reader, asked), 'other');
    if (asked.type === 'stop')
      return thread.stop(page?.stopped?.length ? page.stopped : undefined).then(() => undefined);
    if (page?.watches) return (signal) => watchThread(reader, page, signal);
    if (page?.position) return resumeFrom(reader, page);
    const answer = await resumeWithoutPosition(reader);
    return answer && withMoreSignal(reader, answer, 'resume');
  }

  async function handle(request: Request): Promise<Response> {
    let asked: ChatRequest | undefined;
    try {
      asked = await readChatRequest(request, { maxMessageBytes, maxRequestBytes }, files);
      const source = await run(request, asked);
      if (source === undefined) return new Response(null, { status: 204, headers: NO_STORE });
      if (typeof source !== 'function') return source;
      return eventStream(request, source, (error) => {
        const { message, status } = refusalOf(error, asked);
        return status === REPEAT ? undefined : message;
      });
    } catch (error) {
      const { message, status } = refusalOf(error, asked);
      const allow = status === 405 ? 'GET, POST, DELETE' : undefined;
      return new Response(message, { status, headers: { ...NO_STORE, ...omitUndefined({ allow }) } });
    }
  }

  const messages: ChatHandler['messages'] = async (access, given = {}) => {
    refuseUnknownOptions('the access of chat.messages', access, ACCESS_FIELDS);
    const { thread, owner, tenant } = access;
    refuseUnknownOptions('chat.messages', given, { limit: true, before: true, chatId: true });
    const link = files && linkFiles(files, given.chatId);
    const opened = await threadOf(thread, omitUndefined({ owner, tenant }));
    await opened.checkAccess();
    const { limit = HISTORY_LIMIT, before } = given;
    if (before !== undefined) return showMessages(opened, await opened.readBefore(before, limit), link);
    const snapshot = await opened.open(limit);
    await warnOfOtherTeams(await connect(), 'threads', snapshot.messages.length === 0);
    // A resumed stream appends the running answer, so waiting messages must not come before it.
    const running = findRunning(snapshot);
    const waits = (turn: string): boolean => turn !== running && snapshot.turns.some(({ id }) => id === turn);
    return showMessages(opened, snapshot.messages.filter(({ turn }) => !waits(turn)).slice(-limit), link);
  };

  async function showMessages(
    thread: Thread,
    all: readonly ThreadMessage[],
    link: FileLinker | undefined,
  ): Promise<ChatMessage[]> {
    return (await thread.withShownParts(all)).map((message) =>
      message.role === 'user' ? toPageMessage(message, link) : answers.toMessage(message),
    );
  }

  return Object.assign(handle, { messages });
}

function checkOptions(options: ChatHandlerOptions<ChatAuthorize> | undefined): void {
  const refuse = (name: keyof ChatHandlerOptions, expected: string): never => {
    const value = options?.[name];
    const got = typeof value === 'object' ? 'an object' : shownJson(value);
    const message = `Expected \`${name}\` of chatHandler to be ${expected}, got ${got}`;
    throw new CadreError('ConfigInvalid', message);
  };
  if (typeof options?.authorize !== 'function')
    return refuse('authorize', "a function that returns the caller's thread");
  for (const name of ['client', 'onError', 'messageMetadata', 'errorText'] as const) {
    if (options[name] !== undefined && typeof options[name] !== 'function') refuse(name, 'a function');
  }
  for (const name of ['maxMessageBytes', 'maxRequestBytes'] as const) {
    const limit = options[name];
    if (limit !== undefined && !(Number.isInteger(limit) && limit > 0)) refuse(name, 'a whole number from 1');
  }
  if (options.files !== undefined) checkFilesOption(options.files);
  refuseUnknownOptions('chatHandler', options, {
    authorize: true,
    client: true,
    files: true,
    maxMessageBytes: true,
    maxRequestBytes: true,
    onError: true,
    messageMetadata: true,
    errorText: true,
  });
}
