/** The requests of a page to the chat handler. */
import { PROTOCOL, type PageState, REFUSAL_HEADER } from './protocol';

type Resolvable<Value> = Value | (() => Value | PromiseLike<Value>);
type HeaderFields = Record<string, string> | Headers;

/** Options of `chatTransport`. They mean the same as in the AI SDK's `DefaultChatTransport`. */
export interface ChatTransportOptions {
  /** The path or URL of the handler. Default `/api/chat`. */
  readonly api?: string;
  /** Headers of each request. A function runs for each request, also for a reconnect. */
  readonly headers?: Resolvable<HeaderFields>;
  /** Further fields of each POST, for `authorize`. */
  readonly body?: Resolvable<object>;
  /** Default `same-origin`. */
  readonly credentials?: Resolvable<'omit' | 'same-origin' | 'include'>;
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

/** The options of one call of `useChat`. */
export interface RequestOptions {
  readonly chatId: string;
  readonly abortSignal?: AbortSignal | undefined;
  readonly headers?: HeaderFields | undefined;
  readonly body?: object | undefined;
}

/** A response without news still counts as working if it has lasted this many ms. A turn may wait for hours. */
const HEALTHY_AFTER = 1000;
/** With the waits below, about five minutes. */
const TRIES_MAXIMUM = 64;
const WAIT_RANGE = [100, 5000] as const;

export class Connection {
  readonly signal: AbortSignal;
  private readonly closed = new AbortController();
  /** Number of requests since the last one that has worked. */
  private failures = 0;

  constructor(
    private readonly options: ChatTransportOptions,
    private readonly call: RequestOptions,
    private readonly readState: () => PageState,
  ) {
    this.signal = this.closed.signal;
  }

  close(): void {
    this.closed.abort();
  }

  /** Sends the body of `useChat`. Throws the handler's refusal. */
  async post(fields: object): Promise<Response> {
    const { chatId: id, body } = this.call;
    const all = {
      ...(await resolve(this.options.body)),
      ...body,
      id,
      ...fields,
      [PROTOCOL]: this.readState(),
    };
    return this.send(this.api, { method: 'POST', body: JSON.stringify(all) });
  }

  /** Sends a request to `API/CHAT_ID/stream`. Throws the handler's refusal. */
  request(method: 'GET' | 'DELETE'): Promise<Response> {
    const url = this.api.replace(/\/?(?=\?|$)/, () => `/${encodeURIComponent(this.call.chatId)}/stream`);
    const state = encodeURIComponent(JSON.stringify(this.readState()));
    // Apps may route by the end of the URL, so a header is safer. But another origin would have to allow that header.
    const { location } = globalThis as {
      readonly location?: { readonly href: string; readonly origin: string };
    };
    if (!location || !/^(\w+:)?\/\//.test(url) || new URL(url, location.href).origin === location.origin)
      return this.send(url, { method, headers: { [PROTOCOL]: state } });
    return this.send(`${url}${url.includes('?') ? '&' : '?'}${PROTOCOL}=${state}`, { method });
  }

  /** Sends the first request, and repeats it if it may be lost. The page shows an app's limit or the handler's own failure at once. */
  async begin(send: () => Promise<Response>, tries?: number): Promise<Response> {
    try {
      return await send();
    } catch (error) {
      if (!isOutage(error) || [429, 500].includes(readStatusCode(error))) throw error;
      return this.retry(send, tries);
    }
  }

  noteProgress(): void {
    this.failures = 0;
  }

  /** Notes that a response has ended early. `began`: the time of its start. */
  noteEnd(began: number): void {
    if (Date.now() - began > HEALTHY_AFTER) this.noteProgress();
  }

  /** Repeats a request through an outage of the network or the server. Waits first, and longer each time. */
  async retry(send: () => Promise<Response>, tries = TRIES_MAXIMUM): Promise<Response> {
    let cause: unknown;
    while (this.failures < tries) {
      const wait = Math.min(WAIT_RANGE[0] * 2 ** this.failures++, WAIT_RANGE[1]);
      await new Promise((done) => setTimeout(done, wait));
      this.signal.throwIfAborted();
      this.call.abortSignal?.throwIfAborted();
      try {
        return await send();
      } catch (error) {
        if (!isOutage(error)) throw error;
        cause = error;
      }
    }
    throw new Error('The connection to the chat is lost. Reload the page to continue.', { cause });
  }

  private get api(): string {
    return this.options.api ?? '/api/chat';
  }

  private async send(url: string, init: RequestInit): Promise<Response> {
    const { fetch = globalThis.fetch } = this.options;
    const headers = new Headers(await resolve(this.options.headers));
    for (const more of [this.call.headers, init.headers])
      new Headers(more).forEach((value, name) => headers.set(name, value));
    if (init.body !== undefined) headers.set('content-type', 'application/json');
    const credentials = (await resolve(this.options.credentials)) ?? 'same-origin';
    this.signal.throwIfAborted();
    const response = await fetch(url, { ...init, headers, credentials, signal: this.signal });
    const { status: statusCode } = response;
    const isFinal = response.headers.has(REFUSAL_HEADER);
    // A redirect to a sign-in page ends with status 200.
    if (response.redirected && statusCode === 200) expectStream(response);
    if (response.ok && !isFinal) return response;
    // A refusal stays final if its body is lost.
    const responseBody = await response
      .text()
      .catch((error: unknown) => (isFinal ? '' : Promise.reject(error)));
    const responseHeaders: Record<string, string> = {};
    response.headers.forEach((value, name) => (responseHeaders[name] = value));
    const error = new Error(responseBody || `The chat returned status ${statusCode}.`);
    throw Object.assign(error, { statusCode, responseHeaders, responseBody });
  }
}

export function expectStream({ headers }: Response): void {
  const type = headers.get('content-type');
  if (!type?.startsWith('text/event-stream'))
    throw new Error(
      `Expected the chat handler to answer with a stream, got ${type}. Check \`api\`, and that the user is signed in`,
    );
}

/** Returns NaN for an error without a response. */
export function readStatusCode(error: unknown): number {
  return Number((error as { readonly statusCode?: number } | undefined)?.statusCode);
}

/** Returns true if `authorize` has refused the request. */
export function isRefusal(error: unknown): boolean {
  return (
    REFUSAL_HEADER in ((error as { readonly responseHeaders?: object } | undefined)?.responseHeaders ?? {})
  );
}

/** Returns true for a network error, and for a status with which hosts report an overload or a restart. */
export function isOutage(error: unknown): boolean {
  if (isRefusal(error)) return false;
  const { name, statusCode = 0 } = (error ?? {}) as { name?: string; statusCode?: number };
  return name === 'TypeError' || statusCode >= 500 || statusCode === 429 || statusCode === 408;
}

async function resolve<Value>(given: Resolvable<Value> | undefined): Promise<Value | undefined> {
  return typeof given === 'function' ? (given as () => Value | PromiseLike<Value>)() : given;
}
