import { DEFAULT_FILE_TYPES } from '../core/stored-file';
import { canonicalJson, isRecord, valueAt } from '../core/json';
import { aiSdk } from '../models/ai-sdk';

/** Matches a date, and a time in seconds or milliseconds since 1970. */
const TIME = /\d{4}-\d\d-\d\d|^\d{10,13}$/;

/**
 * Returns the JSON schema of `schema` as a text that is the same in each process, or `null` if there is none.
 * `isOfSdk`: it can have any form that the AI SDK accepts.
 */
export function describeSchema(schema: object, isOfSdk: boolean): string {
  const json = convert(schema, isOfSdk);
  // A default can be a function, which returns a random id or the time.
  const isRandom = json.includes('"default":') && json !== convert(schema, isOfSdk);
  const stable: unknown = JSON.parse(json, (key, value: unknown) => {
    const isGenerated = key === 'default' && (isRandom || TIME.test(JSON.stringify(value)));
    return isGenerated || key === '$schema' ? undefined : (describeStored(value) ?? value);
  });
  return canonicalJson(stable);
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
