/**
 * A tool that lets a model read web pages, with limits on the addresses that it can reach.
 *
 * 1. Each hop of a redirect gets the same checks: scheme, credentials in the URL, host name, and all
 *    addresses of the host.
 * 2. A name is resolved once per hop, and the connection uses the checked address.
 * 3. Headers are sent only to the origin that they are set for, also after a redirect.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { TextDecoder } from 'node:util';
import type { Duration } from '@temporalio/common';
import type * as zod from 'zod';
import { codeOf } from '../../core/error-code';
import { orAborted } from '../../core/or-aborted';
import { durationMs } from '../../activities/policy-fields';
import { fieldError } from '../../core/failures';
import { isRecord, shownJson } from '../../core/json';
import { decodeLabelled } from '../../storage/text-file';
import { warnOfUnknown } from '../../util/warn-of-options';
import type { ModelTool } from './model-tools';
import { type AddressKind, addressKind } from './addresses';
import { type PinnedResponse, hostOf, pinnedRequest } from './pinned-request';
import { ModelVisibleError } from './model-visible-error';
import { markBuiltIn } from '../../activities/built-in-mark';

/** Options of {@link fetchTool}. All are optional. */
export interface FetchToolOptions {
  /**
   * Hosts that the tool can reach, at any port. Use `example.com`, or `*.example.com` for all subdomains.
   * Default: all.
   */
  readonly allow?: readonly string[];
  /**
   * Allows this machine and its networks: loopback, private, unique-local and carrier-grade NAT addresses.
   * Link-local, multicast and reserved addresses and cloud metadata services are always refused. Default
   * false.
   */
  readonly allowPrivate?: boolean;
  /** Maximum size of a response body. The rest is cut off. 1 byte to 16 MiB. Default 64 KiB. */
  readonly maxBytes?: number;
  /** Timeout for a call including its redirects: 1 ms to 10 minutes. Default 30 seconds. */
  readonly timeout?: Duration;
  /** Maximum number of redirects, 0 to 20. Default 5. */
  readonly maxRedirects?: number;
  /**
   * Request headers by origin, such as `{ 'https://api.example.com': { authorization: '...' } }`. They are
   * never recorded.
   */
  readonly headers?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Returns the IP addresses of a host. Default: the system's resolver. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
}

export interface FetchInput {
  readonly url: string;
}

/** Result of the tool. */
export interface Fetched {
  /** Address of the page after all redirects. */
  readonly url: string;
  readonly status: number;
  readonly type: string;
  readonly text: string;
  /** True if `text` was truncated. */
  readonly cut: boolean;
}

const KIBIBYTE = 1024;
const BYTES_MAXIMUM = 16 * KIBIBYTE * KIBIBYTE;
const TIMEOUT_MAXIMUM = 600_000;
const REDIRECTS_MAXIMUM = 20;
const URL_MAXIMUM_LENGTH = 8192;
const REDIRECTS = [301, 302, 303, 307, 308];
const FIELDS = [
  'allow',
  'allowPrivate',
  'maxBytes',
  'timeout',
  'maxRedirects',
  'headers',
  'resolve',
] satisfies (keyof FetchToolOptions)[];

/**
 * Creates a tool for `modelAgent({ tools })` that reads text from an http or https address by GET. Any HTTP
 * status is a result. If an address is not allowed or a request fails, the model gets the error. Results are
 * untrusted text.
 *
 * Throws CadreError ConfigInvalid for invalid options.
 */
export function fetchTool(options: FetchToolOptions = {}): ModelTool<FetchInput> {
  warnOfUnknown('fetchTool', options, {
    allow: true,
    allowPrivate: true,
    maxBytes: true,
    timeout: true,
    maxRedirects: true,
    headers: true,
    resolve: true,
  });
  const rules = rulesOf(options);
  const { z } = require('zod') as typeof zod;
  const hosts = options.allow === undefined ? '' : ` Hosts that may be asked: ${options.allow.join(', ')}.`;
  const tool: ModelTool<FetchInput> = {
    description: `Reads an http or https address by GET, text only, up to ${rules.maxBytes} bytes.${hosts}`,
    input: z.object({ url: z.string().max(URL_MAXIMUM_LENGTH) }),
    effect: 'read',
    // `maxBytes` already limits the result.
    maxResultBytes: Infinity,
    run: ({ url }, { signal }) => fetchText(url, rules, signal),
  };
  return markBuiltIn(tool, 'fetchTool', options);
}

