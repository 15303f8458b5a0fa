import type { Duration } from '@temporalio/common';
import { isRecord } from '../../core/values/json';
import { POLICY_FIELDS } from '../../core/attempt/policy';
import { msToNumber } from '../../core/time/sdk-time';
import type { Path } from './json-text';

const ANY = '*';
const NO_DURATION = Symbol('no duration');

/** A field that has a shorter notation in a file. */
interface Shorthand {
  readonly path: Path;
  readonly read: (value: unknown) => unknown;
}

const DURATIONS: readonly Path[] = [
  ['timeLimit'],
  ...['answerWithin', 'validFor'].map((field) => ['steps', ANY, 'approval', field]),
  ...Object.entries(POLICY_FIELDS)
    .filter(([, { unit }]) => unit === 'ms')
    .map(([field]) => ['steps', ANY, 'policy', ...field.split('.')]),
];

const SHORTHANDS: readonly Shorthand[] = [
  ...DURATIONS.map((path) => ({ path, read: readDuration })),
  { path: ['steps', ANY, 'approval'], read: (value) => (value === true ? {} : value) },
  {
    path: ['steps', ANY, 'policy', 'retry', 'maximumAttempts'],
    read: (value) => (value === 'unlimited' ? 0 : value),
  },
];

/** Converts a text such as `30 s` to ms. Returns any other value unchanged. */
function readDuration(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  try {
    return msToNumber(value as Duration);
  } catch {
    return NO_DURATION;
  }
}

/**
 * Replaces the shorthands of a file, such as `30 s`. `misread` has the paths of texts that are not durations.
 */
export function expandShorthands(value: unknown): { input: unknown; misread: readonly Path[] } {
  const misread: Path[] = [];
  const read = (given: unknown, path: Path): unknown => {
    const rules = SHORTHANDS.filter((one) => startsWith(one.path, path));
    const rule = rules.find((one) => one.path.length === path.length);
    const meant = rule === undefined ? given : rule.read(given);
    if (meant === NO_DURATION) {
      misread.push(path);
      return given;
    }
    if (rules.length === 0) return meant;
    if (Array.isArray(meant)) return meant.map((item, index) => read(item, [...path, index]));
    if (!isRecord(meant)) return meant;
    return Object.fromEntries(
      Object.entries(meant).map(([field, inner]) => [field, read(inner, [...path, field])]),
    );
  };
  if (!isRecord(value)) return { input: value, misread };
  // This field tells editors which schema a JSON file has. It is not part of the input.
  const { $schema, ...input } = value;
  return { input: read(typeof $schema === 'string' ? input : value, []), misread };
}

function startsWith(pattern: Path, path: Path): boolean {
  return (
    pattern.length >= path.length &&
    path.every((part, index) => pattern[index] === ANY || pattern[index] === part)
  );
}

/** Returns true if the field `path` is a duration. */
export function isDuration(path: Path): boolean {
  return DURATIONS.some((pattern) => pattern.length === path.length && startsWith(pattern, path));
}
