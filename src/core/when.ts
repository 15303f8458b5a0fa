import { inputInvalid } from './failures';
import { msToNumber } from './sdk-time';

const EXPECTED =
  'a time in UTC such as 2026-11-21 or 2026-11-21T15:00, or how long ago, such as 30m, 2h or 7d';
const DATE = /^\d{4}-\d\d-\d\d$/;
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:?\d\d)?$/i;
/** A number needs a unit, because it would otherwise be in milliseconds. */
const AGO = /^\d+(?:\.\d+)? ?[a-z]+$/i;

/**
 * Parses a time and returns it in ms since 1970. Accepts a date or time in ISO 8601, in UTC by default, or a
 * duration before `now`. Throws InputInvalid with the name `option`.
 */
export function parseWhen(option: string, text: string, now: number): number {
  const time = AGO.test(text) ? now - durationOf(text) : timeOf(text);
  // A time outside the range of Date cannot be shown.
  if (!Number.isNaN(new Date(time).getTime())) return time;
  throw inputInvalid(option, EXPECTED, text);
}

function durationOf(text: string): number {
  try {
    return msToNumber(text as Parameters<typeof msToNumber>[0]);
  } catch {
    return Number.NaN;
  }
}

function timeOf(text: string): number {
  const [, date = text, time = '00:00', zone = 'Z'] = TIME.exec(text) ?? [];
  // Without this check, a day such as 30 February would become a day in March.
  const midnight = DATE.test(date) ? Date.parse(`${date}T00:00Z`) : Number.NaN;
  if (Number.isNaN(midnight) || !new Date(midnight).toISOString().startsWith(date)) return Number.NaN;
  return Date.parse(`${date}T${time}${zone.toUpperCase()}`);
}
