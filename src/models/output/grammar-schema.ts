/**
 * Removes the constraints that local servers cannot take from JSON schemas. llama.cpp and Ollama compile a schema into
 * a grammar, and fail or crash on most regular expressions. Validation, if the schema has any, is unchanged.
 */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { mapSubschemas } from '../schemas/map-subschemas';

/** Providers that get whole schemas. */
const HOSTED =
  /^(?:openai|azure|gateway|google|vertex|openrouter|(?:amazon-)?bedrock|(?:xai|mistral|groq|deepseek|cohere)\.)|\banthropic\b/;
/** Escapes such as `\d`, groups such as `(?!`, and lazy quantifiers. */
const BEYOND_GRAMMARS = /\\[A-Za-z0-9]|[(*+?}]\?/;
/** Formats whose name tells a model as much as their pattern. */
const KNOWN_FORMATS = /^(?:date|time|date-time|duration|email|hostname|ipv4|ipv6|uri|uuid)$/;
/** Number of repetitions from which llama.cpp refuses a grammar. */
const REPETITIONS_LIMIT = 2000;

/** Returns the request with schemas for its answer and its tools that the server of `provider` can take. */
export function withGrammarSchemas(
  params: LanguageModelV3CallOptions,
  provider: string,
): LanguageModelV3CallOptions {
  const isRedirected = provider.startsWith('openai.') && Boolean(process.env['OPENAI_BASE_URL']);
  if (HOSTED.test(provider) && !isRedirected) return params;
  const { responseFormat: format } = params;
  const tools = params.tools?.map((tool) =>
    tool.type === 'function' ? { ...tool, inputSchema: toGrammarSchema(tool.inputSchema) } : tool,
  );
  const request = tools === undefined ? params : { ...params, tools };
  if (format?.type !== 'json' || format.schema === undefined) return request;
  return { ...request, responseFormat: { ...format, schema: toGrammarSchema(format.schema) } };
}

/** Moves each constraint that a grammar cannot have into the description, where the model can still read it. */
export function toGrammarSchema<Schema>(schema: Schema): Schema {
  if (!isRecord(schema)) return schema;
  const kept: Record<string, unknown> = {};
  const notes: string[] = [];
  for (const [keyword, value] of Object.entries(mapSubschemas(schema, toGrammarSchema))) {
    if (fitsGrammar(keyword, value)) kept[keyword] = value;
    else if (keyword !== 'pattern' || !KNOWN_FORMATS.test(String(schema['format'])))
      notes.push(`(${keyword}: ${String(value)})`);
  }
  if (notes.length === 0) return kept as Schema;
  const own = typeof kept['description'] === 'string' ? kept['description'] : '';
  const description = [own, ...notes.toSorted()].join(' ').trimStart();
  return { ...kept, description } as Schema;
}

function fitsGrammar(keyword: string, value: unknown): boolean {
  if (keyword === 'pattern') return /^\^.*\$$/.test(String(value)) && !BEYOND_GRAMMARS.test(String(value));
  return (keyword !== 'maxLength' && keyword !== 'maxItems') || Number(value) < REPETITIONS_LIMIT;
}
