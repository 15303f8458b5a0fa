/** Collects the facts about a step and its schemas that the comparison of two answers needs. */
import { isRecord, valueAt } from '../../../core/values/json';
import type { ToolRights } from '../../../models/tools/tool-types';
import { type RequestSettings, conversationAt } from '../../../storage/transcript/entries';
import { type FieldPath, listLeaves, nameField } from '../client/changed-fields';
import { OUTPUT, readOutput } from '../client/read-output';
import { toCallAnswer } from './call-answer';
import type { FoundCall } from './call-records';
import type { AnswerContext, CallAnswer, ProposedCall } from './types';

const FIXING_KEYWORDS = ['enum', 'const', 'format', 'pattern'];

export function describeContext(
  found: FoundCall,
  request: RequestSettings,
  { recorded, answer }: Readonly<Record<'recorded' | 'answer', CallAnswer>>,
  rights: (tool: string) => ToolRights,
): AnswerContext {
  const settings = [request, found.step.findSettings(found.call.entry) ?? {}];
  const proposed = new Set(answer.toolCalls.map(({ name }) => name));
  const offered = new Set(request.tools?.map(({ name }) => name));
  const fixed = [recorded, answer].flatMap((one) => settings.flatMap((own) => listFixedFields(one, own)));
  const isEqual = JSON.stringify(recorded.toolCalls) === JSON.stringify(answer.toolCalls);
  const later = isEqual || recorded.toolCalls.length === 0 ? [] : listLaterCalls(found, rights);
  return {
    fixedFields: [...new Set(fixed)],
    laterCalls: later.filter(({ name }) => proposed.has(name)),
    removedTools: recorded.toolCalls.map(({ name }) => name).filter((name) => !offered.has(name)),
  };
}

function listLaterCalls({ step, call }: FoundCall, rights: (tool: string) => ToolRights): ProposedCall[] {
  const conversation = conversationAt(call.entry.place ?? '');
  return step.calls
    .slice(step.calls.indexOf(call) + 1)
    .filter(({ entry }) => entry.place !== undefined && conversationAt(entry.place) === conversation)
    .flatMap(({ entry, record }) => toCallAnswer(entry.name, record, rights).toolCalls);
}

/** Returns the fields of `answer` that their schema limits to choices or to a format. */
export function listFixedFields(answer: CallAnswer, { tools, responseFormat }: RequestSettings): string[] {
  const values = answer.toolCalls.map(({ name, input }) => ({
    name,
    value: input,
    schema: valueAt(
      tools?.find((tool) => tool.name === name),
      ['inputSchema'],
    ),
  }));
  values.push({ name: OUTPUT, value: readOutput(answer), schema: valueAt(responseFormat, ['schema']) });
  return values.flatMap(({ name, value, schema }) =>
    listLeaves(value, [])
      .filter((leaf) => typeof leaf.value === 'string' && isFixed(schema, leaf.path))
      .map(({ path }) => nameField([name, ...path])),
  );
}

function isFixed(root: unknown, path: FieldPath): boolean {
  const schemas = path.reduce(
    (parents, key) => parents.flatMap((parent) => listBranches(findChild(parent, key), root)),
    listBranches(root, root),
  );
  return schemas.some((schema) => FIXING_KEYWORDS.some((keyword) => keyword in schema));
}

function findChild(schema: Record<string, unknown>, key: string | number): unknown {
  if (typeof key === 'string') return valueAt(schema, ['properties', key]) ?? schema['additionalProperties'];
  const tuple = schema['prefixItems'] ?? schema['items'];
  return Array.isArray(tuple) ? (tuple[key] ?? schema['additionalItems'] ?? schema['items']) : tuple;
}

/** Returns `schema` with the members of its unions and the targets of its references. */
function listBranches(schema: unknown, root: unknown, seen = new Set<unknown>()): Record<string, unknown>[] {
  if (!isRecord(schema) || seen.has(schema)) return [];
  seen.add(schema);
  const { $ref, anyOf, oneOf, allOf } = schema;
  const target = typeof $ref === 'string' ? valueAt(root, $ref.split('/').slice(1)) : undefined;
  return [schema, ...[target, anyOf, oneOf, allOf].flat().flatMap((one) => listBranches(one, root, seen))];
}
