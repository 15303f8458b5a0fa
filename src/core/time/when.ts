/** Reads times as people type them, or paste them from git, PostgreSQL, `date`, logs, Temporal and Cadre. */
import { CadreError, inputInvalid } from '../errors/failures';
import { msToNumber } from './sdk-time';
import { readDate } from '../text/typed-date';

const EXPECTED =
  'a time in UTC such as 2026-11-21 or 2026-11-21T15:00, a time with its zone, or how long ago, such as 30m, 2h or 7d';
const MAXIMUM_LENGTH = 200;
const HOUR = 3_600_000;

/** A number needs a unit, because it would otherwise be in milliseconds. */
const DURATION_PART = /((?:\d+(?:\.\d+)?|\.\d+) ?[a-z]+)(?:,? (?:and )?)?/gi;
/** People write `6M` for six months, and the SDK reads it as six minutes. */
const AMBIGUOUS_UNIT = /(?<![A-Za-z])M(?![A-Za-z])/;
/** Seconds, milliseconds, microseconds or nanoseconds since 1970. git adds a zone, which changes nothing. */
const EPOCH = /^@?(\d{10})(?:\.(\d+)|((?:\d{3}){0,3}))(?: [+-]\d{4})?$/;
/** Ten digits that may also be a date with an hour. */
const DATE_AND_HOUR = /^20\d\d(?:0[1-9]|1[0-2])\d{4}$/;
const CLOCK =
  /(?:^|,? (?:at )?|(?<=\d)[T_]|(?<=\/\d{4}):)(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)?(?: ?([ap])\.?m\b\.?)?/i;
const OFFSET = /(?:^| )(?:(?:UTC|GMT) ?)?([+-])(\d\d?)(?::?(\d\d))?(?= |$)/i;

/** Names of zones by their offset in hours. CST, IST and AST are missing, because each names several zones in wide use. */
const ZONES: readonly (readonly [hours: number, names: string])[] = [
  [-10, 'HST'],
  [-9, 'AKST'],
  [-8, 'PST AKDT'],
  [-7, 'PDT MST'],
  [-6, 'MDT'],
  [-5, 'EST CDT'],
  [-4, 'EDT'],
  [0, 'Z UT UTC GMT WET'],
  [1, 'CET BST WEST'],
  [2, 'CEST EET SAST'],
  [3, 'EEST MSK'],
  [8, 'HKT SGT AWST'],
  [9, 'JST KST'],
  [10, 'AEST'],
  [11, 'AEDT'],
  [12, 'NZST'],
  [13, 'NZDT'],
];
const MONTH_OR_WEEKDAY = /^(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mon|tue|wed|thu|fri|sat|sun)/i;

type Reading =
  | { readonly kind: 'time'; readonly time: number; readonly assumesUtc?: boolean }
  | { readonly kind: 'refused'; readonly cause?: string };

/**
 * Parses a time or a duration before `now`, and returns it in ms since 1970. A time without a zone is in UTC if
 * it starts with its year, and is refused otherwise. Throws InputInvalid with the name `option`.
 */
export function parseWhen(option: string, text: string, now: number): number {
  const reading = read(text, now);
  // A time outside the range of Date cannot be shown.
  if (reading.kind === 'time' && !Number.isNaN(new Date(reading.time).getTime())) return reading.time;
  const error = inputInvalid(option, EXPECTED, text);
  if (reading.kind === 'time' || reading.cause === undefined) throw error;
  throw new CadreError('InputInvalid', `${error.message}. ${reading.cause}`);
}

/** Returns true if {@link parseWhen} reads `text` as UTC although it names no zone. */
export function assumesUtc(text: string, now: number): boolean {
  const reading = read(text, now);
  return reading.kind === 'time' && reading.assumesUtc === true;
}

