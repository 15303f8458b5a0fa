import type { Schema } from 'ai';
import { ANYTHING, without } from '../../activities/definition/agent-fields';
import type { AnyAgent } from '../../activities/define-agent';
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { isRecord } from '../../core/values/json';
import { aiSdk } from '../ai-sdk';
import { convertOrWarn } from '../schemas/model-schema';
import { checked } from '../tools/model-tools';
import { type StoredFolder, isFolderSchema } from '../../core/values/stored-folder';
import { fixedWording } from '../../util/wording';

const REQUEST = {
  type: 'string',
  description: fixedWording('The request, with all facts that the agent needs'),
};

/**
 * Returns the schema of an agent's tool, and the function that reads the agent's input from a tool call. Providers
 * accept only objects, so any other input is in the field `input`. The agent's step parses the input. If it has
 * exactly one folder, that is the caller's `workspace`, and the model does not see the field.
 */
export function toolInput(
  agent: Pick<AnyAgent, 'name' | 'input'>,
  isHandoff: boolean,
  workspace?: { readonly version: StoredFolder },
): {
  readonly inputSchema: Schema;
  readonly inputOf: (given: unknown) => unknown;
  readonly takesWorkspace: boolean;
} {
  const takesAnything = agent.input['~standard'].vendor === ANYTHING['~standard'].vendor;
  const { kind, json = {} } = convertOrWarn(agent.input, `the input of "${agent.name}"`);
  const { $schema: _draft, ...own }: JsonSchema = takesAnything ? REQUEST : json;
  // A converted object stays in `input`, as in the calls that 0.5.0 has recorded.
  const isObject = kind === 'standard' && own['type'] === 'object';
  // The conversation is the input of such an agent.
  const properties =
    takesAnything && isHandoff ? {} : { input: kind === 'standard' ? own : moveReferences(own) };
  const field = workspace && isObject ? findOnlyFolder(own) : undefined;
  const inputOf = (given: unknown): unknown => {
    if (!isRecord(given)) return given;
    if (field !== undefined) return { ...given, [field]: workspace?.version };
    return isObject ? given : (given['input'] ?? (Object.keys(given).length === 0 ? null : given));
  };
  const schema = isObject
    ? withoutField(own, field)
    : { type: 'object', properties, required: Object.keys(properties) };
  const inputSchema = aiSdk().jsonSchema(schema, {
    validate: async (value) => {
      const result = await checked(agent.input, inputOf(value));
      return result.success ? { success: true, value } : result;
    },
  });
  return { inputSchema, inputOf, takesWorkspace: field !== undefined };
}

/** Makes the references of a recursive schema point into the field `input`. */
function moveReferences(schema: JsonSchema): JsonSchema {
  return JSON.parse(JSON.stringify(schema).replaceAll('"$ref":"#', '$&/properties/input')) as JsonSchema;
}

function findOnlyFolder({ properties }: JsonSchema): string | undefined {
  const fields = Object.entries(isRecord(properties) ? properties : {}).filter(([, one]) =>
    isFolderSchema(one),
  );
  return fields.length === 1 ? fields[0]?.[0] : undefined;
}

function withoutField(schema: JsonSchema, field: string | undefined): JsonSchema {
  if (field === undefined) return schema;
  const { properties, required = [] } = schema as { properties: object; required?: string[] };
  return {
    ...schema,
    properties: without(properties, [field]),
    required: required.filter((one) => one !== field),
  };
}
