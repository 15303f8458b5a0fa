/** Helpers to define kinds of agents that have additional fields, such as `commandAgent`. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { type CadreError, fieldError } from '../../core/errors/failures';

/** Schema that accepts any value and returns it unchanged. */
export const ANYTHING: StandardSchemaV1 = {
  '~standard': { version: 1, vendor: 'cadre', validate: (value) => ({ value }) },
};

/** Returns a copy of `fields` without the fields named in `own`. */
export function without<Fields extends object, Own extends string>(
  fields: Fields,
  own: readonly Own[],
): Omit<Fields, Own> {
  return Object.fromEntries(
    Object.entries(fields).filter(([field]) => !own.some((one) => one === field)),
  ) as Omit<Fields, Own>;
}

/** Returns a ConfigInvalid error that names the field. */
export function invalid(agent: string, field: string, expected: string, got: unknown): CadreError {
  return fieldError('ConfigInvalid', `\`${field}\` of agent "${agent}"`, expected, got);
}