type Rules = Required<Omit<FetchToolOptions, 'allow' | 'timeout'>> & {
  readonly allow: readonly string[] | undefined;
  /** Timeout in ms. */
  readonly timeout: number;
};

async function fetchText(address: string, rules: Rules, attempt: AbortSignal): Promise<Fetched> {
  const limit = AbortSignal.timeout(rules.timeout);
  const signal = AbortSignal.any([attempt, limit]);
  try {
    return await follow(address, rules, signal);
  } catch (error) {
    attempt.throwIfAborted();
    if (limit.aborted)
      throw new ModelVisibleError(`There was no complete response within ${rules.timeout / 1000} s`);
    // Pass on only the code of a system error, since its message may contain network addresses.
    if (error instanceof ModelVisibleError) throw error;
    throw new ModelVisibleError(`The address could not be read (${codeOf(error)})`);
  }
}

async function follow(address: string, rules: Rules, signal: AbortSignal): Promise<Fetched> {
  let url = readUrl(address);
  for (let redirects = 0; ; redirects += 1) {
    const response = await request(url, rules, signal);
    const { location } = response.headers;
    if (!REDIRECTS.includes(response.status) || location === undefined) return fetched(url, response);
    if (redirects === rules.maxRedirects) {
      throw new ModelVisibleError(`There are more than ${rules.maxRedirects} redirects`);
    }
    url = readUrl(location, url);
  }
}

async function request(url: URL, rules: Rules, signal: AbortSignal): Promise<PinnedResponse> {
  const host = hostOf(url);
  if (rules.allow?.some((allowed) => matches(host, allowed)) === false) {
    throw new ModelVisibleError(`The host ${shownJson(host)} is not allowed`);
  }
  const addresses = await checkedAddresses(host, rules, signal);
  const headers = { ...BASE_HEADERS, ...rules.headers[url.origin] };
  return pinnedRequest({ url, addresses, headers, signal, maxBytes: rules.maxBytes });
}

const BASE_HEADERS = {
  accept: 'text/*, application/json, application/xml;q=0.9, */*;q=0.1',
  'accept-encoding': 'identity',
  'user-agent': 'cadre',
};

function readUrl(address: string, base?: URL): URL {
  // Messages leave out the address, which may contain a password.
  if (!URL.canParse(address, base?.href)) throw new ModelVisibleError('That is not a valid URL');
  const url = new URL(address, base);
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new ModelVisibleError(`Only http and https addresses are read, not ${url.protocol}`);
  }
  if (url.username !== '' || url.password !== '') {
    throw new ModelVisibleError('URLs with a user name or password are not allowed');
  }
  return url;
}

/** Returns all addresses of a host. Throws if any of them is not allowed. */
async function checkedAddresses(host: string, rules: Rules, signal: AbortSignal): Promise<readonly string[]> {
  // The system's resolver cannot be cancelled, so the abort only ends the wait.
  const addresses = isIP(host) === 0 ? await orAborted(rules.resolve(host), signal) : [host];
  if (addresses.length === 0) throw new ModelVisibleError(`The host ${shownJson(host)} has no address`);
  const may: readonly AddressKind[] = rules.allowPrivate ? ['public', 'private'] : ['public'];
  if (addresses.some((address) => !may.includes(addressKind(address)))) {
    throw new ModelVisibleError(`The host ${shownJson(host)} has an address that is not allowed`);
  }
  return addresses;
}

