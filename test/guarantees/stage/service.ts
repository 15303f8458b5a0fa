import type { ParentTask } from '../../../src';
import { until } from '../../support/cli';
import type { TaskScope } from '../../../src/core/task/task-scope';

/** Time in ms for which a cell may make no progress. It only ends cells that hang. */
export const PATIENCE = 90_000;

/**
 * `fail`: an error that is retried. `refuse`: an error that is not. `hang`: no reply. `hold`: success after
 * {@link Service.release}.
 */
export type Reply = 'ok' | 'fail' | 'refuse' | 'hang' | 'hold';

export interface ServiceRequest extends TaskScope {
  /** The step's id and an action, such as `hotel act`, `hotel undo` or `draft call 1`. */
  readonly name: string;
  readonly idempotencyKey?: string;
  readonly parent?: ParentTask;
  readonly prompt?: string;
  readonly system?: string;
  /** The last tool result that the model has seen. */
  readonly toolResult?: string | undefined;
  /** The files of a folder, by path. */
  readonly files?: Readonly<Record<string, string>>;
}

/** The outside world of one cell. It logs what agents and people do, independently of Cadre's records. */
export class Service {
  readonly requests: ServiceRequest[] = [];
  /** Arrival times of the requests, in ms by a monotonic clock. */
  readonly times: number[] = [];
  /** Usage that the model provider has billed. */
  readonly billed = { calls: 0, tokens: 0, microUsd: 0 };
  /** Number of hanging requests whose agent still waits. */
  hanging = 0;
  /** The commands that a model with a workspace runs, one per call. */
  commands: readonly string[] = [];
  private readonly replies = new Map<string, Reply[]>();
  private readonly held: (() => void)[] = [];

  /** Names of all requests, in order. */
  get log(): string[] {
    return this.requests.map(({ name }) => name);
  }

  /** Arrival time of the last request that did not repeat an earlier one, or -Infinity. */
  get lastProgress(): number {
    const { log } = this;
    return this.times.filter((_, index) => log.indexOf(log[index] ?? '') === index).at(-1) ?? -Infinity;
  }

  /** The requests of the tool `count`, such as `b saw 2`, in order. */
  get counts(): string[] {
    return this.log.filter((name) => name.includes(' saw '));
  }

  /** Sets the replies to the next requests with this name. Later ones succeed. */
  reply(name: string, ...replies: Reply[]): void {
    this.replies.set(name, replies);
  }

  receive(request: ServiceRequest): Reply {
    this.requests.push(request);
    this.times.push(performance.now());
    return this.replies.get(request.name)?.shift() ?? 'ok';
  }

  /** Resolves at the next call of {@link release}. */
  hold(): Promise<void> {
    return new Promise((resolve) => this.held.push(resolve));
  }

  /** Sends the replies that are held. */
  release(): void {
    for (const send of this.held.splice(0)) send();
  }

  /** Waits until `count` requests with this name have arrived, and returns the last of them. */
  async received(name: string, count = 1): Promise<ServiceRequest> {
    const find = (): ServiceRequest | undefined =>
      this.requests.filter((one) => one.name === name)[count - 1];
    await until(() => find() !== undefined, PATIENCE);
    return find() as ServiceRequest;
  }

  /** Waits until the agents have aborted all hanging requests. */
  aborted(): Promise<void> {
    return until(() => this.hanging === 0, PATIENCE);
  }
}
