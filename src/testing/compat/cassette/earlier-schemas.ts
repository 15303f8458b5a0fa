/** Versions up to 0.4.0 sent all constraints of a schema to local servers. */
import { canonicalJson, isRecord } from '../../../core/values/json';
import { toGrammarSchema } from '../../../models/output/grammar-schema';
import { strictSchema } from '../../../models/output/strict-schema';

/** Fields that lead to the schemas in requests of Chat Completions and of the Responses API. */
const PARENTS = ['tools', 'function', 'response_format', 'json_schema', 'text', 'format'];

/** Returns the body of a request with its schemas as they are sent today. */
export function convertSchemas(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(convertSchemas);
  if (!isRecord(value)) return value;
  if ('parameters' in value) return { ...value, parameters: toGrammarSchema(value['parameters']) };
  if ('schema' in value) return convertFormat(value);
  const parents = PARENTS.filter((field) => field in value);
  return { ...value, ...Object.fromEntries(parents.map((field) => [field, convertSchemas(value[field])])) };
}

function convertFormat(format: Record<string, unknown>): object {
  const schema = toGrammarSchema(format['schema']);
  if (canonicalJson(schema) === canonicalJson(format['schema'])) return format;
  // Without its pattern, a schema may fit the strict mode of the Responses API.
  const strict = format['type'] === 'json_schema' ? strictSchema(schema) : undefined;
  return strict === undefined ? { ...format, schema } : { ...format, schema: strict, strict: true };
}
