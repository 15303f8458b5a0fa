/** Results of a release, with which those of today are compared: values, fields and types, but not words. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

type Pattern = unknown;

/** Fields whose texts are for people: they may be worded anew. */
const WORDS = new Set(['fix', 'message', 'rationale', 'reason', 'text', 'why']);
/** Fields whose values depend on what runs at the moment. */
const LIVE = new Set(['knowledge', 'waited', 'elapsed']);
const EACH = '(each)';
/** Of the items of a list that was always empty. */
const NONE = '(none)';

/**
 * Compares by name with what `file` holds. With RELEASED_RECORD set it writes the file instead: run it so twice or more on a
 * checkout of the release, since only what is the same in all runs is compared by value, and the rest by type.
 */
export class Results {
  private readonly released: Record<string, Pattern>;
  private readonly records = process.env['RELEASED_RECORD'] !== undefined;

  constructor(private readonly file: string) {
    this.released = existsSync(file)
      ? (JSON.parse(readFileSync(file, 'utf8')) as Record<string, Pattern>)
      : {};
  }

  /**
   * The fields that the release had under `name` and that `value` lacks, or has with other values. More fields are allowed.
   * `live`: only types are compared, since the values depend on what else runs.
   */
  problems(name: string, value: unknown, { live = false } = {}): string[] {
    const now = JSON.parse(JSON.stringify(value ?? null)) as unknown;
    if (this.records) {
      const pattern = live ? shapeOf(now) : patternOf(now);
      this.released[name] = name in this.released ? merged(this.released[name], pattern) : pattern;
      return [];
    }
    return name in this.released
      ? [...differences(this.released[name], now, name)]
      : [`${name}: not recorded`];
  }

  /** Writes what was recorded. */
  close(): void {
    if (this.records) writeFileSync(this.file, `${JSON.stringify(this.released, undefined, 2)}\n`);
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function typeOf(value: unknown): string {
  return typeof value === 'string' && /^\((?:string|number|boolean|object|any)\)$/.test(value)
    ? value
    : `(${typeof value})`;
}

function patternOf(value: unknown, key = ''): Pattern {
  if (LIVE.has(key)) return shapeOf(value);
  if (typeof value === 'string' && WORDS.has(key)) return '(string)';
  // Ports, paths, processes and builds are of the machine.
  if (typeof value === 'string' && /127\.0\.0\.1|^\/|@.+\/|\d\+[0-9a-f]{8}/.test(value)) return '(string)';
  // Times, and terms of leaders.
  if (typeof value === 'number' && value > 1e9) return '(number)';
  if (Array.isArray(value)) return value.map((one) => patternOf(one));
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, patternOf(one, name)]));
}

/** The fields of `value` with their types. A union keeps what tells its members apart. */
function shapeOf(value: unknown): Pattern {
  if (Array.isArray(value)) return each(value.map(shapeOf));
  if (!isObject(value)) return value === null ? '(any)' : typeOf(value);
  const names = Object.keys(value);
  // By replica: the names are made anew each time.
  if (names.some((name) => /:[0-9a-f]{8}$/.test(name))) return '(object)';
  return Object.fromEntries(names.map((name) => [name, shapeOf(value[name])]));
}

/** What holds for both. */
function merged(a: Pattern, b: Pattern): Pattern {
  if (JSON.stringify(a) === JSON.stringify(b) || b === NONE) return a;
  if (a === NONE) return b;
  if (isObject(a) && isObject(b) && EACH in a && EACH in b) return each([a[EACH], b[EACH]]);
  if (isObject(a) && EACH in a && Array.isArray(b)) return each([a[EACH], ...b]);
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length ? a.map((one, index) => merged(one, b[index])) : each([...a, ...b]);
  }
  if (isObject(a) && isObject(b)) return EACH in a || EACH in b ? '(any)' : mergedFields(a, b);
  return typeOf(a) === typeOf(b) && typeof a !== 'object' ? typeOf(a) : '(any)';
}

function each(all: readonly Pattern[]): Pattern {
  return { [EACH]: all.length === 0 ? NONE : all.reduce(merged) };
}

function mergedFields(a: Record<string, unknown>, b: Record<string, unknown>): Pattern {
  const names = [...new Set([...Object.keys(a), ...Object.keys(b)].map((name) => name.replace(/\?$/, '')))];
  return Object.fromEntries(
    names.map((name) => {
      const [one, other] = [a, b].map((of) => of[name] ?? of[`${name}?`]);
      if (name in a && name in b) return [name, merged(one, other)];
      return [`${name}?`, one === undefined || other === undefined ? (one ?? other) : merged(one, other)];
    }),
  );
}

function* differences(released: Pattern, now: unknown, path: string): Generator<string> {
  if (released === '(any)' || released === NONE) return;
  if (isObject(released) && EACH in released) {
    if (!Array.isArray(now)) yield `${path}: expected a list, got ${JSON.stringify(now)}`;
    else
      for (const [index, one] of now.entries()) yield* differences(released[EACH], one, `${path}[${index}]`);
  } else if (Array.isArray(released) && Array.isArray(now)) {
    if (released.length !== now.length) yield `${path}: expected ${released.length} items, got ${now.length}`;
    for (const [index, one] of released.entries()) yield* differences(one, now[index], `${path}[${index}]`);
  } else if (isObject(released) && isObject(now)) {
    for (const [name, one] of Object.entries(released)) {
      const field = name.replace(/\?$/, '');
      if (field !== name && !(field in now)) continue;
      yield* differences(one, now[field], `${path}.${field}`);
    }
  } else if (released !== now && released !== `(${typeof now})`) {
    yield `${path}: expected ${JSON.stringify(released)}, got ${JSON.stringify(now)}`;
  }
}
