/** Parses the requests of the AI SDK's default chat transport, and of `cadre/chat`. */
import type { UIMessage } from 'ai';
import { isRecord, parseJson, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { StoredFile } from '../../../core/values/stored-file';
import type { SentText } from '../../../core/thread/records';
import { RESULT_TOO_DEEP, isResultTooDeep } from '../../../core/values/tool-result-depth';
import { type WaitReason, isWaitReason } from '../../../core/thread/wait-reason';
import { type ChatFiles, type FileAddress, parseFilePath } from './file-route';
import { type PageContent, readPageContent } from './page-content';
import { type BodyLimits, readBody } from './read-body';
import { type Continuation, type Reconnect, readApprovalResponse, readContinuation } from './continue-answer';
import { makeSizeError } from '../transport/outline';
import { PROTOCOL, type PageState } from '../transport/protocol';
import { readPageState } from './page-state';
import { Refusal } from './refusal';

export type ChatRequest = {
  readonly chatId: string;
  readonly body?: Fields;
  readonly page?: PageState | undefined;
  /** True if the page has messages before the one that it sends. */
  readonly hasEarlier?: boolean;
  /** Present if the page only asks whether this request was accepted. */
  readonly check?: 'first' | 'last';
} & (
  | { readonly type: 'resume' | 'stop' | 'regenerateNotice' }
  | { readonly type: 'jobApproval'; readonly approval: NonNullable<Continuation['approval']> }
  | ({ readonly type: 'file' } & FileAddress)
  | (Omit<UserMessage, 'files'> &
      PageContent & { readonly action: 'send' | 'edit' | 'regenerate'; readonly uiMessage: UIMessage })
  | { readonly type: 'sentMessage'; readonly id: string }
  | Continuation
  | Reconnect
);

export interface UserMessage {
  readonly type: 'message';
  readonly id: string;
  readonly text: string;
  readonly files: readonly (File | StoredFile)[];
  readonly ui?: SentText['ui'];
  /** Present for an edit and for a regeneration. Both reuse the id of the message. */
  readonly replaces?: string;
  /** The same for a repetition of the request. Absent if a repetition looks like a new request. */
  readonly request?: string | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

const ID_MAXIMUM_LENGTH = 1000;

/** Throws Refusal. */
export async function readChatRequest(
  request: Request,
  limits: BodyLimits,
  files?: ChatFiles,
): Promise<ChatRequest> {
  const file = files && request.method === 'GET' && parseFilePath(new URL(request.url).pathname);
  if (file) return { type: 'file', chatId: decodeChatId(file.chat), turn: file.turn, index: file.index };
  if (request.method === 'GET' || request.method === 'DELETE') {
    const header = request.headers.get(PROTOCOL);
    const query = new URLSearchParams(
      header === null ? new URL(request.url).search : `${PROTOCOL}=${header}`,
    );
    const page = readPageState(parseJson(query.get(PROTOCOL) ?? '', null));
    return { type: request.method === 'GET' ? 'resume' : 'stop', chatId: chatIdOf(request.url), page };
  }
  if (request.method !== 'POST') throw new Refusal(405, 'Expected the method GET, POST or DELETE.');
  // Forms cannot send this type, and scripts of other sites need a CORS preflight for it.
  if (!/^application\/json\s*(;|$)/i.test(request.headers.get('content-type') ?? '')) {
    throw new Refusal(415, 'Expected the content type application/json.');
  }
  const { parsed, hasDropped } = await readBody(request, limits);
  const { messages, ...body } = isRecord(parsed) ? parsed : ({} as Fields);
  const { [PROTOCOL]: state, ...ofApp } = body;
  const page = readPageState(state);
  const hasEarlier = hasDropped || (typeof body['earlier'] === 'number' && body['earlier'] > 0);
  return {
    ...parsePost(body, Array.isArray(messages) ? messages.at(-1) : undefined, files),
    body: page ? ofApp : body,
    page,
    hasEarlier,
  };
}

function parsePost(body: Fields, last: unknown, files: ChatFiles | undefined): ChatRequest {
  if (body['trigger'] === 'check') return parseCheck(body);
  if (body['trigger'] === 'job-approval')
    return {
      type: 'jobApproval',
      chatId: checkId(body['id'], '`id`'),
      approval: readApprovalResponse(body['approval']),
    };
  if (!isRecord(last) || !Array.isArray(last['parts'])) {
    throw new Refusal(400, 'Expected `messages` to end with a message that has `parts`.');
  }
  const chatId = checkId(body['id'], '`id`');
  const id = checkId(last['id'], "the message's `id`");
  const parts = last['parts'].filter(isRecord).map(failIfTooLarge).map(failIfTooDeep);
  if (body['trigger'] === 'reconnect') {
    return { chatId, type: 'reconnect', turn: id, parts, shownWait: readShownWait(last) };
  }
  // Only the answer to a notice follows another answer.
  if (last['role'] === 'assistant' && body['trigger'] === 'regenerate-message')
    return { chatId, type: 'regenerateNotice' };
  if (last['role'] === 'assistant') return { chatId, ...readContinuation(id, parts) };
  if (last['role'] !== 'user') throw new Refusal(400, "Expected the message's `role` to be user.");
  const { trigger, messageId } = body;
  const named = messageId === undefined || messageId === null ? undefined : checkId(messageId, '`messageId`');
  const regenerates = trigger === 'regenerate-message';
  if (!regenerates && named !== undefined && named !== id)
    throw new Refusal(400, 'Expected `messageId` to be the id of the last message.');
  const isNew = !regenerates && named === undefined;
  const content = readPageContent(parts, last['metadata'], { isNew, files });
  // A copy, so that `authorize` cannot change the stored message by accident.
  const uiMessage = structuredClone({
    id,
    role: 'user',
    parts,
    ...omitUndefined({ metadata: last['metadata'] }),
  });
  const message = {
    type: 'message',
    chatId,
    id,
    ...content,
    uiMessage: uiMessage as unknown as UIMessage,
  } as const;
  if (isNew) return { ...message, action: 'send' };
  // A regeneration may name the answer that it replaces.
  const name = regenerates ? (named === id ? undefined : named) : 'edit';
  return { ...message, action: regenerates ? 'regenerate' : 'edit', replaces: id, request: name };
}

function parseCheck({ id, sent, isLast }: Fields): ChatRequest {
  const common = { chatId: checkId(id, '`id`'), check: isLast === true ? 'last' : 'first' } as const;
  const { message, approval, answer, parts } = isRecord(sent) ? sent : ({} as Fields);
  if (approval !== undefined)
    return { ...common, type: 'jobApproval', approval: readApprovalResponse(approval) };
  if (!Array.isArray(parts))
    return { ...common, type: 'sentMessage', id: checkId(message, '`sent.message`') };
  return {
    ...common,
    ...readContinuation(checkId(answer, '`sent.answer`'), parts.filter(isRecord).map(failIfTooDeep)),
  };
}

/** Turns the result of a browser tool into an error if {@link readBody} has dropped it. */
function failIfTooLarge(part: Fields): Fields {
  const { omittedBytes, providerExecuted } = part;
  return typeof omittedBytes === 'number' && providerExecuted !== true
    ? { ...part, ...makeSizeError(omittedBytes) }
    : part;
}

/** Turns the result of a browser tool into an error if it is nested too deeply, so that the turn continues. */
function failIfTooDeep(part: Fields): Fields {
  if (part['state'] !== 'output-available' || !isResultTooDeep(part['output'])) return part;
  return { ...part, state: 'output-error', output: undefined, errorText: RESULT_TOO_DEEP };
}

function chatIdOf(url: string): string {
  const [, id] = /\/([^/]+)\/stream$/.exec(new URL(url).pathname) ?? [];
  if (id === undefined) throw new Refusal(404, 'Expected a path that ends with /CHAT_ID/stream.');
  return decodeChatId(id);
}

function decodeChatId(id: string): string {
  try {
    return checkId(decodeURIComponent(id), 'the chat id');
  } catch {
    throw new Refusal(400, `Expected a URL-encoded chat id of up to ${ID_MAXIMUM_LENGTH} characters.`);
  }
}

function checkId(value: unknown, field: string): string {
  if (typeof value === 'string' && value !== '' && value.length <= ID_MAXIMUM_LENGTH) return value;
  throw new Refusal(400, `Expected ${field} to be a string of 1 to ${ID_MAXIMUM_LENGTH} characters.`);
}

function readShownWait(message: unknown): WaitReason | null {
  const reason = valueAt(message, ['metadata', 'waitsFor']);
  return isWaitReason(reason) ? reason : null;
}
