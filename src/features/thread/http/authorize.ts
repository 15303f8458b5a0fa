/** Tells the app's `authorize` what a request asks for, and turns its refusal into a response. */
import { type KnownOptions, refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { UIMessage } from 'ai';
import { assertNever } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { REFUSAL_HEADER } from '../transport/protocol';
import type { ChatAccess } from './chat-access';
import type { ChatRequest } from './chat-request';

/** The second argument of `authorize`. */
export interface ChatIntent {
  /** The `id` of `useChat`, so the browser chooses it. */
  readonly chatId: string;
  /**
   * `send`, `edit` and `regenerate` start a turn. `answer` gives an approval or the output of a browser tool. `read` resumes or
   * follows the chat, downloads a file, or asks whether a lost request was accepted.
   */
  readonly action: 'send' | 'edit' | 'regenerate' | 'answer' | 'stop' | 'read';
  /** The user's message, for `send`, `edit` and `regenerate`. The browser chooses its content for all three. */
  readonly message?: UIMessage;
  /** The id of the user's message, for `edit` and `regenerate`. */
  readonly replaces?: string;
  /** The JSON of a POST without `messages`. It cannot be read from `request` again. */
  readonly body?: Readonly<Record<string, unknown>>;
}

/** The type of `authorize`, for a function that you declare outside the call of `chatHandler`. */
export type ChatAuthorize = (
  request: Request,
  chat: ChatIntent,
) => ChatAccess | Response | undefined | Promise<ChatAccess | Response | undefined>;

/** An `authorize` that needs no `action`, and returns no `Response`. Programs that call it rely on both. */
export type PlainAuthorize = (
  request: Request,
  chat: Omit<ChatIntent, 'action'> & Partial<Pick<ChatIntent, 'action'>>,
) => ChatAccess | undefined | Promise<ChatAccess | undefined>;

export const NO_ACCESS = 'You have no access to this chat.';

export const ACCESS_FIELDS: KnownOptions<ChatAccess> = {
  thread: true,
  agent: true,
  readOnly: true,
  approver: true,
  approvesDelegates: true,
  approvesAfterUntrusted: true,
  undo: true,
  answerId: true,
  budget: true,
  owner: true,
  context: true,
  tenant: true,
};

/** Returns the access of the caller, or the response that refuses the request. */
export async function authorizeRequest(
  authorize: ChatAuthorize,
  request: Request,
  asked: ChatRequest,
): Promise<ChatAccess | Response> {
  const action = readAction(asked);
  const sent = asked.type === 'message' ? asked : undefined;
  const details = omitUndefined({ message: sent?.uiMessage, replaces: sent?.replaces, body: asked.body });
  let access: Awaited<ReturnType<typeof authorize>>;
  try {
    access = await authorize(request, { chatId: asked.chatId, action, ...details });
  } catch (error) {
    if (!isResponse(error)) throw error;
    access = error;
  }
  if (!access) return markFinal(new Response(NO_ACCESS, { status: 403 }));
  if (isResponse(access)) return markFinal(access);
  refuseUnknownOptions('the result of `authorize`', access, ACCESS_FIELDS);
  if (access.readOnly && action !== 'read')
    return markFinal(new Response('You can only read this chat.', { status: 403 }));
  return access;
}

/** Uses the parsed request, which also decides what the handler does. */
export function readAction(asked: ChatRequest): ChatIntent['action'] {
  switch (asked.type) {
    case 'message':
      return asked.action;
    case 'continuation':
    case 'jobApproval':
      return asked.check ? 'read' : 'answer';
    case 'stop':
      return 'stop';
    case 'sentMessage':
    case 'resume':
    case 'reconnect':
    case 'regenerateNotice':
    case 'file':
      return 'read';
    default:
      return assertNever(asked);
  }
}

/** Some frameworks replace the global class. */
export function isResponse(value: unknown): value is Response {
  return value instanceof Response || Object.prototype.toString.call(value) === '[object Response]';
}

/** Returns a copy, because the headers of a redirect are immutable, and an app may return one object many times. */
function markFinal(refusal: Response): Response {
  const { status, statusText } = refusal;
  const headers = new Headers(refusal.headers);
  headers.set(REFUSAL_HEADER, 'final');
  headers.append('access-control-expose-headers', REFUSAL_HEADER);
  if (!headers.has('cache-control')) headers.set('cache-control', 'no-store');
  return new Response(refusal.clone().body, { status, statusText, headers });
}
