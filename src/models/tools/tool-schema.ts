/**
 * Rewrites the input schemas of tools into a form that all providers accept. A provider refuses the whole request for
 * one such schema, and users cannot change those of an MCP server. Inputs are still validated against the original.
 */
import type { JSONSchema7, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { mapSubschemas } from '../schemas/map-subschemas';
import { flattenRoot } from '../schemas/flatten-root';

export function withWholeSchemas(params: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  if (params.tools === undefined) return params;
  const tools = params.tools.map((tool) =>
    tool.type === 'function' ? { ...tool, inputSchema: toWholeSchema(tool.inputSchema) } : tool,
  );
  return { ...params, tools };
}

function toWholeSchema(given: JSONSchema7): JSONSchema7 {
  const schema = withItems(flattenRoot({ ...given })) as JSONSchema7;
  // OpenAI requires `properties`. MCP servers omit them for tools without parameters.
  return schema.properties === undefined ? { ...schema, type: 'object', properties: {} } : schema;
}

/** Gives each array the keyword `items`, which OpenAI requires. */
function withItems(schema: unknown): unknown {
  if (!isRecord(schema)) return schema;
  const whole = mapSubschemas(schema, withItems);
  const lacksItems = [schema['type']].flat().includes('array') && schema['items'] === undefined;
  return lacksItems ? { ...whole, items: {} } : whole;
}
