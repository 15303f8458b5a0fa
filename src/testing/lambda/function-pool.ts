/**
 * Manages the processes of one Lambda function.
 *
 * 1. At most `concurrency` invocations run at the same time. Further events wait, and other invocations are
 *    refused.
 * 2. After a new deployment, processes of the old version are not used again.
 */
import { type Answer, ExecutionEnvironment } from './execution-environment';
import type { FunctionDefinition } from './function';
import { type LambdaInvocation, gbSeconds } from './invocation';
import { pause } from '../../util/waiting';

/** An invocation from an API request. */
export interface InvocationRequest {
  readonly id: string;
  /** The event as JSON. */
  readonly event: string;
  readonly functionArn: string;
}

export interface PoolOptions {
  /** Delays in ms before each retry of a failed event. */
  readonly retryPauses: readonly number[];
  /** Time in ms after which an idle process is stopped. */
  readonly idleTimeout: number;
  /** Environment variables for all functions, in addition to their own. */
  readonly inherited: Readonly<Record<string, string | undefined>>;
  readonly onStart: (invocation: LambdaInvocation) => void;
  readonly onEnd: (invocation: LambdaInvocation) => void;
  readonly onLine: (line: string, invocation: string, definition: FunctionDefinition) => void;
}

export class FunctionPool {
  /** Busy environments by the id of their invocation. */
  private readonly running = new Map<string, ExecutionEnvironment>();
  /**
   * Idle environments with the timers that stop them. The most recently used one comes last and is reused
   * first.
   */
  private readonly idle = new Map<ExecutionEnvironment, NodeJS.Timeout>();
  private readonly waiting: (() => void)[] = [];
  private readonly stopping = new AbortController();

  constructor(
    private current: FunctionDefinition,
    private readonly options: PoolOptions,
  ) {}

  get definition(): FunctionDefinition {
    return this.current;
  }

  /** False if `concurrency` invocations are running. */
  get hasRoom(): boolean {
    return this.running.size < this.current.concurrency;
  }

  /** Uses `definition` for all later invocations. */
  async replace(definition: FunctionDefinition): Promise<void> {
    this.current = definition;
    await this.endIdle();
  }

  /** Runs the function once, immediately. */
  async invoke(request: InvocationRequest, attempt = 1): Promise<Answer> {
    const { current: definition, options } = this;
    const warm = [...this.idle.keys()].findLast((one) => one.isUsable);
    if (warm !== undefined) this.take(warm);
    const environment =
      warm ??
      new ExecutionEnvironment(definition, options.inherited, request.id, (line, id) =>
        options.onLine(line, id, definition),
      );
    this.running.set(request.id, environment);
    const { name, version } = definition;
    const invocation: LambdaInvocation = {
      id: request.id,
      function: name,
      version,
      attempt,
      start: warm === undefined ? 'cold' : 'warm',
      began: Date.now(),
    };
    options.onStart(invocation);
    const answer = await run(environment, request, invocation);
    this.running.delete(request.id);
    await this.putBack(environment);
    options.onEnd(invocation);
    this.waiting.shift()?.();
    return answer;
  }

  /**
   * Runs the function when the concurrency limit allows, and retries it if it fails. Resolves after the last
   * attempt.
   */
  async enqueue(request: InvocationRequest): Promise<void> {
    const { signal } = this.stopping;
    for (const [index, wait] of [0, ...this.options.retryPauses].entries()) {
      if (wait > 0) await pause(wait, signal);
      while (!this.hasRoom && !signal.aborted)
        await new Promise<void>((resolve) => {
          this.waiting.push(resolve);
        });
      if (signal.aborted) return;
      const { outcome } = await this.invoke(request, index + 1);
      if (outcome === 'succeeded') return;
    }
  }

  /** Kills the process of an invocation. Returns false if the invocation is not running. */
  async kill(invocation: string): Promise<boolean> {
    const environment = this.running.get(invocation);
    await environment?.kill();
    return environment !== undefined;
  }

  /** Stops all processes, busy ones after `grace` ms at the latest. Waiting events are lost. */
  async stop(grace: number): Promise<void> {
    this.stopping.abort();
    for (const resume of this.waiting.splice(0)) resume();
    const ended = [...this.running.values()].map((one) => (grace === 0 ? one.kill() : one.terminate(grace)));
    await Promise.all([this.endIdle(), ...ended]);
  }

  /** Keeps an environment for the next invocation, or kills it if it cannot be reused. */
  private async putBack(environment: ExecutionEnvironment): Promise<void> {
    const isWanted = environment.definition === this.current && !this.stopping.signal.aborted;
    if (!environment.isAlive) return;
    if (!isWanted || !environment.isUsable) return environment.kill();
    const timer = setTimeout(() => {
      this.take(environment);
      void environment.kill();
    }, this.options.idleTimeout);
    this.idle.set(environment, timer.unref());
  }

  private take(environment: ExecutionEnvironment): void {
    clearTimeout(this.idle.get(environment));
    this.idle.delete(environment);
  }

  private async endIdle(): Promise<void> {
    const environments = [...this.idle.keys()];
    for (const environment of environments) this.take(environment);
    await Promise.all(environments.map((environment) => environment.kill()));
  }
}

/** Runs an invocation and adds its results to `invocation`. */
async function run(
  environment: ExecutionEnvironment,
  { id, event, functionArn }: InvocationRequest,
  invocation: LambdaInvocation,
): Promise<Answer> {
  const { timeout, memory } = environment.definition;
  const limited = async <T>(work: () => Promise<T>): Promise<[T, number]> => {
    const began = performance.now();
    const timer = setTimeout(() => void environment.kill('timedOut'), timeout * 1000);
    const result = await work();
    clearTimeout(timer);
    return [result, performance.now() - began];
  };
  let billed = 0;
  let answer: Answer | undefined;
  if (invocation.start === 'cold') {
    [answer, billed] = await limited(() => environment.load());
    invocation.initDuration = billed;
  }
  if (answer === undefined) {
    const deadline = Date.now() + timeout * 1000;
    const [result, duration] = await limited(() => environment.invoke({ id, event, functionArn, deadline }));
    answer = result;
    billed += duration;
    invocation.duration = duration;
  }
  invocation.ended = Date.now();
  invocation.outcome = answer.outcome;
  invocation.gbSeconds = gbSeconds(billed, memory);
  if ('error' in answer) invocation.error = `${answer.error.errorType}: ${answer.error.errorMessage}`;
  if ('maxMemory' in answer) invocation.maxMemory = answer.maxMemory;
  return answer;
}
