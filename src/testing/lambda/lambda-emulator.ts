import { randomUUID } from 'node:crypto';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { addressOf, listen } from '../loopback';
import { type Functions, answerRequest, invokeNow } from './api';
import { type LambdaFunction, LATEST, arnOf, defineFunction } from './function';
import { FunctionPool, type InvocationRequest, type PoolOptions } from './function-pool';
import type { LambdaInvocation } from './invocation';

export interface LambdaEmulatorOptions {
  /** Functions by name, such as `orders`. `orders:7` defines its version 7, `orders:live` its alias `live`. */
  readonly functions: Readonly<Record<string, LambdaFunction>>;
  /** Port on 127.0.0.1. Default: a free port. */
  readonly port?: number;
  /**
   * Delays in ms before each retry of a failed invocation of type `Event`. Default: `[1000, 2000]`. AWS
   * retries after 1 and 2 minutes.
   */
  readonly retryPauses?: readonly number[];
  /** Time in ms after which an idle process is stopped. The next start is then cold. Default 300,000. */
  readonly idleTimeout?: number;
  /** Called for each line that a function writes. */
  readonly onLog?: (line: LambdaLogLine) => void;
  /** Called when an attempt to run a function starts. */
  readonly onStart?: (invocation: LambdaInvocation) => void;
  /** Called when an attempt to run a function has ended. */
  readonly onEnd?: (invocation: LambdaInvocation) => void;
  /**
   * True if functions inherit the environment variables of this process. `GetFunction` does not return them.
   * Default false.
   */
  readonly inheritEnvironment?: boolean;
}

/** A line that a function wrote to its standard output or standard error. */
export interface LambdaLogLine {
  readonly function: string;
  readonly version: string;
  /** Id of the invocation. */
  readonly invocation: string;
  readonly line: string;
}

/**
 * Emulates AWS Lambda on 127.0.0.1 for tests. It supports `GetFunction` and `Invoke`, and runs each function
 * in separate Node.js processes. A process handles one invocation at a time and is frozen in between. It is
 * killed if an invocation exceeds the function's `timeout`.
 *
 * ```ts
 * const emulator = await LambdaEmulator.start({
 *   functions: { orders: { handler: 'dist/orders.js#handler', memory: 512, timeout: 30 } },
 * });
 * const receipt = await emulator.invoke('orders', { item: 'tea' });
 * await emulator.stop();
 * ```
 *
 * To use it from AWS SDKs and the AWS CLI, set `AWS_ENDPOINT_URL` to `emulator.url`. Signatures and
 * credentials are not checked, and an ARN may contain any region and account. Requires Linux or macOS.
 */
export class LambdaEmulator {
  /** All attempts to run a function, in the order of their start. */
  readonly invocations: LambdaInvocation[] = [];
  /** All lines that functions wrote. */
  readonly logs: LambdaLogLine[] = [];
  private readonly pools = new Map<string, FunctionPool>();
  private readonly events = new Set<Promise<void>>();
  private readonly poolOptions: PoolOptions;

  private constructor(
    private readonly server: Server,
    {
      retryPauses = [1000, 2000],
      idleTimeout = 300_000,
      onLog,
      onStart,
      onEnd = () => undefined,
      inheritEnvironment = false,
    }: LambdaEmulatorOptions,
  ) {
    this.poolOptions = {
      retryPauses,
      idleTimeout,
      inherited: inheritEnvironment ? process.env : {},
      onEnd,
      onStart: (invocation) => {
        this.invocations.push(invocation);
        onStart?.(invocation);
      },
      onLine: (line, invocation, { name, version }) => {
        const entry = { function: name, version, invocation, line };
        this.logs.push(entry);
        onLog?.(entry);
      },
    };
    server.on('request', (request, response) => {
      void this.answer(request, response).catch((error: unknown) => {
        response.writeHead(500).end(String(error));
      });
    });
  }

