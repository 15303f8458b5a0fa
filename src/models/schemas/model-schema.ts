/** Converts the schemas that models see: outputs, and the inputs of delegates and tools. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { ANYTHING } from '../../activities/definition/agent-fields';
import { type JsonSchema, jsonSchemaOf } from '../../activities/schemas/json-schema';
import { warnOnce } from '../../util/warn-of-options';
import { convertZod } from './convert-zod';

export type ModelSchema =
  /** The library has converted it. Versions up to 0.5.0 showed only these schemas. */
  | { readonly kind: 'standard'; readonly json: JsonSchema }
  /** Cadre has converted it. A partial schema lacks the types of some fields, such as a Date. */
  | { readonly kind: 'converted' | 'partial'; readonly json: JsonSchema }
  | { readonly kind: 'missing'; readonly json?: undefined };

/** Results as JSON, because providers may change the objects that they get. */
const cache = new WeakMap<StandardSchemaV1, string>();

/** Never use the result in a hash: stored hashes depend on `jsonSchemaOf`. */
export function toModelSchema(schema: StandardSchemaV1): ModelSchema {
  const text = cache.get(schema) ?? JSON.stringify(convert(schema));
  cache.set(schema, text);
  return JSON.parse(text) as ModelSchema;
}

function convert(schema: StandardSchemaV1): ModelSchema {
  const standard = jsonSchemaOf(schema);
  if (standard !== undefined) return { kind: 'standard', json: standard };
  const whole = convertZod(schema, 'throw');
  if (whole !== undefined) return { kind: 'converted', json: whole };
  const partial = convertZod(schema, 'any');
  const hasContent = partial !== undefined && Object.keys(partial).some((keyword) => keyword !== '$schema');
  return hasContent ? { kind: 'partial', json: partial } : { kind: 'missing' };
}

/** Converts `schema`, and warns once if the model cannot see all of it. It does not throw, since a prompt may describe the fields. */
export function convertOrWarn(schema: StandardSchemaV1, subject: string): ModelSchema {
  const result = toModelSchema(schema);
  const { kind } = result;
  if (kind === 'standard' || kind === 'converted') return result;
  if (schema['~standard'].vendor === ANYTHING['~standard'].vendor) return result;
  const unseen = kind === 'partial' ? 'the types of some fields in' : 'the schema of';
  warnOnce(
    `The model does not see ${unseen} ${subject}. ${SCHEMA_ADVICE}, or describe the fields in the instructions`,
    'CADRE_SCHEMA_NOT_SHOWN',
  );
  return result;
}

export const SCHEMA_ADVICE =
  'Use only JSON types (no Date or custom type), with Zod 3.24 or newer or a library that implements Standard JSON Schema';
