import { pause } from '../util/waiting';

export interface WatchOptions {
  /** Ends the watch when it aborts. */
  readonly signal?: AbortSignal;
  /** Polling interval in ms. Default 500. */
  readonly interval?: number;
}

/**
 * Yields the result of `read` now and whenever the part that `seen` selects has changed. Throws the errors of
 * `read`.
 */
export async function* watchChanges<Value>(
  read: () => Promise<Value>,
  seen: (value: Value) => unknown,
  { signal, interval = 500 }: WatchOptions = {},
): AsyncGenerator<Value> {
  let last: string | undefined;
  for (;;) {
    if (signal?.aborted) return;
    const value = await read();
    const now = JSON.stringify(seen(value));
    if (now !== last) yield value;
    last = now;
    await pause(interval, signal);
  }
}
