/** The steps whose calls have failed on this worker, so that a breaker counts each of them once per window. */
import type { BreakerSettings } from '../../core/breaker/settings';

/** The step that makes a call. */
export interface CallingStep {
  /** The same for all attempts of the step. */
  readonly key: string;
  /** False if each of its retries counts. */
  readonly countsOnce: boolean;
  /** Present in a retry by the server: the time in ms since the first attempt, which another worker may have made. */
  readonly retriedAfter?: number | undefined;
}

/** A place in the breaker's window. */
export interface WindowPosition {
  /** In ms. */
  readonly at: number;
  /** Number of all calls that the worker has counted before. */
  readonly calls: number;
}

/** With more failing steps, the breaker is open anyway. */
const STEPS_MAXIMUM = 1000;

export class FailedSteps {
  /** The position at which each step last counted, oldest first. */
  private readonly counted = new Map<string, WindowPosition>();

  constructor(private readonly window: BreakerSettings['window']) {}

  has(key: string): boolean {
    return this.counted.has(key);
  }

  /** Adds a failed call. Returns false if its step has already counted in the window, which was empty at `emptiedAt`. */
  add({ key, countsOnce, retriedAfter }: CallingStep, now: WindowPosition, emptiedAt: number): boolean {
    const assumed = retriedAfter === undefined ? undefined : { ...now, at: now.at - retriedAfter };
    const last = this.counted.get(key) ?? assumed;
    const hasCounted = countsOnce && last !== undefined && this.isInWindow(last, now, emptiedAt);
    this.counted.delete(key);
    this.counted.set(key, hasCounted ? last : now);
    if (this.counted.size > STEPS_MAXIMUM) this.counted.delete(this.counted.keys().next().value as string);
    return !hasCounted;
  }

  private isInWindow({ at, calls }: WindowPosition, now: WindowPosition, emptiedAt: number): boolean {
    // 0 means that the breaker was never open. An assumed position can be older than this process.
    if (emptiedAt > 0 && at < emptiedAt) return false;
    const { window } = this;
    return 'calls' in window ? now.calls - calls <= window.calls : now.at - at < window.seconds * 1000;
  }
}