function read(pasted: string, now: number): Reading {
  if (pasted.length > MAXIMUM_LENGTH) return { kind: 'refused' };
  const text = pasted
    .replace(/\p{Cf}/gu, '')
    .replace(/[\u2010-\u2013\u2212]/g, '-')
    .replace(/\s+/g, ' ')
    .trim()
    .replace(/^\w*Date: |[.,]$/gi, '')
    .replace(/^["'“[](.*)["'”\]]$/, '$1')
    .trim()
    // Go repeats an offset that has no name, and adds its monotonic clock.
    .replace(/ m=[+-][\d.]+$/, '')
    .replace(/(([+-]\d\d)\d\d) \2(?:\d\d)?$/, '$1')
    // JavaScript, Java, mail programs and Cadre repeat the zone in brackets.
    .replace(/(?<=UTC|GMT|Z|[+-][\d:]{2,5}) ?[([].*[)\]]$/, '');
  if (/^now$/i.test(text)) return { kind: 'time', time: now };
  if (/^(?:today|yesterday)\b/i.test(text))
    return { kind: 'refused', cause: 'The start of a day depends on the zone. Write its date, or 24h' };
  const [, seconds, fraction, digits] = EPOCH.exec(text) ?? [];
  if (seconds !== undefined && !DATE_AND_HOUR.test(text))
    return { kind: 'time', time: Number(seconds + toMilliseconds(fraction ?? digits)) };
  const duration = readDuration(text);
  if (Number.isNaN(duration)) return readTimestamp(text, now);
  if (AMBIGUOUS_UNIT.test(text))
    return {
      kind: 'refused',
      cause: 'M can mean months or minutes. Write days such as 180d, or minutes such as 6m',
    };
  return { kind: 'time', time: now - duration };
}

function toMilliseconds(fraction = ''): string {
  return fraction.padEnd(3, '0').slice(0, 3);
}

/** Returns NaN if `text` is not a duration. */
function readDuration(text: string): number {
  const parts = text.replace(/ ago$/i, '').replace(/^an? /i, '1 ');
  if (parts === '' || parts.replace(DURATION_PART, '') !== '') return Number.NaN;
  try {
    return [...parts.matchAll(DURATION_PART)].reduce(
      (sum, [, part]) => sum + msToNumber(part as Parameters<typeof msToNumber>[0]),
      0,
    );
  } catch {
    return Number.NaN;
  }
}

/** Takes out the time of day and the zone, whose places differ between programs. The rest is the date. */
function readTimestamp(given: string, now: number): Reading {
  const text = given.replace(
    /^(\d{8})T(\d\d)(\d\d)(\d\d)?/i,
    (_all, day: string, hours: string, minutes: string, seconds: string | undefined) =>
      `${day} ${hours}:${minutes}:${seconds ?? '00'}`,
  );
  const clock = CLOCK.exec(text);
  const { offset, names, date } = splitZone(text.replace(CLOCK, ' '));
  if (names.length > 0 && offset === undefined)
    return clock === null
      ? { kind: 'refused' }
      : {
          kind: 'refused',
          cause: `The zone ${names.join(' ')} is unknown or ambiguous. Replace it by an offset such as +01:00`,
        };
  if (Number.isNaN(offset)) return { kind: 'refused' };

  const isToday = date === '' && clock !== null && offset !== undefined;
  const day = readDate(isToday ? new Date(now + offset).toISOString().slice(0, 10) : date);
  if (day === undefined)
    return clock === null || /\d{4}/.test(date)
      ? { kind: 'refused' }
      : { kind: 'refused', cause: 'Add the date with all four digits of its year' };
  if (day.kind === 'ambiguous')
    return { kind: 'refused', cause: `It can mean ${day.dmy} or ${day.mdy}. Write one of these` };
  // Programs print such forms in local time.
  if (clock !== null && offset === undefined && !/^(?:[a-z]+,? )?\d{4}/i.test(date))
    return { kind: 'refused', cause: 'It has no zone. Add UTC or an offset such as +01:00' };

  const time = Date.parse(`${day.value}T${clock === null ? '00:00' : formatClock(clock)}Z`) - (offset ?? 0);
  if (isToday && time > now)
    return { kind: 'refused', cause: 'That time is still to come today. Add its date' };
  return { kind: 'time', time, assumesUtc: offset === undefined };
}

/** Returns the offset in ms, the names of zones, and the remaining text. An offset overrides a name. */
function splitZone(text: string): { offset: number | undefined; names: string[]; date: string } {
  const [found, sign, hours, minutes = '0'] = OFFSET.exec(text) ?? [];
  const words = text
    .replace(OFFSET, ' ')
    .split(' ')
    .filter((word) => word !== '');
  const names = words.filter((word) => /^\(?[a-z][a-z_/]*\)?$/i.test(word) && !MONTH_OR_WEEKDAY.test(word));
  const date = words.filter((word) => !names.includes(word)).join(' ');
  const [name = '', ...others] = names.map((word) => word.replace(/[()]/g, '').toUpperCase());
  // No zone has a larger offset. It may be the end of a range, as in 14:00-15:30.
  const exists = Number(hours) <= (sign === '-' ? 12 : 14) && Number(minutes) < 60;
  const isOffsetValid = exists && /^[A-Z]{0,5}$|\//.test(names.join(' '));
  const numbered = isOffsetValid ? Number(`${sign}1`) * (Number(hours) + Number(minutes) / 60) : Number.NaN;
  const named =
    others.length === 0 ? ZONES.find(([, known]) => known.split(' ').includes(name))?.[0] : undefined;
  const offset = found === undefined ? named : numbered;
  return { offset: offset === undefined ? undefined : Math.round(offset * HOUR), names, date };
}

/** Returns a time of day in ISO 8601. It is invalid if the given one is. */
function formatClock([, hours = '', minutes, seconds = '00', fraction, half]: RegExpExecArray): string {
  if (half !== undefined && Number(hours) > 12) return 'invalid';
  const hour = half === undefined ? Number(hours) : (Number(hours) % 12) + (/p/i.test(half) ? 12 : 0);
  return `${String(hour).padStart(2, '0')}:${minutes}:${seconds}.${toMilliseconds(fraction)}`;
}
