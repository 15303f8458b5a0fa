/** Calls the functions of the page's server. */
import type { FeedItem, FeedRequest, PageApi, PageFailure, ResultsItem, ResultsRequest } from '../../api';
import { showHiddenCharacters } from './show-hidden-characters';

// The server's texts arrive unchanged, so every page that reads them needs this.
showHiddenCharacters();

/** The functions that start or decide something. */
type Changes = Pick<
  PageApi,
  | 'answer'
  | 'cancel'
  | 'fork'
  | 'operate'
  | 'pauseSchedule'
  | 'resume'
  | 'retry'
  | 'say'
  | 'send'
  | 'start'
  | 'tryCall'
  | 'undo'
>;

/** The other functions that return one answer. */
type Calls = Omit<PageApi, keyof Changes | 'feed' | 'handleChat' | 'results'> & {
  /** Only a mounted inbox has this function. */
  person(): Promise<{ readonly name: string }>;
};

/** An error that the server reported, or that it cannot be reached. */
export class PageError extends Error {
  readonly type: string;
  readonly fix: string | undefined;
  readonly fields: NonNullable<PageFailure['fields']>;

  constructor({ type, message, fix, fields = [] }: PageFailure) {
    super(message);
    this.name = type;
    this.type = type;
    this.fix = fix;
    this.fields = fields;
  }
}

/** Returns true if the server was unreachable or has refused the token. The same request may succeed later. */
export function isDisconnected(error: unknown): boolean {
  return error instanceof PageError && (error.type === 'PageServerGone' || error.type === 'Refused');
}

const TOKEN_KEY = 'cadre.token';

/** Uses the token of the page's link, and of each link that is pasted into the tab later. */
export function watchToken(): void {
  keepToken();
  // The browser does not load a link that differs only in its hash.
  addEventListener('hashchange', () => {
    if (keepToken()) location.reload();
  });
}

/** Takes the token out of the address, so that it is not copied with a link or shown on a shared screen. */
function keepToken(): boolean {
  const { hash, pathname, search } = location;
  const token = new URLSearchParams(hash.slice(1)).get('token');
  if (token === null) return false;
  localStorage.setItem(TOKEN_KEY, token);
  history.replaceState(null, '', pathname + search);
  return true;
}

export function tokenHeader(): Record<string, string> {
  return { authorization: `Bearer ${localStorage.getItem(TOKEN_KEY) ?? ''}` };
}

/** The place of the page's functions. */
interface Server {
  readonly locate: (name: string) => string;
  readonly makeHeaders: () => Record<string, string>;
  /** The failure of a request that gets no answer of Cadre. */
  readonly gone: Omit<PageFailure, 'type'>;
}

let server: Server = {
  locate: (name) => `/api/${name}`,
  makeHeaders: tokenHeader,
  gone: {
    message: 'The server of the workbench does not answer.',
    fix: 'Start `cadre dev` or `npx --no-install cadre ui` again, and open the link that it prints.',
  },
};

/** Sends all later calls to the page's own address, where the app's login applies. */
export function callOwnRoute(): void {
  server = {
    locate: (name) => `?call=${name}`,
    makeHeaders: () => ({}),
    gone: { message: 'The server does not answer, or you are signed out.', fix: 'Reload the page.' },
  };
}

export async function call<Name extends keyof Calls>(
  name: Name,
  ...[request, signal]: Parameters<Calls[Name]>
): Promise<Awaited<ReturnType<Calls[Name]>>> {
  const response = await post(name, request, signal);
  return (await response.json()) as Awaited<ReturnType<Calls[Name]>>;
}

/** Calls a function that starts or decides something. Equal requests with the same key have one effect. */
export async function change<Name extends keyof Changes>(
  name: Name,
  idempotencyKey: string,
  request: Parameters<Changes[Name]>[0],
  signal?: AbortSignal,
): Promise<Awaited<ReturnType<Changes[Name]>>> {
  const response = await post(name, { ...request, idempotencyKey }, signal);
  return (await response.json()) as Awaited<ReturnType<Changes[Name]>>;
}

/** Yields what happens in a task. Throws a {@link PageError} if the connection is lost. */
export async function* feed(request: FeedRequest, signal: AbortSignal): AsyncGenerator<FeedItem> {
  for await (const line of linesOf(await post('feed', request, signal))) yield JSON.parse(line) as FeedItem;
}

/** Returns the results of a batch with their exact text. Throws a {@link PageError} if a part is missing. */
export async function resultsFile(request: ResultsRequest): Promise<Blob> {
  const pieces: Blob[] = [];
  for await (const line of linesOf(await post('results', request))) {
    const item = JSON.parse(line) as ResultsItem;
    if (item.kind === 'failed') throw new PageError(item.failure);
    if (item.kind === 'ended') return new Blob(pieces);
    pieces.push(new Blob([item.text]));
  }
  throw new PageError({ type: 'PageServerGone', message: 'The download was interrupted. Try it again.' });
}

async function* linesOf({ body }: Response): AsyncGenerator<string> {
  if (body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read().catch(() => {
      throw new PageError({
        type: 'PageServerGone',
        message: 'The connection to the server was interrupted.',
      });
    });
    if (done) return;
    const lines = `${rest}${value}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) if (line !== '') yield line;
  }
}

async function post(name: string, request: unknown = {}, signal?: AbortSignal): Promise<Response> {
  let failure: PageFailure | undefined;
  try {
    const response = await fetch(server.locate(name), {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...server.makeHeaders() },
      body: JSON.stringify(request),
      // The page of a login must not count as a success.
      redirect: 'error',
      ...(signal === undefined ? {} : { signal }),
    });
    if (response.ok) return response;
    failure = ((await response.json()) as { error?: PageFailure }).error;
  } catch {
    signal?.throwIfAborted();
  }
  // A proxy or the app's own middleware may have answered.
  throw new PageError(failure?.type === undefined ? { type: 'PageServerGone', ...server.gone } : failure);
}
