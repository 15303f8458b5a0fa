import { once } from 'node:events';
import { type IncomingMessage, type ServerResponse, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readBody } from 'node:stream/consumers';
import { type AnswerEvent, parseEvent, readText } from './answers';

/** The fields of a request that the tests read. */
export interface ModelRequest {
  readonly messages?: readonly { readonly role: string; readonly content: unknown }[];
  readonly tools?: readonly { readonly function: { readonly name: string; readonly parameters: object } }[];
  readonly tool_choice?: unknown;
  readonly max_tokens?: number;
  readonly response_format?: unknown;
  /** Asks Ollama for its prompt, without running the model. */
  readonly _debug_render_only?: boolean;
}

/** A call of the model, as the proxy has seen it. */
export interface ModelCall {
  readonly request: ModelRequest;
  readonly events: AnswerEvent[];
  /** Resolves when the answer has ended, or the caller has closed the connection. */
  readonly closed: Promise<unknown>;
  status?: number;
}

const CALL_PATH = /\/(chat\/completions|responses|messages)$/;
/** Headers that describe one connection or one encoding of the body. */
const UNFORWARDED = /^(host|connection|keep-alive|transfer-encoding|content-(length|encoding))$/;

/** A proxy on loopback in front of a model's server. It records the calls, and can pause an answer. */
export class ModelProxy {
  readonly calls: ModelCall[] = [];
  private pause: Promise<void> | undefined;
  private readonly server = createServer((request, response) => {
    this.forward(request, response).catch(() => response.destroy());
  });

  private constructor(
    private readonly upstream: URL,
    private readonly rewrite: (request: ModelRequest) => object,
  ) {}

  /** `rewrite` returns the request that the server gets. `port` is a free one by default. */
  static async start(
    upstream: string,
    rewrite = (request: ModelRequest): object => request,
    port = 0,
  ): Promise<ModelProxy> {
    const proxy = new ModelProxy(new URL(upstream), rewrite);
    await once(proxy.server.listen(port, '127.0.0.1'), 'listening');
    return proxy;
  }

  /** The address that replaces `upstream`. */
  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}${this.upstream.pathname}`;
  }

  /** Pauses the next streamed answer after its first text. Returns a function that resumes it. */
  pauseNextAnswer(): () => void {
    let resume = (): void => undefined;
    this.pause = new Promise((resolve) => (resume = resolve));
    return resume;
  }

  /** Forgets the calls, and a pause that no answer has reached. */
  reset(): void {
    this.calls.length = 0;
    this.pause = undefined;
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }

  private async forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url: path = '/' } = request;
    const abort = new AbortController();
    const closed = once(response, 'close').finally(() => abort.abort());
    const sent = await readBody(request);
    const call: ModelCall = { request: JSON.parse(sent || '{}') as ModelRequest, events: [], closed };
    const isCall = CALL_PATH.test(path) && call.request._debug_render_only !== true;
    if (isCall) this.calls.push(call);
    const answer = await fetch(`${this.upstream.origin}${path}`, {
      method,
      headers: selectHeaders(Object.entries(request.headers)),
      body: isCall ? JSON.stringify(this.rewrite(call.request)) : sent || null,
      signal: abort.signal,
    });
    call.status = answer.status;
    response.writeHead(answer.status, selectHeaders([...answer.headers]));
    for await (const piece of splitEvents(answer)) {
      const event = parseEvent(piece);
      call.events.push(event);
      response.write(piece);
      if (readText(event).trim() !== '') await this.takePause();
    }
    response.end();
  }

  private async takePause(): Promise<void> {
    const { pause } = this;
    this.pause = undefined;
    await pause;
  }
}

function selectHeaders(headers: readonly (readonly [string, unknown])[]): Record<string, string> {
  const forwarded = headers.filter(([name]) => !UNFORWARDED.test(name));
  return Object.fromEntries(forwarded.map(([name, value]) => [name, String(value)]));
}

/** Yields each server-sent event of a stream, or the whole body of another response. */
async function* splitEvents(answer: Response): AsyncGenerator<string> {
  if (answer.body === null || !answer.headers.get('content-type')?.includes('event-stream')) {
    yield await answer.text();
    return;
  }
  let rest = '';
  for await (const chunk of answer.body.pipeThrough(new TextDecoderStream())) {
    const events = `${rest}${chunk}`.split(/(?<=\n\r?\n)/);
    rest = /\n\r?\n$/.test(events.at(-1) ?? '') ? '' : (events.pop() ?? '');
    yield* events;
  }
  if (rest !== '') yield rest;
}
