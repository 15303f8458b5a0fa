import { isRecord } from '../../core/values/json';

/** Keywords whose value is a schema or a list of schemas. */
const NESTED = ['items', 'prefixItems', 'anyOf', 'oneOf', 'allOf', 'additionalProperties', 'propertyNames'];
/** Keywords whose value has a schema per name. */
const NAMED = ['properties', 'patternProperties', '$defs', 'definitions'];

/** Returns a copy of a JSON schema in which `convert` has replaced each direct subschema. */
export function mapSubschemas(
  schema: Readonly<Record<string, unknown>>,
  convert: (subschema: unknown) => unknown,
): Record<string, unknown> {
  const convertValue = (keyword: string, value: unknown): unknown => {
    if (NESTED.includes(keyword))
      return Array.isArray(value) ? value.map((one) => convert(one)) : convert(value);
    if (!NAMED.includes(keyword) || !isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, convert(one)]));
  };
  return Object.fromEntries(
    Object.entries(schema).map(([keyword, value]) => [keyword, convertValue(keyword, value)]),
  );
}
