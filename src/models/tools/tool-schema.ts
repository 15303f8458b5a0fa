import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';

/**
 * Adds empty `properties` to tool inputs that have none, since OpenAI refuses the whole request otherwise.
 * MCP servers omit them for tools without parameters.
 */
export function withWholeSchemas(params: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  if (params.tools === undefined) return params;
  const tools = params.tools.map((tool) => {
    if (tool.type !== 'function' || tool.inputSchema.properties !== undefined) return tool;
    return { ...tool, inputSchema: { ...tool.inputSchema, type: 'object' as const, properties: {} } };
  });
  return { ...params, tools };
}
