/** Replaces the clock and the timers of this process, so that schedules are deterministic and never wait. */
import callbackTimers from 'node:timers';
import timers from 'node:timers/promises';
import zlib from 'node:zlib';

interface Timer {
  at: number;
  readonly run: () => void;
  readonly interval: number | undefined;
  unref(): Timer;
}

const START = Date.UTC(2026, 0, 1, 12);
/** A schedule that needs more timers than this counts as endless. */
const TIMERS_MAXIMUM = 10_000;

export class VirtualClock {
  private now = START;
  private readonly timers = new Set<Timer>();
  private readonly afterMicrotasks = setImmediate;

  /** Takes over for the rest of the process. */
  constructor() {
    const clear = (timer: Timer): boolean => this.timers.delete(timer);
    Object.assign(globalThis, {
      setTimeout: (run: () => void, ms = 0) => this.add(run, ms),
      setInterval: (run: () => void, ms: number) => this.add(run, ms, ms),
      setImmediate: (run: () => void) => this.add(run, 0),
      clearTimeout: clear,
      clearInterval: clear,
    });
    Object.assign(timers, { setTimeout: sleep, setImmediate: () => sleep(0) });
    Object.assign(callbackTimers, { setImmediate });
    Date.now = () => this.now;
    performance.now = () => this.now - START;
    // Compression runs in the thread pool, whose timing differs between runs.
    const value = (content: string, ...rest: unknown[]): void =>
      (rest.at(-1) as (error: null, result: Buffer) => void)(null, Buffer.from(content));
    Object.defineProperties(zlib, { gzip: { value }, gunzip: { value } });
  }

  /** Resets the time and fires timers until `work` has ended. Rejects if it cannot end. */
  run<Result>(work: () => Promise<Result>): Promise<Result> {
    this.now = START;
    this.timers.clear();
    return new Promise((resolve, reject) => {
      let hasEnded = false;
      let fired = 0;
      const result = work();
      const end = (): boolean => (hasEnded = true);
      result.then(end, end);
      const turn = (): void => {
        if (hasEnded) resolve(result);
        else if ((fired += 1) < TIMERS_MAXIMUM && this.fireNext()) this.afterMicrotasks(turn);
        else reject(new Error('The schedule does not end'));
      };
      this.afterMicrotasks(turn);
    });
  }

  private add(run: () => void, ms: number, interval?: number): Timer {
    const timer: Timer = { at: this.now + Math.max(0, ms), run, interval, unref: () => timer };
    this.timers.add(timer);
    return timer;
  }

  private fireNext(): boolean {
    let next: Timer | undefined;
    for (const timer of this.timers) if (next === undefined || timer.at < next.at) next = timer;
    if (next === undefined) return false;
    this.now = next.at;
    if (next.interval === undefined) this.timers.delete(next);
    else next.at += next.interval;
    next.run();
    return true;
  }
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms));
}
