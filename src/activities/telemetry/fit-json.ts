import { isRecord } from '../../core/values/json';

/** Length below which texts are not shortened. Ids, names and types stay complete. */
const TEXT_MINIMUM = 200;

/** Which entries of the outermost list to keep if not all fit. Nested lists and objects keep their first entries. */
export type KeptEntries = 'first' | 'last';

/**
 * Returns `value` as valid JSON of at most `maximum` characters. Shortens the longest texts first, and then leaves out
 * entries. Throws if `value` is not JSON.
 */
export function fitJson(value: unknown, maximum: number, kept: KeptEntries): string {
  const whole = JSON.stringify(value);
  if (whole.length <= maximum) return whole;
  const plain: unknown = JSON.parse(whole);
  const format = (text: number, entries: number): string =>
    JSON.stringify(shorten(plain, { text, entries }, kept));
  return (
    findLargest(TEXT_MINIMUM, maximum, (text) => format(text, Infinity)) ??
    findLargest(1, maximum, (entries) => format(TEXT_MINIMUM, entries)) ??
    format(TEXT_MINIMUM, 0)
  );
}

/** Returns the JSON for the largest limit from `lowest` on with which it fits. Undefined if there is none. */
function findLargest(lowest: number, maximum: number, format: (limit: number) => string): string | undefined {
  let best = format(lowest);
  if (best.length > maximum) return undefined;
  for (let low = lowest, high = maximum; low < high;) {
    const middle = Math.ceil((low + high) / 2);
    const json = format(middle);
    if (json.length > maximum) high = middle - 1;
    else [low, best] = [middle, json];
  }
  return best;
}

interface Limits {
  /** Characters per text. */
  readonly text: number;
  /** Entries per list or object. */
  readonly entries: number;
}

function shorten(value: unknown, limits: Limits, kept: KeptEntries = 'first'): unknown {
  const { text, entries } = limits;
  if (typeof value === 'string')
    // The cut must not separate a surrogate pair.
    return value.length <= text ? value : `${value.slice(0, text - 1).replace(/[\ud800-\udbff]$/, '')}…`;
  if (Array.isArray(value)) {
    const start = kept === 'last' ? Math.max(0, value.length - entries) : 0;
    return value.slice(start, start + entries).map((entry) => shorten(entry, limits));
  }
  if (!isRecord(value)) return value;
  const fields = Object.entries(value).slice(0, entries);
  return Object.fromEntries(fields.map(([name, field]) => [name, shorten(field, limits)]));
}
