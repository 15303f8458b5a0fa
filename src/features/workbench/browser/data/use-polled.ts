import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { type PageError, isDisconnected } from './call';

const RECONNECT_INTERVAL = 2000;

export interface Polled<Value> {
  /** The last value. Undefined until there is one. */
  readonly value: Value | undefined;
  /** Present if the last request failed. */
  readonly error: PageError | undefined;
  /** Reads the value now. */
  readonly reload: () => void;
}

/**
 * Reads a value at once and then every `interval` ms, but only while the page is visible. It starts again when `key` changes.
 * Without an `interval`, reads it once. A function chooses the interval after each request, and must be a constant.
 * A request that has not reached the server's API is repeated in any case.
 */
export function usePolled<Value>(
  read: (signal: AbortSignal) => Promise<Value>,
  key: string,
  interval?: number | ((value: Value | undefined) => number | undefined),
): Polled<Value> {
  const [state, setState] = useState<{ key: string; value?: Value; error?: PageError }>({ key });
  const [round, setRound] = useState(0);
  const latest = useRef(read);
  latest.current = read;
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const outdated = new AbortController();
    const { signal } = outdated;
    const look = async (): Promise<void> => {
      clearTimeout(timer);
      if (document.hidden) return;
      let value: Value | undefined;
      let retry: number | undefined;
      try {
        const result = await latest.current(signal);
        value = result;
        if (!signal.aborted) setState({ key, value: result });
      } catch (error) {
        if (isDisconnected(error)) retry = RECONNECT_INTERVAL;
        if (!signal.aborted) setState((before) => ({ ...before, key, error: error as PageError }));
      }
      const wait = retry ?? (typeof interval === 'function' ? interval(value) : interval);
      if (!signal.aborted && wait !== undefined) timer = setTimeout(() => void look(), wait);
    };
    const onVisible = (): void => void (document.hidden ? undefined : look());
    void look();
    document.addEventListener('visibilitychange', onVisible);
    return () => {
      outdated.abort();
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', onVisible);
    };
  }, [key, interval, round]);
  const reload = useCallback(() => setRound((before) => before + 1), []);
  // The value of another key must not be shown.
  const { value, error } = state.key === key ? state : {};
  return { value, error, reload };
}
