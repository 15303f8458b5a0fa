import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

/**
 * Response of the service: immediate unless it has a latency in ms. `hang`: no response until the caller
 * disconnects.
 */
export type Behaviour =
  | { readonly kind: 'ok'; readonly latency?: number }
  | { readonly kind: 'fail'; readonly status: number; readonly latency?: number }
  | { readonly kind: 'hang' }
  /** Status 429 with Retry-After, in seconds. */
  | { readonly kind: 'pace'; readonly retryAfter: number };

/** Call that reached the service. Times are in ms since 1970. */
export interface AgentCall {
  readonly task: string;
  readonly key: string;
  /** Process id of the worker that made the call. */
  readonly worker: number;
  readonly attempt: number;
  readonly at: number;
  /** Time at which `act` started, if the agent sends it. */
  readonly startedAt?: number;
  /** Behaviour of the service when the call arrived. */
  readonly met: Behaviour['kind'];
  /** Behaviour with which the service answered. Absent without an answer. */
  answered?: Behaviour['kind'];
  /** Time when the call was answered or the caller disconnected. Absent while the call is under way. */
  endedAt?: number;
}

/** HTTP service on loopback that records calls. The test sets its behaviour. */
export class HttpAgent {
  /** Calls in the order of their arrival. */
  readonly calls: AgentCall[] = [];
  private behaviour: Behaviour = { kind: 'ok' };
  private readonly held = new Set<() => void>();

  private constructor(private readonly server: Server) {
    server.on('request', (request, response) => this.receive(request, response));
  }

  static async start(): Promise<HttpAgent> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new HttpAgent(server);
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/`;
  }

  /**
   * Changes the behaviour for new calls. Returns the time of the change, in ms since 1970. Calls under way
   * are not affected.
   */
  becomes(behaviour: Behaviour): number {
    this.behaviour = behaviour;
    return Date.now();
  }

  /** Answers hanging calls with the current behaviour. */
  release(): void {
    const held = [...this.held];
    this.held.clear();
    for (const answer of held) answer();
  }

  /** Number of calls under way. */
  get inFlight(): number {
    return this.calls.filter(({ endedAt }) => endedAt === undefined).length;
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private receive({ headers }: IncomingMessage, response: ServerResponse): void {
    const call: AgentCall = {
      task: String(headers['x-task']),
      key: String(headers['idempotency-key']),
      worker: Number(headers['x-worker']),
      attempt: Number(headers['x-attempt']),
      ...('x-started' in headers && { startedAt: Number(headers['x-started']) }),
      at: Date.now(),
      met: this.behaviour.kind,
    };
    this.calls.push(call);
    response.once('close', () => (call.endedAt = Date.now()));
    this.answer(call, response);
  }

  private answer(call: AgentCall, response: ServerResponse): void {
    const { behaviour } = this;
    if (behaviour.kind === 'hang') {
      const later = (): void => this.answer(call, response);
      this.held.add(later);
      response.once('close', () => this.held.delete(later));
      return;
    }
    const say = (): void => {
      call.answered = behaviour.kind;
      if (behaviour.kind === 'ok') response.end(`done ${call.task}`);
      else if (behaviour.kind === 'fail') response.writeHead(behaviour.status).end('down');
      else response.writeHead(429, { 'retry-after': String(behaviour.retryAfter) }).end('slow down');
    };
    const latency = behaviour.kind === 'pace' ? 0 : (behaviour.latency ?? 0);
    if (latency === 0) say();
    else setTimeout(say, latency);
  }
}

/** Returns the maximum number of `calls` that were under way at the same time. */
export function mostAtOnce(calls: readonly AgentCall[]): number {
  const changes = calls
    .flatMap(({ at, endedAt = Number.POSITIVE_INFINITY }) => [
      { at, by: 1 },
      { at: endedAt, by: -1 },
    ])
    // If a call ends and another starts in the same millisecond, they do not overlap.
    .sort((a, b) => a.at - b.at || a.by - b.by);
  let now = 0;
  let most = 0;
  for (const { by } of changes) {
    now += by;
    most = Math.max(most, now);
  }
  return most;
}
