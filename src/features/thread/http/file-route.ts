/**
 * Links to attachments, and serves them at `ROUTE/CHAT_ID/files/TURN/INDEX`.
 *
 * A link grants nothing: `authorize` maps its chat to a thread, and only that thread's turns are searched.
 */
import { fieldError, inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import type { Thread } from '../client/thread';
import { Refusal } from './refusal';

export interface ChatFiles {
  /** The path or URL at which the browser reaches the handler, such as `/api/chat`. */
  readonly route: string;
  /**
   * Origins from which the handler fetches a file's link, such as `https://blobs.example.com`. Default: none.
   * Every admitted caller can read any URL of these origins through the handler, so do not list an internal service.
   *
   * - The handler follows up to 5 redirects within these origins, waits up to 30 s per file, and sends no credentials.
   *   A failed fetch gets status 400.
   * - It checks addresses as `fetchTool` does. It reaches a private address only if the listed origin is that IP address
   *   or `localhost`.
   * - Fetched files count towards `maxMessageBytes`, and each can have up to 20 MiB.
   */
  readonly origins?: readonly string[];
}

export interface FileAddress {
  readonly turn: string;
  /** Position among the files of the turn's message. */
  readonly index: number;
}

export type FileLinker = (address: FileAddress) => string;

/** Throws ConfigInvalid. */
export function checkFilesOption(files: ChatFiles): void {
  const invalid = (field: string, expected: string, got: unknown): Error =>
    fieldError('ConfigInvalid', `\`${field}\` of chatHandler`, expected, got);
  if (!isRecord(files)) throw invalid('files', "an object such as { route: '/api/chat' }", files);
  const { route, origins = [] } = files;
  if (typeof route !== 'string' || !/^(\/|https?:\/\/)[^?#]*$/.test(route))
    throw invalid('files.route', "the handler's path or URL without a query, such as '/api/chat'", route);
  if (!Array.isArray(origins) || !origins.every(isOrigin))
    throw invalid(
      'files.origins',
      "a list of origins without paths or wildcards, such as ['https://blobs.example.com']",
      origins,
    );
  refuseUnknownOptions('`files` of chatHandler', files, { route: true, origins: true });
}

function isOrigin(value: string): boolean {
  return /^https?:[^*]+$/.test(value) && URL.canParse(value) && new URL(value).origin === value;
}

/** Throws InputInvalid. */
export function linkFiles(files: ChatFiles, chatId: string | undefined): FileLinker {
  if (typeof chatId !== 'string' || chatId === '')
    throw inputInvalid(
      'the option `chatId` of `chat.messages`',
      'the `id` of `useChat`, because the handler has `files`',
      chatId,
    );
  return linkBelow(formatFilesUrl(files, chatId));
}

/** Returns the start of the links to a chat's files. */
export function formatFilesUrl(files: ChatFiles, chatId: string): string {
  return `${prefixOf(files)}${encodeURIComponent(chatId)}/files`;
}

export function linkBelow(filesUrl: string): FileLinker {
  return ({ turn, index }) => `${filesUrl}/${turn}/${index}`;
}

/** Returns undefined unless `url` is a link to the route. */
export function parseFileLink(files: ChatFiles, url: string): FileAddress | undefined {
  return url.startsWith(prefixOf(files)) ? parseFilePath(url) : undefined;
}

/** Ignores the start of the path, which a proxy may have changed. `chat` is URL-encoded. */
export function parseFilePath(path: string): (FileAddress & { readonly chat: string }) | undefined {
  const [, chat, turn, index] = /\/([^/]+)\/files\/(turn-[0-9a-f]{32})\/(\d{1,4})$/.exec(path) ?? [];
  return chat && turn ? { chat, turn, index: Number(index) } : undefined;
}

function prefixOf({ route }: ChatFiles): string {
  return route.endsWith('/') ? route : `${route}/`;
}

/** Throws Refusal. */
export async function serveFile({ attachments }: Thread, { turn, index }: FileAddress): Promise<Response> {
  const file = (await attachments.ofTurn(turn))[index];
  const content = file && (await attachments.read(file));
  if (!file || !content) throw new Refusal(404, 'This chat has no such file.');
  const name = Buffer.from(file.name).toString('hex').replace(/../g, '%$&');
  return new Response(content, {
    headers: {
      'content-type': servedType(file.mediaType),
      'content-disposition': `inline; filename*=UTF-8''${name}`,
      'content-security-policy': "sandbox; default-src 'none'",
      'x-content-type-options': 'nosniff',
      'cache-control': 'private, no-store',
    },
  });
}

/** The sender chooses the type. The sandbox does not apply if a page loads the file as a script or a style sheet. */
function servedType(type: string): string {
  if (!/^[\w.+-]{1,127}\/[\w.+-]{1,127}$/.test(type)) return 'application/octet-stream';
  return /(java|ecma|j|live)script|^text\/css$/i.test(type) ? 'text/plain' : type;
}
