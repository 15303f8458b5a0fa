import type { Schema } from 'ai';
import { ANYTHING } from '../../activities/agent-fields';
import type { AnyAgent } from '../../activities/define-agent';
import { type JsonSchema, jsonSchemaOf } from '../../activities/json-schema';
import { isRecord } from '../../core/json';
import { aiSdk } from '../ai-sdk';
import { checked } from '../tools/model-tools';

const REQUEST = { type: 'string', description: 'The request, with all facts that the agent needs' };

/**
 * Returns the schema of an agent's tool, and the function that reads the agent's input from a tool call. Providers
 * accept only objects, so any other input is in the field `input`. The agent's step parses the input.
 */
export function toolInput(
  agent: AnyAgent,
  isHandoff: boolean,
): { readonly inputSchema: Schema; readonly inputOf: (given: unknown) => unknown } {
  const takesAnything = agent.input['~standard'].vendor === ANYTHING['~standard'].vendor;
  const { $schema: _draft, ...own }: JsonSchema = takesAnything ? REQUEST : (jsonSchemaOf(agent.input) ?? {});
  const isObject = own['type'] === 'object';
  // The conversation is the input of such an agent.
  const properties = takesAnything && isHandoff ? {} : { input: own };
  const inputOf = (given: unknown): unknown =>
    isObject || !isRecord(given)
      ? given
      : (given['input'] ?? (Object.keys(given).length === 0 ? null : given));
  const schema = isObject ? own : { type: 'object', properties, required: Object.keys(properties) };
  const inputSchema = aiSdk().jsonSchema(schema, {
    validate: async (value) => {
      const result = await checked(agent.input, inputOf(value));
      return result.success ? { success: true, value } : result;
    },
  });
  return { inputSchema, inputOf };
}
