/**
 * References to outputs in a plan's inputs. `{ "$output": "<step id>" }` is the whole output.
 * `{ "$output": "<step id>", "path": "customer.orders.0" }` is one field of it.
 */
import { CadreError } from '../errors/failures';
import { isRecord, shownJson } from '../values/json';

/** Field names from the outside in. Empty for the whole output. Indexes of lists are written as numbers. */
export type FieldPath = readonly string[];

interface OutputReference {
  readonly step: string;
  readonly path: FieldPath;
  /** True if the output may lack the last field of the path. */
  readonly optional?: boolean;
}

/** The valid forms of a reference, for messages. */
const ALLOWED = '{ "$output": "<step id>" } or { "$output": "<step id>", "path": "<field>.<field>" }';
const FIELDS_SHOWN = 20;

/** Returns a reference for a plan. An empty path is left out. */
export function writeReference(step: string, path: FieldPath): Record<string, string> {
  return { $output: step, ...(path.length === 0 ? {} : { path: writePath(path) }) };
}

/** Joins the fields with dots. A dot within a field name gets a backslash. */
export function writePath(path: FieldPath): string {
  return path.map((field) => field.replace(/[\\.]/g, '\\$&')).join('.');
}

function readPath(text: string): FieldPath {
  const fields = [''];
  for (const [part, escaped] of text.matchAll(/\\([\\.])|[^]/gu)) {
    if (part === '.') fields.push('');
    else fields.push(`${fields.pop() ?? ''}${escaped ?? part}`);
  }
  return fields;
}

/** Returns `value` as a reference, or undefined if it is not one. */
function readReference(value: unknown): OutputReference | undefined {
  if (!isRecord(value) || typeof value['$output'] !== 'string') return undefined;
  const { $output: step, path, optional, ...rest } = value;
  if (Object.keys(rest).length > 0) return undefined;
  if (optional !== undefined && (optional !== true || path === undefined)) return undefined;
  if (!Object.hasOwn(value, 'path')) return { step, path: [] };
  const fields = typeof path === 'string' ? readPath(path) : [''];
  return fields.includes('') ? undefined : { step, path: fields, optional: optional === true };
}

/** Returns the steps whose outputs `value` refers to. Each appears once. */
export function outputReferences(value: unknown): string[] {
  const steps = new Set<string>();
  collect(value, steps);
  return [...steps];
}

function collect(value: unknown, into: Set<string>): void {
  if (Array.isArray(value)) {
    for (const item of value) collect(item, into);
  } else if (isRecord(value)) {
    const reference = readReference(value);
    if (reference !== undefined) into.add(reference.step);
    else for (const item of Object.values(value)) collect(item, into);
  }
}

/** An object that has the key `$output` but is not a valid reference. */
export interface ReferenceProblem {
  /** Path of the object in the searched value. */
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** Returns all objects in `value` that have the key `$output` but are not valid references. */
export function referenceProblems(value: unknown): ReferenceProblem[] {
  if (typeof value !== 'object' || value === null || readReference(value) !== undefined) return [];
  if (Object.hasOwn(value, '$output')) {
    return [{ path: [], message: `Expected ${ALLOWED}, got ${shownJson(value)}` }];
  }
  const items: Iterable<[string | number, unknown]> = Array.isArray(value)
    ? value.entries()
    : Object.entries(value);
  return [...items].flatMap(([key, item]) =>
    referenceProblems(item).map(({ path, message }) => ({ path: [key, ...path], message })),
  );
}

/**
 * Returns `input` with all references replaced by values from `outputs`. If an output is null, all its fields
 * are null. For example, skipped steps have the output null. Throws AgentInputInvalid if an output lacks a
 * field.
 */
export function fillInput(input: unknown, outputs: ReadonlyMap<string, unknown>): unknown {
  if (Array.isArray(input)) return input.map((item) => fillInput(item, outputs));
  if (!isRecord(input)) return input;
  const reference = readReference(input);
  if (reference !== undefined) return fieldOf(outputs.get(reference.step), reference);
  return Object.fromEntries(
    Object.entries(input).flatMap(([key, value]) =>
      isAbsent(value, outputs) ? [] : [[key, fillInput(value, outputs)]],
    ),
  );
}

/** Returns true for an optional reference to a field that the output lacks. */
function isAbsent(value: unknown, outputs: ReadonlyMap<string, unknown>): boolean {
  const reference = readReference(value);
  if (!reference?.optional) return false;
  const { step, path } = reference;
  const parent = fieldOf(outputs.get(step), { step, path: path.slice(0, -1) });
  return isRecord(parent) && !Object.hasOwn(parent, path.at(-1) ?? '');
}

function fieldOf(output: unknown, { step, path }: OutputReference): unknown {
  if (output === null || output === undefined) return output;
  let value: unknown = output;
  for (const [depth, field] of path.entries()) {
    if (
      typeof value !== 'object' ||
      value === null ||
      !Object.hasOwn(value, field) ||
      isLength(value, field)
    ) {
      const parent = depth === 0 ? 'it' : `"${writePath(path.slice(0, depth))}"`;
      const message = `The output of step "${step}" has no "${writePath(path)}": ${parent} ${contentOf(value)}`;
      throw new CadreError('AgentInputInvalid', message);
    }
    value = (value as Record<string, unknown>)[field];
  }
  return value;
}

/** Returns true for the length of a list, which is not part of its JSON. */
function isLength(value: object, field: string): boolean {
  return Array.isArray(value) && field === 'length';
}

/** Returns a short description of a value's fields. */
function contentOf(value: unknown): string {
  if (Array.isArray(value)) {
    const { length } = value;
    return length === 0 ? 'is an empty list' : `is a list with the indices 0 to ${length - 1}`;
  }
  if (!isRecord(value)) return `is ${shownJson(value)}`;
  const fields = Object.keys(value);
  if (fields.length === 0) return 'is an empty object';
  const more = fields.length > FIELDS_SHOWN ? ` and ${fields.length - FIELDS_SHOWN} more` : '';
  return `has ${fields.slice(0, FIELDS_SHOWN).join(', ')}${more}`;
}
