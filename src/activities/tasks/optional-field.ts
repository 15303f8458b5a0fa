import type { StandardSchemaV1 } from '@standard-schema/spec';
import { isRecord, valueAt } from '../../core/json';
import type { FieldPath } from '../../core/output-reference';
import { type JsonSchema, jsonSchemaOf } from '../json-schema';

/** A batch makes one plan per row, so each schema is converted only once. */
const converted = new WeakMap<StandardSchemaV1, JsonSchema>();

/** Returns true if `schema` declares the last field of `path` as optional. */
export function isOptionalField(schema: StandardSchemaV1 | undefined, path: FieldPath): boolean {
  if (schema === undefined || path.length === 0) return false;
  if (!converted.has(schema)) converted.set(schema, jsonSchemaOf(schema) ?? {});
  return isOptional(converted.get(schema), path);
}

function isOptional(schema: unknown, path: FieldPath): boolean {
  if (!isRecord(schema)) return false;
  const { anyOf, oneOf, items, required } = schema;
  if ([anyOf, oneOf].flat().some((one) => isOptional(one, path))) return true;
  const [name = '', ...rest] = path;
  const field = valueAt(schema, ['properties', name]);
  if (rest.length > 0) return isOptional(field ?? items, rest);
  return isRecord(field) && !('default' in field) && ![required].flat().includes(name);
}
