/** Rules for the output schemas that Cadre converts. Versions up to 0.5.0 asked for any JSON instead. */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { isRecord } from '../../core/values/json';

/** Keys of calls recognise a converted schema by these words. */
export const CONVERTED_RULE = 'It must match the following JSON schema:\n';
/** The paragraph follows the rule that asks for JSON. A user's instructions may have the same words. */
const OWN_PARAGRAPH = new RegExp(`(?<=no fence around it\\.)\n\n${CONVERTED_RULE}[^\n]*`);

export function describeConverted(schema: JsonSchema): string {
  return `${CONVERTED_RULE}${JSON.stringify(schema)}`;
}

export function removeConverted(instructions: string): string {
  return instructions.replace(OWN_PARAGRAPH, '');
}

/** Returns the request that identifies a call. It lacks a converted schema, so that all releases find the same record. */
export function omitConvertedOutput(request: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  if (request.responseFormat?.type !== 'json') return request;
  if (!request.prompt.some(({ role, content }) => role === 'system' && OWN_PARAGRAPH.test(content)))
    return request;
  const prompt = request.prompt.map((message) =>
    message.role === 'system' ? { ...message, content: removeConverted(message.content) } : message,
  );
  return { ...request, prompt, responseFormat: { type: 'json' } };
}

/** Returns false if a provider may refuse or narrow the schema, as with a list or a record. Only the prompt has it then. */
export function fitsResponseFormat(schema: JsonSchema): boolean {
  return schema['type'] === 'object' && hasFixedShape(schema);
}

function hasFixedShape(schema: unknown): boolean {
  if (!isRecord(schema)) return false;
  const { type, anyOf, items, properties, additionalProperties } = schema;
  if (Array.isArray(anyOf)) return anyOf.every(hasFixedShape);
  if (type === 'array') return hasFixedShape(items);
  if (type !== 'object') return type !== undefined;
  return !additionalProperties && isRecord(properties) && Object.values(properties).every(hasFixedShape);
}