function matches(host: string, allowed: string): boolean {
  return allowed.startsWith('*.') ? host.endsWith(allowed.slice(1)) : host === allowed;
}

function fetched(url: URL, { status, headers, body, cut }: PinnedResponse): Fetched {
  const type = headers['content-type'] ?? '';
  const encoding = headers['content-encoding'] ?? 'identity';
  if (encoding !== 'identity')
    throw new ModelVisibleError(`The response has the unsupported encoding ${shownJson(encoding)}`);
  if (body.length > 0 && !TEXT.test(type)) {
    throw new ModelVisibleError(`The response is not text, but ${shownJson(type)}`);
  }
  return { url: url.href, status, type, text: decoded(type, body), cut };
}

/** Content types of text. A missing type counts as text. */
const TEXT =
  /^\s*($|text\/|application\/(json|xml|javascript|ecmascript|x-ndjson|yaml)\b|[\w.-]+\/[\w.-]+\+(json|xml|yaml)\b)/i;

function decoded(type: string, body: Buffer): string {
  const label = /charset\s*=\s*"?([^\s";]+)/i.exec(type)?.[1] ?? 'utf-8';
  try {
    return decodeLabelled(body, label);
  } catch {
    return new TextDecoder().decode(body);
  }
}

async function systemAddresses(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

function rulesOf(options: FetchToolOptions): Rules {
  const unknown = Object.keys(options).find((field) => !FIELDS.some((known) => known === field));
  check(unknown === undefined, 'options', `an object with only ${FIELDS.join(', ')}`, unknown);
  const { allow, allowPrivate = false, maxBytes = 64 * KIBIBYTE, maxRedirects = 5, headers = {} } = options;
  const { timeout = 30_000, resolve = systemAddresses } = options;
  const milliseconds = durationMs(timeout);
  check(allow === undefined || Array.isArray(allow), 'allow', 'a list of hosts', allow);
  check(typeof allowPrivate === 'boolean', 'allowPrivate', 'true or false', allowPrivate);
  checkWhole('maxBytes', maxBytes, [1, BYTES_MAXIMUM]);
  checkWhole('maxRedirects', maxRedirects, [0, REDIRECTS_MAXIMUM]);
  const inTime = milliseconds >= 1 && milliseconds <= TIMEOUT_MAXIMUM;
  check(inTime, 'timeout', "from 1 ms to 10 minutes, such as '30s'", timeout);
  check(isRecord(headers), 'headers', 'headers by origin', typeof headers);
  for (const origin of Object.keys(headers)) {
    const same = URL.canParse(origin) && new URL(origin).origin === origin && /^https?:/.test(origin);
    check(same, 'headers', "by origin, such as 'https://api.example.com'", origin);
  }
  return {
    allow: allow?.map(allowedHost),
    allowPrivate,
    maxBytes,
    maxRedirects,
    headers,
    resolve,
    timeout: Math.round(milliseconds),
  };
}

/** Returns a host of `allow` in the form that URLs use. */
function allowedHost(host: unknown): string {
  const [, star = '', name = ''] = /^(\*\.)?([^/@?#\\*]+)$/.exec(typeof host === 'string' ? host : '') ?? [];
  const address = `http://${isIP(name) === 6 ? `[${name}]` : name}`;
  const url = URL.canParse(address) ? new URL(address) : undefined;
  const known = url !== undefined && name !== '' && url.port === '' && !/:\d+$/.test(address);
  check(known, 'allow', "hosts without a port, such as 'example.com' or '*.example.com'", host);
  return `${star}${url === undefined ? '' : hostOf(url)}`;
}

function checkWhole(field: string, value: number, [minimum, maximum]: readonly [number, number]): void {
  const fits = Number.isInteger(value) && value >= minimum && value <= maximum;
  check(fits, field, `a whole number from ${minimum} to ${maximum}`, value);
}

function check(fits: boolean, field: string, expected: string, got: unknown): void {
  if (fits) return;
  throw fieldError('ConfigInvalid', `\`${field}\` of fetchTool`, expected, got);
}
