/** A tool that lets a model read web pages, with limits on the addresses that it can reach. */
import { isIP } from 'node:net';
import type { Duration } from '@temporalio/common';
import type * as zod from 'zod';
import { durationMs } from '../../activities/definition/policy-fields';
import { fieldError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';
import { decodeBytes } from '../../util/files/decode-text';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import type { ModelTool } from './model-tools';
import {
  type Admission,
  type CheckedResponse,
  FetchFailure,
  checkedFetch,
  systemAddresses,
} from '../../util/checked-fetch';
import { hostOf } from '../../util/pinned-request';
import { ModelVisibleError } from './model-visible-error';
import { markBuiltIn } from '../../activities/definition/built-in-mark';
import { fixedWording, wording } from '../../util/wording';

/** Options of {@link fetchTool}. All are optional. */
export interface FetchToolOptions {
  /**
   * Hosts that the tool can reach, at any port. Use `example.com`, or `*.example.com` for all subdomains.
   * Default: all. After untrusted text, an address that a model has written then asks a person.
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
  refuseUnknownOptions('fetchTool', options, {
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
    description: fixedWording(
      `Reads an http or https address by GET, text only, up to ${rules.maxBytes} bytes.${hosts}`,
      { maxBytes: rules.maxBytes, allow: options.allow },
    ),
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

async function fetchText(address: string, rules: Rules, signal: AbortSignal): Promise<Fetched> {
  const admit = (url: URL): Admission => {
    const host = hostOf(url);
    if (rules.allow?.some((allowed) => matches(host, allowed)) === false)
      throw new FetchFailure(`The host ${shownJson(host)} is not allowed`);
    return { allowPrivate: rules.allowPrivate, headers: { accept: ACCEPT, ...rules.headers[url.origin] } };
  };
  try {
    return fetched(await checkedFetch(address, { ...rules, admit }, signal));
  } catch (error) {
    throw error instanceof FetchFailure ? new ModelVisibleError(error.message) : error;
  }
}

const ACCEPT = 'text/*, application/json, application/xml;q=0.9, */*;q=0.1';

function matches(host: string, allowed: string): boolean {
  return allowed.startsWith('*.') ? host.endsWith(allowed.slice(1)) : host === allowed;
}

function fetched({ url, status, headers, body, cut }: CheckedResponse): Fetched {
  const type = headers['content-type'] ?? '';
  if (body.length > 0 && !TEXT.test(type)) {
    throw new ModelVisibleError(`The response is not text, but ${shownJson(type)}`);
  }
  const decoded = decodeBytes(body, { contentType: type, isCut: cut });
  if (decoded.kind !== 'text') {
    const message = `The response of ${url.href} (status ${status}) ${decoded.problem}, so it cannot be read. Use another source`;
    throw new ModelVisibleError(wording(message, { undecodable: url.href, status }));
  }
  return { url: url.href, status, type, text: decoded.text.replace(/^\ufeff/, ''), cut };
}

/** Content types of text. A missing type counts as text. */
const TEXT =
  /^\s*($|text\/|application\/(json|xml|javascript|ecmascript|x-ndjson|yaml)\b|[\w.-]+\/[\w.-]+\+(json|xml|yaml)\b)/i;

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
