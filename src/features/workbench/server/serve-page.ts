/** The server of the page. It listens on this machine only, and answers requests that have its token. */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { codeOf } from '../../../core/errors/error-code';
import { CadreError, inputInvalid, isCadreError } from '../../../core/errors/failures';
import { FILE_MAXIMUM_BYTES } from '../../../core/values/stored-file';
import { isRecord } from '../../../core/values/json';
import type { FeedItem, PageApi, PageFailure } from '../api';
import { CHAT_ROUTE } from '../chat-api';
import { serveFetch } from './serve-fetch';
import { SECURITY_HEADERS } from '../http/security-headers';
import { Guard } from './guard';
import { KeptAnswers } from './idempotency';
import { pageFailure } from './page-failure';
import { DIST } from '../../../util/package-folders';

export interface PageServerOptions {
  /** Port on 127.0.0.1. Default: {@link DEFAULT_PORT}, or any free port if it is in use. */
  readonly port?: number;
  /** Address under which a tunnel or proxy serves the page, such as `https://team.example.com`. */
  readonly url?: string;
  /** Default: a new token for each server. */
  readonly token?: string;
  /** Port of a proxy on this machine through which all requests come. */
  readonly proxyPort?: number;
}

export interface PageServer {
  readonly port: number;
  /** Link to the page, or to one task. It contains the token. */
  link(task?: string): string;
  /** Number of browsers that have the page open and visible. */
  readonly viewers: number;
  close(): Promise<void>;
}

export const DEFAULT_PORT = 7400;
const TOKEN_MINIMUM_LENGTH = 16;
export const HOST = '127.0.0.1';
const ASSETS = join(DIST, 'features', 'workbench', 'assets');
/** Larger requests are refused. The input of a task may have 1 MiB. */
const BODY_MAXIMUM_BYTES = 2 * 1024 * 1024;
/** Base64 makes a file a third larger. */
const UPLOAD_MAXIMUM_BYTES = Math.ceil((FILE_MAXIMUM_BYTES * 4) / 3) + BODY_MAXIMUM_BYTES;
/** An empty line at this interval, in ms, finds out whether the browser is still there. */
const ALIVE_INTERVAL = 10_000;

/** Files of the page by path. Every other path that is not an API call shows the page itself. */
const FILES: Readonly<Record<string, readonly [string, string]>> = {
  '/page.js': ['page.js', 'text/javascript; charset=utf-8'],
  '/chat-sdk.js': ['chat-sdk.js', 'text/javascript; charset=utf-8'],
  '/page.css': ['page.css', 'text/css; charset=utf-8'],
  '/icon.svg': ['icon.svg', 'image/svg+xml'],
  '/licenses.txt': ['licenses.txt', 'text/plain; charset=utf-8'],
};
const PAGE = ['index.html', 'text/html; charset=utf-8'] as const;

