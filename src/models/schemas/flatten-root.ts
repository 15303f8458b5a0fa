/** Removes the keywords that Anthropic and OpenAI refuse at the root of a tool's schema. */
import { canonicalJson, isRecord, valueAt } from '../../core/values/json';
import { mapSubschemas } from './map-subschemas';

type Schema = Readonly<Record<string, unknown>>;

const REFUSED_AT_ROOT: readonly string[] = ['anyOf', 'oneOf', 'allOf', 'not', 'enum', 'const'];
/** Matches a reference into a branch of the root. */
const INTO_BRANCH = /^#\/(?=(?:anyOf|oneOf|allOf)\/)/;
/** The entry of `$defs` that keeps the branches for such references. */
const BRANCHES = 'rootBranches';

/** The fields of an object. A field has one schema for each branch that describes it. */
interface Fields {
  readonly properties: readonly (readonly [name: string, schema: unknown])[];
  readonly required: readonly unknown[];
}

/**
 * Returns one object with the fields of all branches. The removed keywords move into the description, where the model
 * can still read which fields belong together.
 */
export function flattenRoot(root: Schema): Schema {
  if (!REFUSED_AT_ROOT.some((keyword) => keyword in root)) return root;
  const linked = keepReferencedBranches(root);
  const { properties, required } = collectFields(linked, linked, []);
  const entries = Object.entries(linked);
  const notes = entries
    .filter(([keyword]) => REFUSED_AT_ROOT.includes(keyword))
    .map(([keyword, value]) => `(${keyword}: ${JSON.stringify(value)})`);
  return {
    ...Object.fromEntries(entries.filter(([keyword]) => !REFUSED_AT_ROOT.includes(keyword))),
    type: 'object',
    description: [root['description'], ...notes].filter(Boolean).join(' '),
    properties: mergeProperties(properties),
    ...(required.length > 0 && { required: [...new Set(required)] }),
  };
}

/** Copies the branches to `$defs` if a reference points into one, and redirects those references. */
function keepReferencedBranches(root: Schema): Schema {
  let isReferenced = false;
  const redirect = (schema: Schema): Schema => {
    const copy = mapSubschemas(schema, (one) => (isRecord(one) ? redirect(one) : one));
    const { $ref } = schema;
    if (typeof $ref !== 'string' || !INTO_BRANCH.test($ref)) return copy;
    isReferenced = true;
    return { ...copy, $ref: $ref.replace(INTO_BRANCH, () => `#/$defs/${BRANCHES}/`) };
  };
  const linked = redirect(root);
  if (!isReferenced) return root;
  const { anyOf, oneOf, allOf, $defs } = linked;
  return { ...linked, $defs: { ...(isRecord($defs) && $defs), [BRANCHES]: { anyOf, oneOf, allOf } } };
}

/** `outer`: the schemas that have led to this one. A reference may return to one of them. */
function collectFields(schema: unknown, root: Schema, outer: readonly unknown[]): Fields {
  if (!isRecord(schema) || outer.includes(schema)) return { properties: [], required: [] };
  const collect = (branches: unknown): Fields[] =>
    toList(branches).map((branch) => collectFields(branch, root, [...outer, schema]));
  const { properties, required, allOf, anyOf, oneOf, $ref } = schema;
  const parts: Fields[] = [
    { properties: isRecord(properties) ? Object.entries(properties) : [], required: toList(required) },
    ...collect([resolveReference($ref, root)]),
    ...collect(allOf),
    joinAlternatives(collect(anyOf)),
    joinAlternatives(collect(oneOf)),
  ];
  return {
    properties: parts.flatMap((part) => part.properties),
    required: parts.flatMap((part) => part.required),
  };
}

/** A field stays required only if each alternative requires it. */
function joinAlternatives(alternatives: readonly Fields[]): Fields {
  const isAlwaysRequired = (name: unknown): boolean =>
    alternatives.every(({ required }) => required.includes(name));
  return {
    properties: alternatives.flatMap(({ properties }) => properties),
    required: alternatives[0]?.required.filter(isAlwaysRequired) ?? [],
  };
}

function mergeProperties(properties: Fields['properties']): Schema {
  const variants = new Map<string, Map<string, unknown>>();
  for (const [name, schema] of properties)
    variants.set(name, (variants.get(name) ?? new Map<string, unknown>()).set(canonicalJson(schema), schema));
  return Object.fromEntries(
    [...variants].map(([name, distinct]) => {
      const schemas = [...distinct.values()];
      return [name, schemas.length === 1 ? schemas[0] : { anyOf: schemas }];
    }),
  );
}

function resolveReference(reference: unknown, root: Schema): unknown {
  if (typeof reference !== 'string' || !reference.startsWith('#/')) return undefined;
  return valueAt(root, reference.split('/').slice(1));
}

function toList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
