/** Pauses, polling and time limits for code that runs in Node.js. All times are in ms. */
import { setTimeout as delay } from 'node:timers/promises';

/** The longest delay that Node's timers support. */
export const TIMER_MAXIMUM = 2 ** 31 - 1;

/** The result of {@link within} if the time is up. */
export const LATE: unique symbol = Symbol('late');

/** Waits for `ms`, or until `signal` aborts. Never rejects. */
export function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return delay(ms, undefined, { signal }).catch(() => undefined);
}

export interface PollOptions {
  readonly interval: number;
  /** Default: no limit. */
  readonly timeLimit?: number;
  /** Makes the poll reject. */
  readonly signal?: AbortSignal | undefined;
}

/** Calls `isDone` until it returns true. Returns false if it has not done so at the time limit. */
export async function pollUntil(
  isDone: () => boolean | Promise<boolean>,
  { interval, timeLimit = Infinity, signal }: PollOptions,
): Promise<boolean> {
  const deadline = performance.now() + timeLimit;
  while (!(await isDone())) {
    if (performance.now() >= deadline) return false;
    await delay(interval, undefined, { signal });
  }
  return true;
}

/** Calls `read` until `isFinal` accepts its result or the time is up. Returns the last result. */
export async function pollFor<Value>(
  read: () => Promise<Value>,
  isFinal: (value: Value) => boolean,
  options: PollOptions,
): Promise<Value> {
  let last: Value | undefined;
  await pollUntil(async () => isFinal((last = await read())), options);
  return last as Value;
}

/**
 * Returns the result of `work`, or {@link LATE} after `ms`. `work` then continues, and its error is ignored. With
 * `ref: false`, the timer does not keep the process running.
 */
export async function within<Result>(
  work: Promise<Result>,
  ms: number,
  { ref = true } = {},
): Promise<Result | typeof LATE> {
  let timer: NodeJS.Timeout | undefined;
  work.catch(() => undefined);
  const late = new Promise<typeof LATE>((resolve) => {
    if (ms <= TIMER_MAXIMUM) timer = setTimeout(() => resolve(LATE), ms);
    if (!ref) timer?.unref();
  });
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}
