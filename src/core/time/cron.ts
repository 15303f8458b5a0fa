/** Reads Temporal's cron expressions. Only the server checks them. */

const SHORTHANDS: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
};

/** The memo of a scheduled task that has the text of its expression. The server keeps only a parsed form. */
export const CRON_MEMO = 'cron';

const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 };
const DAY_SECONDS = 86_400;

/** Returns true if the expression has at most one start per day. Such a start runs late instead of being skipped. */
export function startsAtMostDaily(cron: string): boolean {
  const [first, interval = ''] = splitWords(cron);
  if (first === '@every') return measureInterval(interval) >= DAY_SECONDS;
  const [minute = '', hour = ''] = splitFields(cron);
  const second = splitWords(cron).length === 7 ? first : undefined;
  const times = [listValues(second ?? '0', 60), listValues(minute, 60), listValues(hour, 24)];
  return times.every(({ length }) => length === 1);
}

/** Returns the seconds of an interval such as `1d12h`. A phase may follow it after a slash. */
function measureInterval(interval: string): number {
  const parts = [...interval.replace(/\/.*/, '').matchAll(/([\d.]+)([a-z]+)/g)];
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_SECONDS[unit] ?? 0), 0);
}

/** Returns the fields from the minute on. */
export function splitFields(cron: string): string[] {
  const fields = splitWords(cron);
  // An expression with seven fields starts with the second.
  return fields.length === 7 ? fields.slice(1) : fields;
}

function splitWords(cron: string): string[] {
  const expression = cron.replace(/#.*/, '').trim();
  return (SHORTHANDS[expression] ?? expression).toLowerCase().split(/\s+/);
}

/** Returns the numbers below `count` that `field` matches. */
export function listValues(field: string, count: number): number[] {
  return Array.from({ length: count }, (_, value) => value).filter((value) => matchesField(field, value, 0));
}

/** `field` is a list of values, ranges and steps, such as `1-5,10/2`. `lowest` is the first value of `*`. */
export function matchesField(
  field: string,
  value: number,
  lowest: number,
  names: readonly string[] = [],
): boolean {
  const parse = (text: string): number =>
    /^\d+$/.test(text) ? Number(text) : names.indexOf(text.slice(0, 3));
  return field.split(',').some((part) => {
    const [range = '', step] = part.split('/');
    const [from = lowest, to] = range === '*' ? [lowest, Infinity] : range.split('-').map(parse);
    const last = to ?? (step === undefined ? from : Infinity);
    return value >= from && value <= last && (value - from) % Number(step ?? 1) === 0;
  });
}
