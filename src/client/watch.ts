import { pause } from '../util/waiting';
import { refuseUnknownOptions } from '../core/errors/ignored-options';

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
  options: WatchOptions = {},
): AsyncGenerator<Value> {
  refuseUnknownOptions('`watch`', options, { signal: true, interval: true });
  const { signal, interval = 500 } = options;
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
