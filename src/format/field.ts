import { isStoredFile } from '../core/values/stored-file';
import { isRecord } from '../core/values/json';
import { oneLine } from '../core/text/one-line';
import { isStoredFolder, nameFolder } from '../core/values/stored-folder';

/** The name of a field, and its value on one line. */
export type Field = readonly [name: string, text: string];

const FIELD_MAXIMUM_LENGTH = 200;
export const FIELDS_MAXIMUM = 20;

/** Returns the first fields of an object for a title or a table. Any other value becomes one field named `name`. */
export function fieldsOf(value: unknown, name: string): Field[] {
  const entries =
    isRecord(value) && !isStoredFile(value) && !isStoredFolder(value)
      ? Object.entries(value)
      : [[name, value] as const];
  return entries.slice(0, FIELDS_MAXIMUM).map(([key, one]) => [cellOf(key), cellOf(one)]);
}

/** Returns all names and values in `value` as they read, without the quotes and escapes of JSON. */
export function textOf(value: unknown, depth = 0): string {
  if (typeof value !== 'object' || value === null)
    return typeof value === 'string' ? value : JSON.stringify(value ?? null);
  if (isStoredFile(value)) return value.name;
  if (isStoredFolder(value)) return nameFolder(value);
  // Very deep values would exhaust the stack.
  if (depth > 10) return JSON.stringify(value);
  const parts = Array.isArray(value)
    ? value.map((one) => textOf(one, depth + 1))
    : Object.entries(value).map(([key, one]) => `${key}: ${textOf(one, depth + 1)}`);
  return depth === 0 ? parts.join(', ') : `(${parts.join(', ')})`;
}

/** Returns the beginning of a value on one line. */
export function cellOf(value: unknown): string {
  return oneLine(textOf(value).slice(0, 4 * FIELD_MAXIMUM_LENGTH), FIELD_MAXIMUM_LENGTH);
}