/** Starts the server. Throws ConfigInvalid if `port` is given and in use. */
export async function servePage(
  api: PageApi,
  { port, proxyPort, url, token = randomBytes(24).toString('base64url') }: PageServerOptions = {},
): Promise<PageServer> {
  if (token.length < TOKEN_MINIMUM_LENGTH) {
    throw new CadreError(
      'ConfigInvalid',
      `The token of the workbench needs ${TOKEN_MINIMUM_LENGTH} characters or more`,
    );
  }
  const origin = url === undefined ? undefined : readUrl(url);
  const server = createServer();
  await listen(server, port);
  const { port: bound } = server.address() as AddressInfo;
  const own = proxyPort ?? bound;
  const base = origin ?? `http://${HOST}:${own}`;
  const hosts = [...listLocalHosts(own), new URL(base).host];
  const requests = new Requests(api, new Guard(token, hosts));
  server.on('request', (request, response) => {
    // One request must never end the process, whatever goes wrong.
    requests.answer(request, response).catch(() => response.destroy());
  });
  return {
    port: bound,
    link: (task) => `${base}/${task === undefined ? '' : `tasks/${encodeURIComponent(task)}`}#token=${token}`,
    get viewers() {
      return requests.streams;
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** Returns the values of the `Host` header for a port of this machine. */
export function listLocalHosts(port: number): string[] {
  return [`${HOST}:${port}`, `localhost:${port}`];
}

/** Listens on `port`, or by default on {@link DEFAULT_PORT} or a free port. */
export async function listen(server: Server, port: number | undefined): Promise<void> {
  try {
    await listenOn(server, port ?? DEFAULT_PORT);
  } catch (error) {
    if (codeOf(error) !== 'EADDRINUSE') throw error;
    if (port !== undefined) throw new CadreError('ConfigInvalid', `Port ${port} is in use`, { cause: error });
    await listenOn(server, 0);
  }
}

function listenOn(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, HOST, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

function readUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.pathname !== '/') {
    throw inputInvalid('the URL of the page', 'such as https://team.example.com, without a path', text);
  }
  return url.origin;
}

/** Serves the files of the page, and refuses its API calls with `failure`. */
export function answerWithoutApi(
  request: IncomingMessage,
  response: ServerResponse,
  guard: Guard,
  failure: PageFailure,
): Promise<void> {
  return answerRequest(request, response, guard, async () => send(response, 503, failure));
}

/** Checks a request, and sends a file or calls `answerApi` with the name of a function. The chat has no name. */
async function answerRequest(
  request: IncomingMessage,
  response: ServerResponse,
  guard: Guard,
  answerApi: (name: string | undefined) => Promise<void>,
): Promise<void> {
  // `new URL` throws for some paths that a browser or another program may send.
  const [path = '/'] = (request.url ?? '/').split('?');
  const name = /^\/api\/(\w+)$/.exec(path)?.[1];
  const isChat = `${path}/`.startsWith(`${CHAT_ROUTE}/`);
  for (const [header, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(header, value);
  const refused = guard.refusal(request, isChat || name !== undefined);
  if (refused !== undefined) send(response, refused.status, { type: 'Refused', message: refused.message });
  else if (isChat) await answerApi(undefined);
  else if (name !== undefined) await answerApi(name);
  else await sendFile(path, request, response);
}

class Requests {
  /** Number of answers that are being streamed. */
  streams = 0;
  private readonly answers = new KeptAnswers();

  constructor(
    private readonly api: PageApi,
    private readonly guard: Guard,
  ) {}

  answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    return answerRequest(request, response, this.guard, (name) =>
      name === undefined
        ? serveFetch((sent) => this.api.handleChat(sent), request, response)
        : this.call(name, request, response),
    );
  }

  private async call(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    try {
      if (request.method !== 'POST') throw inputInvalid('the method', 'POST', request.method);
      const method: unknown = CALLS.has(name) ? Reflect.get(this.api, name) : undefined;
      if (typeof method !== 'function') throw inputInvalid('the function', 'one of the workbench', name);
      const body = await readBody(request, name === 'upload' ? UPLOAD_MAXIMUM_BYTES : BODY_MAXIMUM_BYTES);
      const run = (): unknown => Reflect.apply(method, this.api, [body, gone.signal]);
      const answer = this.answers.answerOnce(name, body, run);
      if (isStream(answer)) await this.stream(answer, response);
      else send(response, 200, (await answer) ?? null);
    } catch (error) {
      if (!gone.signal.aborted) send(response, isCadreError(error) ? 400 : 500, pageFailure(error));
    }
  }

  /** Sends each item as one line of JSON. */
  private async stream(items: AsyncIterable<unknown>, response: ServerResponse): Promise<void> {
    response.writeHead(200, { 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' });
    response.flushHeaders();
    const alive = setInterval(() => response.write('\n'), ALIVE_INTERVAL);
    this.streams += 1;
    try {
      for await (const item of items) {
        if (response.destroyed) return;
        if (!response.write(`${JSON.stringify(item)}\n`)) await drained(response);
      }
    } catch (error) {
      // The status was sent with the first item, so the error is the last one.
      const failed: FeedItem = { kind: 'failed', failure: pageFailure(error) };
      response.write(`${JSON.stringify(failed)}\n`);
    } finally {
      this.streams -= 1;
      clearInterval(alive);
      response.end();
    }
  }
}

/** The functions that the page may call. */
const CALLS: ReadonlySet<string> = new Set<keyof PageApi>([
  'agents',
  'answer',
  'breakers',
  'budgets',
  'bulkReport',
  'bulkReports',
  'calls',
  'cancel',
  'cards',
  'chatAgents',
  'chatEffects',
  'chatFailure',
  'chatHistory',
  'chatQuestions',
  'parkedUndos',
  'chats',
  'cost',
  'days',
  'evaluation',
  'feed',
  'folderChanges',
  'fork',
  'forkPreview',
  'halfDoneRows',
  'inbox',
  'input',
  'knowledge',
  'leader',
  'members',
  'messages',
  'operate',
  'pauseSchedule',
  'previewTry',
  'recentCalls',
  'rehearsal',
  'rehearsals',
  'results',
  'resume',
  'retry',
  'rowTasks',
  'rows',
  'say',
  'schedules',
  'selectionUndo',
  'selectionUndos',
  'send',
  'start',
  'status',
  'stored',
  'task',
  'tasks',
  'team',
  'undoEffects',
  'teamsWithWorkers',
  'tenantKnowledge',
  'thread',
  'threads',
  'timeline',
  'tryCall',
  'undo',
  'undoPreview',
  'upload',
  'userKnowledge',
  'waiting',
]);

function isStream(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

function drained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done);
      response.off('close', done);
      resolve();
    };
    response.once('drain', done);
    response.once('close', done);
  });
}

async function readBody(request: IncomingMessage, maximum: number): Promise<Record<string, unknown>> {
  const parts: Buffer[] = [];
  let bytes = 0;
  // A browser reads the answer only after it has sent everything, so the rest of a request that is too large is skipped.
  const body: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
  for await (const part of body) {
    bytes += part.length;
    if (bytes > maximum) break;
    parts.push(part);
  }
  if (bytes > maximum) {
    request.resume();
    throw new CadreError('InputTooLarge', `The request has more than ${maximum} bytes`);
  }
  const text = Buffer.concat(parts).toString('utf8') || '{}';
  try {
    const value: unknown = JSON.parse(text);
    if (isRecord(value)) return value;
  } catch {
    // The error below says what was expected.
  }
  throw inputInvalid('the request', 'a JSON object', text);
}

function send(response: ServerResponse, status: number, body: unknown): void {
  const failure = status === 200 ? body : { error: body as PageFailure };
  response.writeHead(status, { 'content-type': 'application/json', 'cache-control': 'no-store' });
  response.end(JSON.stringify(failure));
}

async function sendFile(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const [file, type] = (Object.hasOwn(FILES, path) ? FILES[path] : undefined) ?? PAGE;
  const content = await readFile(join(ASSETS, file));
  // The files change with each version, and reading them again from this machine is fast.
  response.writeHead(200, { 'content-type': type, 'cache-control': 'no-cache' });
  response.end(request.method === 'HEAD' ? undefined : content);
}
