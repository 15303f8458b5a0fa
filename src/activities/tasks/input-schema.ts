import { isRecord } from '../../core/values/json';
import type { JsonSchema } from '../schemas/json-schema';
import type { Task } from './define-task';

interface ZodNode {
  readonly _zod: { readonly def: { readonly type: string; readonly format?: string; readonly in?: ZodNode } };
}

/**
 * Returns the JSON schema of a task's input for reading texts, or `{}` if there is none. A field that JSON
 * Schema cannot describe, such as a Date, does not hide the other fields.
 *
 * The keyword `x-zod` marks `date`, `preprocess` and `catch`, which accept more than their JSON schema shows.
 */
export function inputSchemaOf({ input }: Task): JsonSchema {
  const { jsonSchema, vendor } = input['~standard'] as { jsonSchema?: unknown; vendor: string };
  if (!isRecord(jsonSchema) || typeof jsonSchema['input'] !== 'function') return {};
  const libraryOptions = vendor === 'zod' ? { unrepresentable: 'any', override } : {};
  try {
    const schema: unknown = jsonSchema['input']({ target: 'draft-07', libraryOptions });
    return isRecord(schema) ? schema : {};
  } catch {
    return {};
  }
}

function override({
  zodSchema,
  jsonSchema,
}: {
  zodSchema: ZodNode;
  jsonSchema: Record<string, unknown>;
}): void {
  const { type, format, in: first } = zodSchema['_zod'].def;
  if (type === 'date') Object.assign(jsonSchema, { type: 'string', format: 'date-time', 'x-zod': 'date' });
  // Zod omits the format if the time zone is optional.
  if (format === 'datetime') jsonSchema['format'] = 'date-time';
  if (type === 'catch') jsonSchema['x-zod'] ??= 'catch';
  if (first?.['_zod'].def.type === 'transform') jsonSchema['x-zod'] = 'preprocess';
}
