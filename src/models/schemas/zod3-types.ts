/** Finds the types of Zod 3 whose JSON schema would ask a model for values that the schema refuses. */
import { isRecord, valueAt } from '../../core/values/json';

const OTHER_THAN_JSON: readonly unknown[] = [
  'ZodDate',
  'ZodBigInt',
  'ZodSet',
  'ZodMap',
  'ZodSymbol',
  'ZodFunction',
];

export function hasOtherThanJson(schema: unknown, seen = new Set<unknown>()): boolean {
  const definition = valueAt(schema, ['_def']);
  if (!isRecord(definition) || seen.has(definition)) return false;
  seen.add(definition);
  const { typeName, coerce, shape, getter } = definition;
  if (OTHER_THAN_JSON.includes(typeName)) return coerce !== true;
  // This is `z.custom` or `z.instanceof`.
  if (typeName === 'ZodEffects' && readType(definition['schema']) === 'ZodAny') return true;
  // The JSON schema of a pipe requires the types of both its ends.
  if (typeName === 'ZodPipeline' && readType(definition['in']) !== readType(definition['out'])) return true;
  const parts = Object.values(definition).flat();
  if (typeof shape === 'function') parts.push(...Object.values((shape as () => Record<string, unknown>)()));
  if (typeof getter === 'function') parts.push((getter as () => unknown)());
  return parts.some((part) => hasOtherThanJson(part, seen));
}

function readType(schema: unknown): unknown {
  return valueAt(schema, ['_def', 'typeName']);
}
