import { valueAt } from '../../core/values/json';
import type { AnyAgent } from '../define-agent';
import { jsonSchemaOf } from '../schemas/json-schema';

/** Returns true if the arbiter has a strict schema without the field `input`, which earlier releases did not pass. */
export function refusesInput(arbiter: AnyAgent | undefined): boolean {
  const schema = arbiter && jsonSchemaOf(arbiter.input);
  return schema?.['additionalProperties'] === false && valueAt(schema, ['properties', 'input']) === undefined;
}
