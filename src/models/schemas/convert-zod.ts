import type { StandardSchemaV1 } from '@standard-schema/spec';
import type * as zod from 'zod';
import type { JsonSchema } from '../../activities/schemas/json-schema';
import { aiSdk } from '../ai-sdk';
import { hasOtherThanJson } from './zod3-types';

/** The treatment of a type that JSON Schema cannot describe. */
type Unrepresentable = 'throw' | 'any';

/** Converts a schema of Zod 3, Zod 4 or Zod Mini. Returns undefined for another library, or if the conversion fails. */
export function convertZod(
  schema: StandardSchemaV1,
  unrepresentable: Unrepresentable,
): JsonSchema | undefined {
  if (schema['~standard'].vendor !== 'zod') return undefined;
  try {
    if (unrepresentable === 'throw' && !('_zod' in schema) && hasOtherThanJson(schema)) return undefined;
    const text = '_zod' in schema ? convertZod4(schema, unrepresentable) : convertZod3(schema);
    return JSON.parse(text) as JsonSchema;
  } catch {
    return undefined;
  }
}

/** The AI SDK's conversion is not used here, because it loses the descriptions of another copy of Zod. */
function convertZod4(schema: StandardSchemaV1, unrepresentable: Unrepresentable): string {
  const { z } = require('zod') as typeof zod;
  const json = z.toJSONSchema(schema as zod.ZodType, {
    target: 'draft-7',
    io: 'input',
    unrepresentable,
    // Each copy of early Zod 4 has its own registry of descriptions.
    override: ({ zodSchema, jsonSchema }) => {
      const { description } = zodSchema as { description?: string };
      if (description !== undefined) jsonSchema.description = description;
    },
  });
  return JSON.stringify(json);
}

/** Uses references only in a recursive schema, since not every provider supports them. */
function convertZod3(schema: StandardSchemaV1): string {
  const convert = (useReferences: boolean): unknown =>
    aiSdk().zodSchema(schema as never, { useReferences }).jsonSchema;
  const root = convert(true);
  const text = JSON.stringify(root);
  const isRecursive = [...text.matchAll(/"\$ref":"(#[^"]*)"/g)].some(([reference, path = '']) =>
    JSON.stringify(findTarget(root, path) ?? null).includes(reference),
  );
  return isRecursive ? text : JSON.stringify(convert(false));
}

function findTarget(root: unknown, path: string): unknown {
  return path
    .split('/')
    .slice(1)
    .reduce<unknown>((parent, key) => (parent as JsonSchema | undefined)?.[key], root);
}
