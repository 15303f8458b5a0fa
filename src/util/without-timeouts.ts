/** Symbol under which Node's `fetch` stores its dispatcher. Programs replace it to use a proxy. */
const DISPATCHER = Symbol.for('undici.globalDispatcher.2');

interface Dispatcher {
  dispatch(options: object, handler: unknown): boolean;
}

/** Returns options for `fetch` that remove Node's timeout of 300 s without a byte. The caller must limit the time. */
export function withoutTimeouts(): object {
  // Accessing `Response` for the first time loads the dispatcher.
  if (typeof Response !== 'function') return {};
  const { [DISPATCHER]: current } = globalThis as unknown as { readonly [DISPATCHER]?: Dispatcher };
  if (current === undefined) return {};
  const dispatcher: Dispatcher = {
    dispatch: (options, handler) =>
      current.dispatch({ ...options, headersTimeout: 0, bodyTimeout: 0 }, handler),
  };
  return { dispatcher };
}
