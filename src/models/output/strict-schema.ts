/**
 * Converts JSON schemas for OpenAI's strict mode, in which answers always match the schema. It supports only
 * some keywords. All fields must be required, and additional properties are not allowed.
 */
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { isRecord } from '../../core/values/json';

/** Keywords that need no conversion. */
const PLAIN: readonly string[] = [
  '$schema',
  '$ref',
  'title',
  'description',
  'type',
  'enum',
  'const',
  'required',
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
  'minItems',
  'maxItems',
];

/**
 * Converts `schema` for the strict mode. Returns undefined if that is not possible, for example because of
 * optional fields or records.
 */
export function strictSchema(schema: unknown): JsonSchema | undefined {
  if (!isRecord(schema) || !hasKind(schema)) return undefined;
  const strict: Record<string, unknown> = {};
  for (const [keyword, value] of Object.entries(schema)) {
    const changed = strictKeyword(keyword, value);
    if (changed === undefined) return undefined;
    strict[keyword] = changed;
  }
  if (schema['type'] !== 'object') return strict;
  const { properties, required } = schema;
  const names = isRecord(properties) ? Object.keys(properties) : undefined;
  const all = names?.every((name) => Array.isArray(required) && required.includes(name));
  return all === true ? { ...strict, additionalProperties: false } : undefined;
}

function hasKind(schema: Record<string, unknown>): boolean {
  return ['type', 'anyOf', '$ref', 'enum', 'const'].some((keyword) => schema[keyword] !== undefined);
}

function strictKeyword(keyword: string, value: unknown): unknown {
  switch (keyword) {
    case 'additionalProperties':
      return value === false ? value : undefined;
    case 'items':
      return strictSchema(value);
    case 'anyOf':
      return Array.isArray(value) ? allOf(value.map(strictSchema)) : undefined;
    case 'properties':
    case '$defs':
    case 'definitions': {
      if (!isRecord(value)) return undefined;
      const schemas = allOf(Object.values(value).map(strictSchema));
      return schemas && Object.fromEntries(Object.keys(value).map((name, index) => [name, schemas[index]]));
    }
    // JSON schema may have any keyword, so this switch needs a default.
    default:
      return PLAIN.includes(keyword) ? value : undefined;
  }
}

function allOf<Value>(values: readonly (Value | undefined)[]): readonly Value[] | undefined {
  return values.includes(undefined) ? undefined : (values as readonly Value[]);
}
