import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CadreError, type FailureType } from '../../core/errors/failures';
import { shownJson, valueAt } from '../../core/values/json';
import { copyData } from '../../util/copy-data';
import { isSmall } from '../../util/files/large-json';

const ISSUES_SHOWN = 3;
/** Zod's codes for `refine`, `max` and `min`. They refuse values that have the right shape. */
const REFINEMENT_CODES: readonly unknown[] = ['custom', 'too_big', 'too_small'];
/** A registered symbol, because the command line and the project may use different copies of Cadre. */
const OF_REFINEMENTS = Symbol.for('cadre.refinement-error');

/**
 * Parses `value` with `schema`. Throws a CadreError of `type`. Its message contains `what` and the first
 * invalid fields, and its details up to 20 issues. `showsValues`: the message also contains the invalid
 * values. Do not set it for messages to models, because their recorded requests would change.
 */
export async function validate<Value>(
  schema: StandardSchemaV1<unknown, Value>,
  value: unknown,
  type: FailureType,
  what: string,
  { showsValues = false }: { readonly showsValues?: boolean } = {},
): Promise<Value> {
  const result = await schema['~standard'].validate(value);
  if (result.issues === undefined) return copyParsed(result.value, value);
  const issues = result.issues.map(({ message, path = [] }) => ({
    field: path.map(keyOf).join('.'),
    message: showsValues ? withValue(message, path.reduce(valueIn, value)) : message,
  }));
  const shown = issues
    .slice(0, ISSUES_SHOWN)
    .map(({ field, message }) => (field === '' ? message : `${field}: ${message}`));
  const more = issues.length > ISSUES_SHOWN ? `; and ${issues.length - ISSUES_SHOWN} more` : '';
  const error = new CadreError(type, `${what} does not match its schema: ${shown.join('; ')}${more}`, {
    details: issues.slice(0, 20),
  });
  throw isRefinementError(result) ? markRefinementError(error) : error;
}

/**
 * Returns a copy of the value that a schema has made from `given`. The schema's defaults are shared by all its calls, and
 * other code may keep `given`. The parts of a large `given` are not copied, because that would block the event loop.
 */
export function copyParsed<Value>(parsed: Value, given: unknown): Value {
  return copyData(parsed, isSmall(given) ? undefined : given);
}

/** Returns true if only refinements and limits have refused a value. Also takes an object with `issues`. */
export function isRefinementError(error: unknown): boolean {
  if (typeof error === 'object' && error !== null && OF_REFINEMENTS in error) return true;
  const issues = valueAt(error, ['issues']);
  return (
    Array.isArray(issues) && issues.every((issue) => REFINEMENT_CODES.includes(valueAt(issue, ['code'])))
  );
}

export function markRefinementError(error: CadreError): CadreError {
  return Object.defineProperty(error, OF_REFINEMENTS, { value: true });
}

type PathPart = NonNullable<StandardSchemaV1.Issue['path']>[number];

function keyOf(part: PathPart): PropertyKey {
  return typeof part === 'object' ? part.key : part;
}

function valueIn(of: unknown, part: PathPart): unknown {
  return typeof of === 'object' && of !== null
    ? (of as Record<PropertyKey, unknown>)[keyOf(part)]
    : undefined;
}

/** Adds the invalid value to the message of a schema, unless the message already names it. */
function withValue(message: string, value: unknown): string {
  const isNamed = /\b(received|got)\b/i.test(message);
  return isNamed || value === undefined || typeof value === 'object'
    ? message
    : `${message}, got ${shownJson(value)}`;
}
