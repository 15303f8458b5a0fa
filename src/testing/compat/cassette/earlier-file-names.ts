/** Earlier versions showed no names of files, and their `file()` fields took only references. */
import { isRecord, parseJson, valueAt } from '../../../core/values/json';
import { NAME_SCHEMA } from '../../../models/file-names/file-fields';
import { FILE_LABEL } from '../../../models/file-names/named-request';

const REFERENCE_FIELDS = ['type', 'name', 'mediaType', 'artifact', 'bytes'];

/** Returns the bodies that those versions may have sent in place of `body`. Empty if no tool has a `file()` field. */
export function listBodiesWithoutFileNames(body: unknown): unknown[] {
  const json = JSON.stringify(body ?? null);
  // Chat Completions gets a single text as a string, and the other APIs get a list.
  const forms = [false, true].map((unwrapsText) =>
    JSON.stringify(JSON.parse(json, (_key, value: unknown) => removeNames(value, unwrapsText))),
  );
  return [...new Set(forms)].filter((form) => form !== json).map((form) => parseJson(form));
}

function removeNames(value: unknown, unwrapsText: boolean): unknown {
  if (hasLabels(value)) {
    const parts = value.filter((part) => !isLabel(part));
    return unwrapsText && parts.length === 1 ? (valueAt(parts[0], ['text']) ?? parts) : parts;
  }
  if (!isRecord(value)) return value;
  const { anyOf, ...rest } = value;
  if (Array.isArray(anyOf) && isNameSchema(anyOf[0])) return { ...(anyOf[1] as object), ...rest };
  const { properties, role, content } = value;
  if (isRecord(properties) && isNameSchema(properties['name']))
    return { ...value, properties: { ...properties, name: { type: 'string' } }, required: REFERENCE_FIELDS };
  return role === 'tool' && typeof content === 'string'
    ? { ...value, content: removeFromResult(content) }
    : value;
}

/** Chat Completions gets the parts of a result as lines, or as JSON if one of them is a link. */
function removeFromResult(content: string): string {
  const parts = parseJson(content);
  if (hasLabels(parts)) return JSON.stringify(removeNames(parts, false));
  const lines = content.split('\n');
  return lines.filter((line) => !FILE_LABEL.test(line)).join('\n');
}

function isNameSchema(schema: unknown): boolean {
  return valueAt(schema, ['description']) === NAME_SCHEMA.description;
}

function hasLabels(value: unknown): value is unknown[] {
  return Array.isArray(value) && value.some(isLabel);
}

function isLabel(part: unknown): boolean {
  const text = valueAt(part, ['text']);
  return typeof text === 'string' && FILE_LABEL.test(text);
}
