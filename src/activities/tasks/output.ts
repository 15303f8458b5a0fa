import type { StandardSchemaV1 } from '@standard-schema/spec';
import { CadreError } from '../../core/errors/failures';
import { type FieldPath, writePath, writeReference } from '../../core/task/output-reference';
import { isRecord, valueAt } from '../../core/values/json';
import { type JsonSchema, jsonSchemaOf } from '../schemas/json-schema';

declare const VALUE: unique symbol;

/** Reference to a value in the future output of a step. */
export interface ReferenceTo<out Value> {
  readonly [VALUE]: Value;
}

/**
 * Output of a step while the plan is made. Its fields can be passed to other steps, but have no values yet.
 */
export type OutputReference<Value> = ReferenceTo<Value> & FieldsOf<NonNullable<Value>>;

type Primitive = string | number | boolean | bigint | symbol | null | undefined;

type FieldsOf<Value> = Value extends Primitive
  ? unknown
  : Value extends readonly (infer Item)[]
    ? { readonly [index: number]: OutputReference<Item> }
    : { readonly [Field in keyof Value]-?: OutputReference<Exclude<Value[Field], undefined>> };

/** Value in which references can replace any part. */
export type WithReferences<Value> = unknown extends Value ? unknown : ReferenceTo<Value> | PartsOf<Value>;

type PartsOf<Value> = Value extends Primitive
  ? Value
  : { readonly [Field in keyof Value]: WithReferences<Value[Field]> };

/** Step and field of each reference. */
const references = new WeakMap<
  object,
  { readonly step: string; readonly path: FieldPath; readonly schema: StandardSchemaV1 | undefined }
>();

/** Returns a reference to the output of `step`. Its fields are references, too. */
export function outputOf<Value>(
  step: string,
  path: FieldPath = [],
  schema?: StandardSchemaV1,
): OutputReference<Value> {
  const refuse = (use: string): never => {
    const name = path.length === 0 ? '' : `, "${writePath(path)}",`;
    throw new CadreError(
      'PlanInvalid',
      `The output of step "${step}"${name} has no value while the plan is made, so it cannot be ${use}: pass it to a step, or use \`run\` instead of \`plan\``,
    );
  };
  const reference = new Proxy(() => undefined, {
    get: (_target, field) => {
      const use = USES.get(field);
      if (use !== undefined) return refuse(use);
      return typeof field === 'string' ? outputOf(step, [...path, field], schema) : undefined;
    },
    apply: () => refuse('called'),
    has: () => refuse('searched'),
    ownKeys: () => refuse('copied or listed'),
    set: () => refuse('changed'),
  });
  references.set(reference, { step, path, schema });
  return reference as unknown as OutputReference<Value>;
}

/**
 * Properties that JavaScript reads to convert, await or iterate over a value, with the words for the error
 * message.
 */
const USES: ReadonlyMap<string | symbol, string> = new Map<string | symbol, string>([
  [Symbol.toPrimitive, 'converted to text or a number'],
  [Symbol.iterator, 'iterated'],
  [Symbol.asyncIterator, 'iterated'],
  ['then', 'awaited'],
  ['toString', 'converted to text'],
  ['toJSON', 'converted to JSON'],
  ['valueOf', 'converted'],
]);

/** Returns `value` with its references written as in a plan. */
export function writeReferences(value: unknown): unknown {
  if ((typeof value !== 'object' && typeof value !== 'function') || value === null) return value;
  const reference = references.get(value);
  if (reference !== undefined) {
    const { step, path, schema } = reference;
    return { ...writeReference(step, path), ...(isOptionalField(schema, path) ? { optional: true } : {}) };
  }
  if (Array.isArray(value)) return value.map(writeReferences);
  if (typeof value === 'function' || 'toJSON' in value) return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, writeReferences(item)]));
}

/** A batch makes one plan per row, so each schema is converted only once. */
const converted = new WeakMap<StandardSchemaV1, JsonSchema>();

/** Returns true if `schema` declares the last field of `path` as optional. */
function isOptionalField(schema: StandardSchemaV1 | undefined, path: FieldPath): boolean {
  if (schema === undefined || path.length === 0) return false;
  if (!converted.has(schema)) converted.set(schema, jsonSchemaOf(schema) ?? {});
  return isOptional(converted.get(schema), path);
}

function isOptional(schema: unknown, path: FieldPath): boolean {
  if (!isRecord(schema)) return false;
  const { anyOf, oneOf, items, required } = schema;
  if ([anyOf, oneOf].flat().some((one) => isOptional(one, path))) return true;
  const [name = '', ...rest] = path;
  const field = valueAt(schema, ['properties', name]);
  if (rest.length > 0) return isOptional(field ?? items, rest);
  return isRecord(field) && !('default' in field) && ![required].flat().includes(name);
}
