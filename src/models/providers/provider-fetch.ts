/**
 * `fetch` for model providers. It does not follow redirects and has no timeout except that of the step's
 * attempt.
 */
import { withStatusOfError } from './error-body';
import { flushWordings } from '../../util/wording';

/** Symbol under which Node's `fetch` stores its dispatcher. Programs replace it to use a proxy. */
const DISPATCHER = Symbol.for('undici.globalDispatcher.1');

const REDIRECTS = [301, 302, 303, 307, 308];

interface Dispatcher {
  dispatch(options: object, handler: unknown): boolean;
}

/** Refuses redirects, since they would send the API key to another host. */
export const providerFetch: typeof fetch = async (address, init) => {
  await flushWordings();
  // With `redirect: 'error'`, Node 20 ignores an abort of the response after a garbage collection.
  const response = await fetch(address, { ...init, redirect: 'manual', ...withoutTimeouts() });
  if (!REDIRECTS.includes(response.status)) return withStatusOfError(response);
  await response.body?.cancel();
  throw new TypeError('fetch failed', { cause: new Error('unexpected redirect') });
};

/** `fetch` for servers without an API key. Removes the empty key that the AI SDK would send. */
export const keylessFetch: typeof fetch = (address, init) => {
  const headers = new Headers(init?.headers);
  headers.delete('authorization');
  return providerFetch(address, { ...init, headers });
};

/** Removes Node's timeout of 300 s without a byte. Models on small machines take longer to read a prompt. */
function withoutTimeouts(): object {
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