  /**
   * Starts the emulator. Throws InputInvalid if a function's definition is invalid, and the server's error if
   * the port is in use.
   */
  static async start(options: LambdaEmulatorOptions): Promise<LambdaEmulator> {
    refuseUnknownOptions('LambdaEmulator.start', options, {
      functions: true,
      port: true,
      retryPauses: true,
      idleTimeout: true,
      onLog: true,
      onStart: true,
      onEnd: true,
      inheritEnvironment: true,
    });
    const definitions = Object.entries(options.functions);
    for (const [name, given] of definitions) defineFunction(name, given);
    const emulator = new LambdaEmulator(await listen(options.port), options);
    for (const [name, given] of definitions) await emulator.deploy(name, given);
    return emulator;
  }

  /** Endpoint for AWS SDKs, such as `http://127.0.0.1:41231`. */
  get url(): string {
    return addressOf(this.server);
  }

  /** GB-seconds that AWS would bill for all invocations so far. */
  get gbSeconds(): number {
    return this.invocations.reduce((sum, invocation) => sum + (invocation.gbSeconds ?? 0), 0);
  }

  /** Returns the ARN of a function, such as `orders` or `orders:7`. */
  arn(name: string): string {
    return arnOf(...splitName(name));
  }

  /** Adds or replaces a function. Processes of the old version stop after their current invocation. */
  async deploy(name: string, given: LambdaFunction): Promise<void> {
    const definition = defineFunction(name, given);
    const key = `${definition.name}:${definition.version}`;
    const pool = this.pools.get(key);
    if (pool === undefined) this.pools.set(key, new FunctionPool(definition, this.poolOptions));
    else await pool.replace(definition);
  }

  /**
   * Runs a function and returns its result. If the function fails or is killed, throws an Error whose `name`
   * is the `errorType` that AWS returns.
   */
  async invoke(name: string, event: unknown = {}): Promise<unknown> {
    const [functionName, version] = splitName(name);
    const pool = this.find(functionName, version);
    if (pool === undefined) throw new Error(`Function not found: ${name}`);
    const request = { id: randomUUID(), event: JSON.stringify(event), functionArn: this.arn(name) };
    const answer = await invokeNow(pool, request);
    if (answer.outcome === 'succeeded') return JSON.parse(answer.result);
    const { errorType, errorMessage } = answer.error;
    throw Object.assign(new Error(errorMessage), { name: errorType });
  }

  /** Kills the process of an invocation, to simulate a crash. Throws if the invocation is not running. */
  async kill(invocation: string): Promise<void> {
    for (const pool of this.pools.values()) if (await pool.kill(invocation)) return;
    throw new Error(`No invocation ${invocation} is running`);
  }

  /** Resolves when all invocations of type `Event` have ended, including retries. */
  async settled(): Promise<void> {
    while (this.events.size > 0) await Promise.all(this.events);
  }

  /**
   * Stops all processes and frees the port. Waiting events are lost. Busy processes get SIGTERM and `grace`
   * ms to finish. Default 0.
   */
  async stop({ grace = 0 }: { readonly grace?: number } = {}): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    await Promise.all([...this.pools.values()].map((pool) => pool.stop(grace)));
    this.server.closeAllConnections();
    await closed;
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '', headers } = request;
    const functions: Functions = {
      find: (name, version) => this.find(name, version),
      enqueue: (pool, event) => this.enqueue(pool, event),
      logOf: (invocation) => this.logOf(invocation),
    };
    const answer = await answerRequest({ method, url, headers, body: await buffer(request) }, functions);
    response.writeHead(answer.status, { 'Content-Type': 'application/json', ...answer.headers });
    response.end(answer.body);
  }

  private find(name: string, version: string): FunctionPool | undefined {
    return this.pools.get(`${name}:${version}`);
  }

  private enqueue(pool: FunctionPool, request: InvocationRequest): void {
    const event = pool.enqueue(request).finally(() => this.events.delete(event));
    this.events.add(event);
  }

  private logOf(invocation: string): string {
    const lines = this.logs.filter((entry) => entry.invocation === invocation);
    return lines.map(({ line }) => `${line}\n`).join('');
  }
}

function splitName(name: string): [name: string, version: string] {
  const [functionName = '', version = LATEST] = name.split(':');
  return [functionName, version];
}
