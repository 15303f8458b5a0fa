import { firstCharacters } from '../text/one-line';

/** A value that is unchanged after `JSON.parse(JSON.stringify(value))`. */
export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

/**
 * Returns the length of `value` as UTF-8 JSON, in bytes. 0 for `undefined`. Throws TypeError if
 * JSON.stringify does.
 */
export function jsonBytes(value: unknown): number {
  const text = JSON.stringify(value);
  return text === undefined ? 0 : utf8Bytes(text);
}

/**
 * Returns the length of `text` in UTF-8, in bytes. It counts code units, because the workflow sandbox has no
 * Buffer.
 */
export function utf8Bytes(text: string): number {
  let bytes = 0;
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800) bytes += 2;
    else if (unit >= 0xd800 && unit < 0xdc00 && index + 1 < text.length) {
      bytes += 4;
      index++;
    } else bytes += 3;
  }
  return bytes;
}

/**
 * Returns true if lists and objects in `value` are nested more than `levels` deep. It does not recurse, so
 * deep values cannot overflow the stack. `value` must not contain cycles.
 */
export function isDeeperThan(value: unknown, levels: number): boolean {
  let level: unknown[] = [value];
  for (let depth = 0; level.length > 0; depth += 1) {
    if (depth > levels) return true;
    level = level.flatMap((item) => (typeof item === 'object' && item !== null ? Object.values(item) : []));
  }
  return false;
}

/**
 * Returns `value` as JSON with sorted fields, so that equal objects give the same text. `value` must be JSON.
 */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(value, (_key, item: unknown) =>
    isRecord(item) ? Object.fromEntries(Object.entries(item).sort(([a], [b]) => (a < b ? -1 : 1))) : item,
  );
}

/** Returns true for an object that is neither null nor an array. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Ends a switch over a union type. A missing case then becomes a compile error. */
export function assertNever(value: never): never {
  throw new TypeError(`Unexpected member of a union: ${JSON.stringify(value)}`);
}

/** Returns the value at a path of field names, or undefined if there is none. */
export function valueAt(value: unknown, path: readonly string[]): unknown {
  return path.reduce<unknown>((of, key) => (isRecord(of) ? of[key] : undefined), value);
}

/**
 * Returns the beginning of the value's JSON for a message. Returns the type if the value cannot be converted
 * to JSON.
 */
export function shownJson(value: unknown): string {
  try {
    return firstCharacters(JSON.stringify(value) ?? 'nothing', 80);
  } catch {
    return typeof value;
  }
}

/** Parses `text`. Returns `otherwise` if it is not JSON. */
export function parseJson(text: string, otherwise?: unknown): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return otherwise;
  }
}

/** A problem with a field of an object: the field's path and the expected value. */
export type FieldProblem = readonly [path: readonly string[], expected: string];

/** Returns a {@link FieldProblem} as a message. `prefix` is added before the field's path. */
export function fieldMessage(of: unknown, [path, expected]: FieldProblem, prefix = ''): string {
  const got = shownJson(valueAt(of, path));
  return `Expected ${prefix}${path.join('.')} to be ${expected}, got ${got}`;
}

/** Returns true if JSON keeps `value` unchanged, except for undefined fields. */
export function isJson(value: unknown): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean';
  if (value === null) return true;
  if (Array.isArray(value)) return value.every(isJson);
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  return isPlain && Object.values(value).every((field) => field === undefined || isJson(field));
}
