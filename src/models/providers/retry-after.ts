/** Finds out how long to wait after a 429 or 503 response that has no standard Retry-After header. */
import { isRecord } from '../../core/values/json';

/**
 * Returns the wait time in `error` as a `retry-after-ms` header. Reads Google's `RetryInfo`, the provider's
 * message, and rate limit headers. Returns no header if there is no such time. `now`: in ms since 1970.
 */
export function retryHeader(error: unknown, now: number): { readonly 'retry-after-ms'?: string } {
  if (!isRecord(error)) return {};
  const { message, responseBody, responseHeaders } = error;
  const body = typeof responseBody === 'string' ? responseBody : '';
  const wait =
    infoIn(body) ??
    formatWaitIn(`${typeof message === 'string' ? message : ''} ${body}`) ??
    resetIn(isRecord(responseHeaders) ? responseHeaders : {}, now);
  return wait === undefined || wait < 0 ? {} : { 'retry-after-ms': String(Math.ceil(wait)) };
}

/** Reads the field in Google's response: `"retryDelay": "34.07s"`. */
function infoIn(body: string): number | undefined {
  const [, delay] = /"retryDelay"\s*:\s*"([^"]+)"/.exec(body) ?? [];
  return delay === undefined ? undefined : durationOf(delay);
}

/** Reads messages such as "Please try again in 1m2.5s" or "retry after 20 seconds". */
function formatWaitIn(text: string): number | undefined {
  const [, amount = '', unit = ''] =
    /\b(?:try again in|retry (?:after|in))\s+((?:[\d.]+(?:ms|[dhms]))+|[\d.]+)(\s*(?:milli)?seconds?|\s*minutes?)?/i.exec(
      text,
    ) ?? [];
  if (amount === '') return undefined;
  if (/[a-z]/i.test(amount)) return durationOf(amount);
  const scale = /milli/i.test(unit) ? 1 : /minute/i.test(unit) ? UNITS.m : UNITS.s;
  return Number(amount) * scale;
}

/**
 * Returns the latest reset time of all exhausted rate limits: `x-ratelimit-...`, `anthropic-ratelimit-...`.
 */
function resetIn(headers: Record<string, unknown>, now: number): number | undefined {
  const lower = new Map(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), String(value)]));
  const waits = [...lower].flatMap(([name, value]) => {
    if (!/ratelimit.*reset/.test(name) || lower.get(name.replace('reset', 'remaining')) !== '0') return [];
    return timeOf(value, now) ?? [];
  });
  return waits.length === 0 ? undefined : Math.max(...waits);
}

const YEAR_SECONDS = 365 * 24 * 60 * 60;

/**
 * Converts a value to ms from now. Accepts a duration such as `6m0s`, a number of seconds, a date, and s or
 * ms since 1970.
 */
function timeOf(value: string, now: number): number | undefined {
  if (/^\d+(\.\d+)?$/.test(value)) {
    const amount = Number(value);
    if (amount > YEAR_SECONDS) return (amount > now / 10 ? amount : amount * 1000) - now;
    return amount * 1000;
  }
  const date = /\d:\d\d/.test(value) ? Date.parse(value) : Number.NaN;
  return Number.isNaN(date) ? durationOf(value) : date - now;
}

const UNITS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** Parses a duration in Go's format, such as `1m2.5s`. Returns ms. */
function durationOf(text: string): number | undefined {
  if (!/^(?:[\d.]+(?:ms|[dhms]))+$/.test(text)) return undefined;
  const parts = [...text.matchAll(/([\d.]+)(ms|[dhms])/g)];
  return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNITS[unit as keyof typeof UNITS], 0);
}
