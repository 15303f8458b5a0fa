import type { StandardSchemaV1 } from '@standard-schema/spec';
import { isRecord } from '../../core/values/json';

/** JSON schema (draft 7). */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** Converted schemas, as JSON. Model agents need theirs in each attempt, and a conversion is slow. */
const converted = new WeakMap<StandardSchemaV1, string>();

/**
 * Returns the JSON schema of the input that `schema` accepts. Undefined if the library cannot convert it.
 * Works with Zod from 4.2 on, and with other libraries that implement https://standardschema.dev/json-schema.
 * Stored hashes depend on the result. Models get theirs from `toModelSchema`, which converts more schemas.
 */
export function jsonSchemaOf(schema: StandardSchemaV1): JsonSchema | undefined {
  const json = converted.get(schema) ?? convert(schema);
  if (json === undefined) return undefined;
  converted.set(schema, json);
  return JSON.parse(json) as JsonSchema;
}

function convert(schema: StandardSchemaV1): string | undefined {
  const { jsonSchema } = schema['~standard'] as { jsonSchema?: unknown };
  if (!isRecord(jsonSchema) || typeof jsonSchema['input'] !== 'function') return undefined;
  try {
    const said: unknown = jsonSchema['input']({ target: 'draft-07' });
    return isRecord(said) ? JSON.stringify(said) : undefined;
  } catch {
    return undefined;
  }
}
