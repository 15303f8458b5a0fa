/** Day before month, or month before day. */
export type DateOrder = 'dmy' | 'mdy';

/** Date orders by column. `both` if a column has dates in both orders. */
export type DateOrders = Readonly<Record<string, DateOrder | 'both'>>;

/** A date in a table. Values are in ISO 8601, with the time of day if the text has one. */
export type ReadDate =
  | { readonly kind: 'certain'; readonly value: string; readonly order?: DateOrder }
  | { readonly kind: 'ambiguous'; readonly dmy: string; readonly mdy: string };

const MAXIMUM_LENGTH = 60;
const MONTHS = 'january february march april may june july august september october november december'.split(
  ' ',
);
const TIME = /(?:T|,?\s+)(\d\d?):(\d\d)(:\d\d(?:\.\d+)?)?\s*([ap]m)?\s*(Z|UTC|GMT|[+-]\d\d:?\d\d)?$/i;
const WEEKDAY = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,?\s+/i;
const FORMS: readonly RegExp[] = [
  /^(?<year>\d{4})[-/.年] ?(?<month>\d\d?)[-/.月] ?(?<day>\d\d?)[.日]?$/,
  /^(?<year>(?:19|20)\d\d)(?<month>\d\d)(?<day>\d\d)$/,
  /^(?<day>\d\d?)(?:st|nd|rd|th|\.)?[-/ ](?<month>[a-z]{3,})[.,]?[-/ ](?<year>\d{4})$/i,
  /^(?<month>[a-z]{3,})\.? (?<day>\d\d?)(?:st|nd|rd|th)?,? (?<year>\d{4})$/i,
];
const YEAR_LAST = /^(\d\d?)[-/.] ?(\d\d?)[-/.] ?(\d{4})$/;

/** Reads a date with a four-digit year, such as `22.11.2026`. Returns undefined for any other text. */
export function readDate(text: string): ReadDate | undefined {
  if (text.length > MAXIMUM_LENGTH || !/\d{4}/.test(text)) return undefined;
  const clock = TIME.exec(text);
  const date = text.slice(0, clock?.index).replace(WEEKDAY, '');
  const time = clock === null ? '' : isoTime(clock);
  for (const form of FORMS) {
    const { year, month = '', day = '' } = form.exec(date)?.groups ?? {};
    const value = year === undefined ? undefined : isoDate(year, month, day);
    if (value !== undefined) return { kind: 'certain', value: value + time };
  }
  const [, first = '', second = '', year] = YEAR_LAST.exec(date) ?? [];
  if (year === undefined) return undefined;
  const dmy = isoDate(year, second, first)?.concat(time);
  const mdy = isoDate(year, first, second)?.concat(time);
  if (dmy === undefined) return mdy === undefined ? undefined : { kind: 'certain', value: mdy, order: 'mdy' };
  if (mdy === undefined) return { kind: 'certain', value: dmy, order: 'dmy' };
  return dmy === mdy ? { kind: 'certain', value: dmy } : { kind: 'ambiguous', dmy, mdy };
}

/** Returns undefined if the calendar has no such day. */
function isoDate(year: string, month: string, day: string): string | undefined {
  const index = /\d/.test(month)
    ? Number(month) - 1
    : MONTHS.findIndex((name) => name.startsWith(month.toLowerCase()));
  const exists = new Date(Date.UTC(Number(year), index, Number(day))).getUTCMonth() === index;
  return exists ? `${year}-${String(index + 1).padStart(2, '0')}-${day.padStart(2, '0')}` : undefined;
}

function isoTime([, hours, minutes, seconds = ':00', half, zone = '']: RegExpExecArray): string {
  const hour = half === undefined ? Number(hours) : (Number(hours) % 12) + (/p/i.test(half) ? 12 : 0);
  const offset = zone.replace(/^[a-z]+$/i, 'Z').replace(/(\d\d)(\d\d)/, '$1:$2');
  return `T${String(hour).padStart(2, '0')}:${minutes}${seconds}${offset}`;
}
