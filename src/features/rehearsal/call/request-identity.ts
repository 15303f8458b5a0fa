/** Decides whether two requests for a call are the same, although their instructions may tell the real time, such as that of a database. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { hashSettings } from '../../../models/loop/request-settings';
import { hashJson } from '../../../util/hash-json';
import type { RequestIdentity } from './types';

/** A time of day, with or without an ISO date, or the seconds or ms since 1970. */
const TIME = /(?:\d{4}-\d\d-\d\dT)?\d?\d:\d\d(?::\d\d(?:\.\d+)?)?(?:\s?[ap]m\b)?|\b\d{10}(?:\d{3})?\b/gi;
const DAY = 24 * 60 * 60 * 1000;
/** In ms. A time may lack its seconds, and a function needs some time to run. */
const TOLERANCE = 90_000;

/** `madeAt`: the time at which the instructions were made. */
export function identifyRequest(request: LanguageModelV3CallOptions, madeAt: number): RequestIdentity {
  const text = request.prompt.flatMap(({ role, content }) => (role === 'system' ? [content] : [])).join('\n');
  return { hash: hashJson([text.split(TIME), hashSettings(request)]), times: text.match(TIME) ?? [], madeAt };
}

/** Adds the changes that the request does not show, so that a continued rehearsal keeps no outdated finding. */
export function withUntried(identity: RequestIdentity, untried: readonly string[]): RequestIdentity {
  return untried.length === 0 ? identity : { ...identity, hash: hashJson([identity.hash, untried]) };
}

/** A time may differ only by as much as the clock has advanced. So new opening hours are a change. */
export function isSameRequest(earlier: RequestIdentity, later: RequestIdentity): boolean {
  const elapsed = later.madeAt - earlier.madeAt;
  return (
    earlier.hash === later.hash &&
    earlier.times.every((before, index) => {
      const after = later.times[index] ?? '';
      const [from, to] = [parseTime(before), parseTime(after)];
      const advance = to < DAY && to < from ? to + DAY - from : to - from;
      // A number far from the present is no time, but perhaps an account.
      const isClock = before.includes(':') || Math.abs(from - earlier.madeAt) <= DAY;
      return before === after || (isClock && Math.abs(advance - elapsed) <= TOLERANCE);
    })
  );
}

/** Returns ms since 1970, or since midnight if `text` has no date. */
function parseTime(text: string): number {
  if (!text.includes(':')) return Number(text.padEnd(13, '0'));
  if (text.includes('-')) return Date.parse(`${text}Z`);
  const [shown = 0, minutes = 0, seconds = 0] = text.split(':').map(Number.parseFloat);
  const hours = /m$/i.test(text) ? (shown % 12) + (/pm$/i.test(text) ? 12 : 0) : shown;
  return ((hours * 60 + minutes) * 60 + seconds) * 1000;
}
