/** Compares an invalid input with a later one. The transcript keeps only hashes of their fields. */
import { isRecord, valueAt } from '../../core/values/json';
import type { FieldHashes } from '../../storage/transcript/ended-call';
import { hashInput } from '../gate/writes';

type Path = readonly string[];
type Field = readonly [path: Path, value: unknown];

const FIELDS_MAXIMUM = 50;
const DEPTH_MAXIMUM = 8;
const CAUSES_MAXIMUM = 5;

/** Returns the hashes of an input's fields, without those that the schema's `error` names. */
export function hashValidFields(input: unknown, error?: unknown): FieldHashes {
  const invalid = listIssuePaths(error);
  const isValid = ([path]: Field): boolean =>
    !invalid.some((start) => start.every((key, index) => key === path[index]));
  // The input of a call with broken JSON is a text.
  const fields = isRecord(input) ? listFields(input, []).filter(isValid) : [];
  return Object.fromEntries(
    fields.slice(0, FIELDS_MAXIMUM).map(([path, value]) => [hashInput(path), hashInput(value)]),
  );
}

/** Returns true if `later` has each of the `valid` fields. A field that it lacks may have had a wrong name, so its value must appear. */
export function hasSameFields(valid: FieldHashes = {}, later: FieldHashes = {}): boolean {
  const values = Object.values(later);
  return Object.entries(valid).every(([path, value]) =>
    Object.hasOwn(later, path) ? later[path] === value : values.includes(value),
  );
}

function listFields(value: unknown, path: Path): Field[] {
  const hasFields = (isRecord(value) || Array.isArray(value)) && path.length < DEPTH_MAXIMUM;
  if (!hasFields) return [[path, value]];
  return Object.entries(value).flatMap(([key, inner]) => listFields(inner, [...path, key]));
}

/** Reads the issues of Cadre, Zod or Standard Schema from the causes of the AI SDK's error. */
function listIssuePaths(error: unknown): Path[] {
  let cause = error;
  for (let depth = 0; depth < CAUSES_MAXIMUM && cause !== undefined; depth += 1) {
    const issues = Array.isArray(cause) ? cause : (valueAt(cause, ['issues']) ?? valueAt(cause, ['details']));
    // An issue without a path, such as a rule about two fields, does not tell which field is wrong.
    if (Array.isArray(issues)) return issues.flatMap(readPaths).filter((path) => path.length > 0);
    cause = valueAt(cause, ['cause']);
  }
  return [];
}

function readPaths(issue: unknown): Path[] {
  const field = valueAt(issue, ['field']);
  if (typeof field === 'string') {
    const keys = field.split('.').filter((key) => key !== '');
    // The model passes the input of some delegates in the field `input`.
    return [keys, ['input', ...keys]];
  }
  const path = valueAt(issue, ['path']);
  return Array.isArray(path) ? [path.map((part: unknown) => String(valueAt(part, ['key']) ?? part))] : [];
}
