import { DEFAULT_FILE_TYPES } from '../../core/values/stored-file';
import { canonicalJson, isRecord, valueAt } from '../../core/values/json';
import { aiSdk } from '../../models/ai-sdk';

/** Matches a date, and a time in seconds or milliseconds since 1970. */
const TIME = /^(?:\d{4}-\d\d-\d\d(?:T[\d:.+Z-]+)?|\d{10,13})$/;

/**
 * Returns the JSON schema of `schema` as a text that is the same in each process, or `null` if there is none.
 * `isOfSdk`: it can have any form that the AI SDK accepts.
 */
export function describeSchema(schema: object, isOfSdk: boolean): string {
  const json = convert(schema, isOfSdk);
  // A default can be a function, which returns a random id or the time.
  const again = json.includes('"default":') ? convert(schema, isOfSdk) : json;
  return canonicalJson(keepStable(JSON.parse(json), JSON.parse(again)));
}

/** Returns a part of a schema without the values that vary. `again`: the same part from a second conversion. */
function keepStable(part: unknown, again: unknown, isDefault = false): unknown {
  if (typeof part !== 'object' || part === null)
    return part !== again || (isDefault && TIME.test(String(part))) ? null : part;
  const keep = (key: string, value: unknown): unknown =>
    keepStable(value, (again as Record<string, unknown> | undefined)?.[key], isDefault || key === 'default');
  if (Array.isArray(part)) return part.map((item, index) => keep(String(index), item));
  const fields = Object.entries(part).filter(([key]) => key !== '$schema');
  return describeStored(part) ?? Object.fromEntries(fields.map(([key, value]) => [key, keep(key, value)]));
}

function convert(schema: object, isOfSdk: boolean): string {
  try {
    const toJson = valueAt(Reflect.get(schema, '~standard'), ['jsonSchema', 'input']);
    // With this option of Zod, a field such as a Date does not hide the other fields.
    if (typeof toJson === 'function')
      return JSON.stringify(toJson({ target: 'draft-07', libraryOptions: { unrepresentable: 'any' } }));
    const json: unknown = isOfSdk ? aiSdk().asSchema(schema as never).jsonSchema : null;
    // An unhandled rejection would end the worker.
    Promise.resolve(json).catch(() => undefined);
    return JSON.stringify(json);
  } catch {
    return 'null';
  }
}

/** Reduces the schemas of `file()` and `folder()` to their options. Returns undefined for other values. */
function describeStored(schema: unknown): object | undefined {
  const type = valueAt(schema, ['properties', 'type', 'const']);
  const pattern = valueAt(schema, ['properties', 'artifact', 'pattern']);
  if (!isRecord(schema) || (type !== 'file' && type !== 'folder') || !String(pattern).startsWith('^sha256:'))
    return undefined;
  const accept = valueAt(schema, ['properties', 'mediaType', 'enum']);
  const { description } = schema;
  return { type, description, accept: String(accept) === String(DEFAULT_FILE_TYPES) ? undefined : accept };
}
