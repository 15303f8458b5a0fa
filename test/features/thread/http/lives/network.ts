/** Connects one page to the handler. It loses requests on demand, and records the handler's verdict on each message. */
import type { ChatMessage } from '../../../../../src/entries/http';
import type { PageState } from '../../../../../src/features/thread/transport/protocol';
import { readName } from './messages';

/** `stream`: the connection breaks after the first few pieces of the response. */
export type Loss = 'request' | 'response' | 'stream';

export interface Verdict {
  readonly name: string;
  /** The same for all repetitions of a request. */
  readonly click: string;
  readonly status: number;
  /** Absent if the message was refused, or the page was closed before the response. */
  turn?: string;
}

const PIECES_BEFORE_BREAK = 4;

export class Network {
  /** The fate of the next request. */
  loss: Loss | undefined;
  requests = 0;
  /** The requests whose responses have not ended. */
  readonly open = new Set<AbortController>();
  /** The requests whose responses have not begun. */
  unanswered = 0;
  /** The requests with a message whose responses have had no piece. */
  private readonly silent = new Set<AbortController>();
  private isClosed = false;

  constructor(
    private readonly handler: (request: Request) => Promise<Response>,
    private readonly verdicts: Verdict[],
    private readonly log: (line: string) => void,
  ) {}

  /** True if a message may still refuse a question. The handler does that before the first piece of its response. */
  get isAccepting(): boolean {
    return [...this.silent].some((connection) => this.open.has(connection));
  }

  close(): void {
    this.isClosed = true;
    for (const connection of this.open) connection.abort();
  }

  readonly fetch = async (url: string, init: RequestInit): Promise<Response> => {
    // A closed page runs no more code.
    if (this.isClosed) return new Promise(() => undefined);
    const { loss } = this;
    this.loss = undefined;
    const number = (this.requests += 1);
    const log = (line: string): void => this.log(`#${number} ${line}`);
    const body = init.body as string | undefined;
    log(
      `${init.method} ${body ?? decodeURIComponent(new Headers(init.headers).get('cadre') ?? '')}${loss ? ` loses its ${loss}` : ''}`,
    );
    if (loss === 'request') throw new TypeError('Failed to fetch');
    const connection = new AbortController();
    const { signal } = connection;
    this.open.add(connection);
    signal.addEventListener('abort', () => this.open.delete(connection));
    init.signal?.addEventListener('abort', () => connection.abort());
    this.unanswered += 1;
    const response = await this.handler(new Request(url, { ...init, signal }));
    this.unanswered -= 1;
    const verdict = this.recordVerdict(body, response.status);
    if (response.status !== 200) log(`${response.status} ${await response.clone().text()}`);
    if (response.status !== 200 || loss === 'response') connection.abort();
    init.signal?.throwIfAborted();
    if (loss === 'response') return new Response('Bad Gateway', { status: 502 });
    if (response.status !== 200) return response;
    if (verdict) this.silent.add(connection);
    let pieces = 0;
    const tap = new TransformStream<Uint8Array, Uint8Array>({
      transform: (piece, controller) => {
        this.silent.delete(connection);
        const text = Buffer.from(piece).toString();
        log(text.replaceAll(/\n+/g, ' '));
        const [, turn] = /"accepted","turn":"([^"]+)"/.exec(text) ?? [];
        if (verdict && turn) verdict.turn = turn;
        controller.enqueue(piece);
        if (loss === 'stream' && (pieces += 1) === PIECES_BEFORE_BREAK) connection.abort();
      },
      flush: () => void this.open.delete(connection),
    });
    return new Response(response.body?.pipeThrough(tap, { signal }), response);
  };

  private recordVerdict(body: string | undefined, status: number): Verdict | undefined {
    const {
      messages: [message] = [],
      cadre,
      sent,
    } = JSON.parse(body ?? '{}') as {
      messages?: ChatMessage[];
      cadre?: PageState;
      sent?: { message?: string };
    };
    // The check after a lost response must find the turn of the first request.
    const first =
      sent?.message && this.verdicts.find(({ click }) => click === (cadre?.request ?? sent.message));
    if (first && status === 200)
      return this.verdicts[this.verdicts.push({ name: first.name, click: first.click, status }) - 1];
    if (message?.role !== 'user') return undefined;
    const verdict = { name: readName(message), click: cadre?.request ?? message.id, status };
    this.verdicts.push(verdict);
    return verdict;
  }
}
