import { copyParsed } from '../../activities/schemas/validate';
import { aiSdk } from '../ai-sdk';
import { RETURNS_JSON } from './tool-output';
import type { AiTool } from './tool-types';

/** Returns a tool whose schema gives each call its own copy of the input. The AI SDK passes on a schema's defaults. */
export function withCopiedInput(tool: AiTool): AiTool {
  // Cadre parses the input of a tool with `run` itself.
  if (RETURNS_JSON in tool) return tool;
  const { asSchema, jsonSchema } = aiSdk();
  const schema = asSchema<unknown>(tool.inputSchema);
  const { validate } = schema;
  if (validate === undefined) return tool;
  const inputSchema = jsonSchema(() => schema.jsonSchema, {
    validate: async (sent) => {
      const result = await validate(sent);
      return result.success ? { ...result, value: copyParsed(result.value, sent) } : result;
    },
  });
  return { ...tool, inputSchema };
}
