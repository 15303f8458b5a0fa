/**
 * The time limits of an attempt.
 *
 * 1. The limit per call starts again with each recorded call and each piece of a model's answer, because both are progress.
 * 2. The attempt's own limit never starts again, because Temporal cannot restart it.
 * 3. A call gets more time if it waits for Temporal or for the journal of its batch, because that is not its fault.
 */
import { CALLS_PER_ATTEMPT } from '../../core/attempt/policy';
import type { ContentProgress } from '../breaker/guard';
import type { AttemptController } from './attempt-controller';
import { CallTimer } from './call-timer';
import type { AttemptScope } from './scope';
import type { StoreRetries } from './store-retries';

export class AttemptClock {
  private readonly began = performance.now();
  /** Time at which the time limit has last started. */
  private limitBegan = this.began;
  /** Time at which a model last sent content. */
  private contentAt = -Infinity;
  private timer: CallTimer | undefined;
  private stopExtending: (() => void) | undefined;
  private readonly waitListeners = new Set<() => void>();

  /** `callLimit`: longest duration of one call in ms. Undefined if only the attempt has a limit. */
  constructor(
    private readonly scope: AttemptScope,
    private readonly controller: AttemptController,
    readonly callLimit: number | undefined,
    private readonly storeRetries: StoreRetries | undefined,
  ) {}

  /** Starts the timer of the first call. It runs until {@link stop}. */
  startTimer(): void {
    if (this.callLimit === undefined) return;
    const timer = (this.timer = new CallTimer(this.callLimit, this.controller.signal));
    this.stopExtending = this.scope.rowCalls?.storeWaits?.onWait(() => timer.extend());
  }

  stop(): void {
    this.stopExtending?.();
    this.timer?.stop();
  }

  /** Time in ms since the attempt began. */
  get elapsed(): number {
    return performance.now() - this.began;
  }

  /** Time in ms until the attempt times out, unless its limit starts again. */
  get timeLeft(): number {
    return this.limitBegan + this.scope.timeLimit - performance.now();
  }

  /** Starts the time limit again, if it applies to each call. */
  restart(): void {
    const { callLimit } = this;
    if (callLimit === undefined) return;
    // Near the end of the attempt, a call has only the time that the attempt has left.
    this.limitBegan = Math.min(performance.now(), this.began + (CALLS_PER_ATTEMPT - 1) * callLimit);
    this.timer?.restart();
    this.storeRetries?.restartTime(this.limitBegan);
  }

  /** Notes that a model has sent a piece of its answer. */
  noteContent(): void {
    this.contentAt = performance.now();
    this.restart();
  }

  readProgress(): ContentProgress {
    return { contentAt: this.contentAt, timeLeft: this.timeLeft };
  }

  /** Returns the result of `work`. Aborts the agent and throws OutOfTime if one of its calls takes too long. */
  withinCallLimit<Result>(work: Promise<Result>): Promise<Result> {
    const expired = this.timer?.expired.catch((error: unknown) => {
      this.controller.end(error);
      throw error;
    });
    return expired === undefined ? work : Promise.race([work, expired]);
  }

  /** Notes that a write waits for Temporal. */
  noteWait(): void {
    this.restart();
    for (const listener of this.waitListeners) listener();
  }

  /** Calls `listener` when a request starts to wait for a store, or a write waits for Temporal. Returns a function that removes it. */
  onWait(listener: () => void): () => void {
    const removers = [this.storeRetries, this.scope.rowCalls?.storeWaits].map((one) => one?.onWait(listener));
    this.waitListeners.add(listener);
    return () => {
      this.waitListeners.delete(listener);
      for (const remove of removers) remove?.();
    };
  }
}
