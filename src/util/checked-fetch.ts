/**
 * Fetches a URL that a model or a browser has chosen, with limits on the addresses that it can reach.
 *
 * 1. Each hop of a redirect gets the same checks: scheme, credentials in the URL, host name, and all
 *    addresses of the host.
 * 2. A name is resolved once per hop, and the connection uses the checked address.
 * 3. Headers are sent only to the origin that they are set for, also after a redirect.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { codeOf } from '../core/errors/error-code';
import { shownJson } from '../core/values/json';
import { orAborted } from '../core/time/or-aborted';
import { type AddressKind, addressKind } from './addresses';
import { type PinnedResponse, hostOf, pinnedRequest } from './pinned-request';

/** A refused or failed request. Its message contains nothing confidential. */
export class FetchFailure extends Error {}

/** The settings of one hop. */
export interface Admission {
  readonly allowPrivate: boolean;
  readonly headers: Readonly<Record<string, string>>;
}

interface Rules {
  /** Runs before each hop. Throws FetchFailure to refuse it. */
  readonly admit: (url: URL) => Admission;
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly maxBytes: number;
  readonly maxRedirects: number;
  /** Timeout for all hops, in ms. */
  readonly timeout: number;
}

export interface CheckedResponse extends PinnedResponse {
  /** The address after all redirects. */
  readonly url: URL;
}

const REDIRECTS = [301, 302, 303, 307, 308];

/** Throws FetchFailure, or the reason of `attempt`. */
export async function checkedFetch(
  address: string,
  rules: Rules,
  attempt: AbortSignal,
): Promise<CheckedResponse> {
  const limit = AbortSignal.timeout(rules.timeout);
  const signal = AbortSignal.any([attempt, limit]);
  try {
    return await follow(address, rules, signal);
  } catch (error) {
    attempt.throwIfAborted();
    if (limit.aborted)
      throw new FetchFailure(`There was no complete response within ${rules.timeout / 1000} s`);
    // Pass on only the code of a system error, since its message may contain network addresses.
    if (error instanceof FetchFailure) throw error;
    throw new FetchFailure(`The address could not be read (${codeOf(error)})`);
  }
}

async function follow(address: string, rules: Rules, signal: AbortSignal): Promise<CheckedResponse> {
  let url = readUrl(address);
  for (let redirects = 0; ; redirects += 1) {
    const response = await request(url, rules, signal);
    const { location } = response.headers;
    if (!REDIRECTS.includes(response.status) || location === undefined)
      return { ...checkEncoding(response), url };
    if (redirects === rules.maxRedirects) {
      throw new FetchFailure(`There are more than ${rules.maxRedirects} redirects`);
    }
    url = readUrl(location, url);
  }
}

async function request(url: URL, rules: Rules, signal: AbortSignal): Promise<PinnedResponse> {
  const admission = rules.admit(url);
  const addresses = await checkedAddresses(hostOf(url), { ...rules, ...admission }, signal);
  const headers = { ...BASE_HEADERS, ...admission.headers };
  return pinnedRequest({ url, addresses, headers, signal, maxBytes: rules.maxBytes });
}

const BASE_HEADERS = {
  'accept-encoding': 'identity',
  'user-agent': 'cadre',
};

function readUrl(address: string, base?: URL): URL {
  // Messages leave out the address, which may contain a password.
  if (!URL.canParse(address, base?.href)) throw new FetchFailure('That is not a valid URL');
  const url = new URL(address, base);
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new FetchFailure(`Only http and https addresses are read, not ${url.protocol}`);
  }
  if (url.username !== '' || url.password !== '') {
    throw new FetchFailure('URLs with a user name or password are not allowed');
  }
  return url;
}

/** Returns all addresses of a host. Throws if any of them is not allowed. */
async function checkedAddresses(
  host: string,
  rules: Rules & Admission,
  signal: AbortSignal,
): Promise<readonly string[]> {
  // The system's resolver cannot be cancelled, so the abort only ends the wait.
  const addresses = isIP(host) === 0 ? await orAborted(rules.resolve(host), signal) : [host];
  if (addresses.length === 0) throw new FetchFailure(`The host ${shownJson(host)} has no address`);
  const may: readonly AddressKind[] = rules.allowPrivate ? ['public', 'private'] : ['public'];
  if (addresses.some((address) => !may.includes(addressKind(address)))) {
    throw new FetchFailure(`The host ${shownJson(host)} has an address that is not allowed`);
  }
  return addresses;
}

function checkEncoding(response: PinnedResponse): PinnedResponse {
  const encoding = response.headers['content-encoding'] ?? 'identity';
  if (encoding === 'identity') return response;
  throw new FetchFailure(`The response has the unsupported encoding ${shownJson(encoding)}`);
}

export async function systemAddresses(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}
