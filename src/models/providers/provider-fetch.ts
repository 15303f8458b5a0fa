/**
 * `fetch` for model providers. It does not follow redirects and has no timeout except that of the step's
 * attempt. Models on small machines take minutes to read a prompt.
 */
import { withStatusOfError } from './error-body';
import { withoutTimeouts } from '../../util/without-timeouts';
import { flushWordings } from '../../util/wording';

const REDIRECTS = [301, 302, 303, 307, 308];

/** Refuses redirects, since they would send the API key to another host. */
export const providerFetch: typeof fetch = async (address, init) => {
  await flushWordings();
  // With `redirect: 'error'`, Node can ignore an abort of the response after a garbage collection.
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
