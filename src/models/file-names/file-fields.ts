/** Finds the `file()` fields in the JSON schema and in the input of a tool. */
import type { Schema as SdkSchema } from 'ai';
import { fileFieldOf } from '../../core/values/file-field';
import { isRecord, valueAt } from '../../core/values/json';
import { aiSdk } from '../ai-sdk';
import type { AiTool } from '../tools/tool-types';
import { fixedWording } from '../../util/wording';

type Schema = Record<string, unknown>;

/** The value of a `file()` field in a tool call. */
export interface FileValue {
  readonly value: unknown;
  /** Present if the value is a name instead of a reference. */
  readonly name: string | undefined;
  /** True if the field also takes a string, which may then mean something else. */
  readonly takesText: boolean;
}

export const NAME_SCHEMA = {
  type: 'string',
  description: fixedWording(
    'The name of a file in this conversation. Prefer this form. If files share a name, add # and the first 8 digits of the hash, as in scan.pdf#0a1b2c3d.',
  ),
} as const;

function isFileSchema(schema: unknown): schema is Schema {
  return isRecord(schema) && fileFieldOf({ properties: schema['properties'] }) !== undefined;
}

export function hasFileField(schema: unknown): boolean {
  if (typeof schema !== 'object' || schema === null) return false;
  return isFileSchema(schema) || Object.values(schema).some(hasFileField);
}

/** Returns undefined unless the tool's input has a `file()` field. */
export async function readFileSchema({ inputSchema }: AiTool): Promise<SdkSchema | undefined> {
  try {
    const schema = aiSdk().asSchema<unknown>(inputSchema);
    return hasFileField(await schema.jsonSchema) ? schema : undefined;
  } catch {
    // The AI SDK reports a schema that it cannot convert, but only if the tool is active.
    return undefined;
  }
}

/** Returns a schema whose `file()` fields also take a name. `isStrict`: true if all properties must stay required. */
export function allowNames(schema: object, isStrict: boolean): object {
  // Providers accept only an object as the whole input.
  if (isFileSchema(schema)) {
    const properties = { ...(schema['properties'] as Schema), name: NAME_SCHEMA };
    return isStrict ? schema : { ...schema, properties, required: ['name'] };
  }
  return JSON.parse(JSON.stringify(schema), (_key, one: unknown) => {
    if (!isFileSchema(one)) return one;
    const { description, ...reference } = one;
    return { ...(description !== undefined && { description }), anyOf: [NAME_SCHEMA, reference] };
  }) as object;
}

/** Returns `input` with the result of `change` in each `file()` field. */
export function mapFileValues(root: unknown, input: unknown, change: (found: FileValue) => unknown): unknown {
  if (isFileSchema(root) && isRecord(input) && typeof input['name'] === 'string' && !('artifact' in input))
    return change({ value: input, name: input['name'], takesText: false });

  const visit = (given: readonly unknown[], value: unknown): unknown => {
    const schemas = listBranches(root, given).filter((schema) => matchesTags(schema, value));
    if (schemas.length === 0) return value;
    const name = typeof value === 'string' ? value : undefined;
    if (schemas.some(isFileSchema) && (name !== undefined || valueAt(value, ['type']) === 'file'))
      return change({ value, name, takesText: schemas.some((schema) => acceptsText(schema, name)) });
    const visitChild = (child: unknown, key: string | number): unknown =>
      visit(
        schemas.map((schema) => findChildSchema(schema, key)),
        child,
      );
    if (Array.isArray(value)) return value.map(visitChild);
    if (!isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, visitChild(child, key)]));
  };
  return visit([root], input);
}

export function listFileValues(schema: unknown, input: unknown): FileValue[] {
  const found: FileValue[] = [];
  mapFileValues(schema, input, (one) => found.push(one));
  return found;
}

/** Returns `schemas` with the members of their unions and the targets of their references. */
function listBranches(root: unknown, schemas: readonly unknown[]): Schema[] {
  const found = new Set(schemas.filter(isRecord));
  for (const { $ref, anyOf, oneOf, allOf } of found) {
    const target = typeof $ref === 'string' ? valueAt(root, $ref.split('/').slice(1)) : undefined;
    for (const branch of [target, anyOf, oneOf, allOf].flat()) if (isRecord(branch)) found.add(branch);
  }
  return [...found];
}

/** Returns false for a member of a discriminated union that `value` has not chosen. */
function matchesTags({ properties }: Schema, value: unknown): boolean {
  if (!isRecord(properties) || !isRecord(value)) return true;
  return Object.entries(value).every(
    ([key, given]) => (valueAt(properties, [key, 'const']) ?? given) === given,
  );
}

function acceptsText({ type, const: only, enum: choices }: Schema, text: string | undefined): boolean {
  if (only !== undefined) return only === text;
  return Array.isArray(choices) ? choices.includes(text) : [type].flat().includes('string');
}

function findChildSchema(schema: Schema, key: string | number): unknown {
  const { properties, additionalProperties, items, additionalItems } = schema;
  if (typeof key === 'string') return valueAt(properties, [key]) ?? additionalProperties;
  return Array.isArray(items) ? (items[key] ?? additionalItems) : items;
}
