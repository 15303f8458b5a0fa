/** Versions up to 0.5.0 sent no schema for an output or a delegate with Zod before 4.2. */
import { without } from '../../../activities/definition/agent-fields';
import { canonicalJson, isRecord, valueAt } from '../../../core/values/json';
import { ANSWER_DESCRIPTION } from '../../../models/output/answer-tool';
import { removeConverted } from '../../../models/schemas/converted-output';
import { mapTexts } from './earlier-texts';

type Fields = Record<string, unknown>;

const ANY_INPUT = { type: 'object', properties: { input: {} }, required: ['input'] };
const ANY_ANSWER = { type: 'object', properties: {} };
const ANY_JSON = { type: 'json_object' };

/** Returns the names of the delegates that a recorded request offers without a schema. */
export function listUntypedDelegates(body: unknown): unknown[] {
  return listTools(body)
    .map((tool) => (isRecord(tool['function']) ? tool['function'] : tool))
    .filter((tool) => canonicalJson(tool[findSchemaField(tool)] ?? null) === canonicalJson(ANY_INPUT))
    .map(({ name }) => name);
}

/** Returns the body that those versions sent in place of `body`. Empty if it is the same. */
export function listBodiesWithoutSchemas(body: unknown, untyped: ReadonlySet<unknown>): unknown[] {
  if (!isRecord(body)) return [];
  const bare = mapTexts(body, removeConverted);
  const hasConverted = JSON.stringify(bare) !== JSON.stringify(body);
  const convertTool = (tool: Fields): Fields => {
    if (isRecord(tool['function'])) return { ...tool, function: convertTool(tool['function']) };
    const field = findSchemaField(tool);
    if (hasConverted && tool['description'] === ANSWER_DESCRIPTION) return { ...tool, [field]: ANY_ANSWER };
    const isWrapped = valueAt(tool, [field, 'properties', 'input']) !== undefined;
    return isWrapped && untyped.has(tool['name']) ? { ...tool, [field]: ANY_INPUT } : tool;
  };
  const earlier = {
    ...(hasConverted ? askForAnyJson(bare) : body),
    ...('tools' in body && { tools: listTools(body).map(convertTool) }),
  };
  return canonicalJson(earlier) === canonicalJson(body) ? [] : [earlier];
}

/** Returns `body` without the tool `json`, through which older Claude models get a schema. Empty if it has none. */
export function listBodiesWithoutJsonTool(body: Fields): Fields[] {
  const tools = listTools(body);
  if (tools.at(-1)?.['name'] !== 'json') return [];
  if (tools.length === 1) return [without(body, ['tools', 'tool_choice'])];
  return [{ ...body, tools: tools.slice(0, -1), tool_choice: { type: 'auto' } }];
}

function askForAnyJson(body: Fields): Fields {
  const { text, output_config: config } = body;
  if ('response_format' in body) return { ...body, response_format: ANY_JSON };
  if (isRecord(text) && 'format' in text) return { ...body, text: { ...text, format: ANY_JSON } };
  // Anthropic has no format without a schema.
  const rest = isRecord(config) ? without(config, ['format']) : {};
  return Object.keys(rest).length === 0 ? without(body, ['output_config']) : { ...body, output_config: rest };
}

function listTools(body: unknown): Fields[] {
  return [valueAt(body, ['tools'])].flat().filter(isRecord);
}

function findSchemaField(tool: Fields): string {
  return 'input_schema' in tool ? 'input_schema' : 'parameters';
}
