/** Reads the settings of model agents for display. Options can hold secrets, so only named fields are copied. */
import { readBuiltIn } from '../../../activities/definition/built-in-mark';
import type { AnyAgent } from '../../../activities/define-agent';
import { isRecord, valueAt } from '../../../core/values/json';
import { kebabCase } from '../../../core/text/kebab-case';
import type { AgentSetup } from '../chat-api';

type Fields = Readonly<Record<string, unknown>>;

/** Returns undefined for an agent in code. */
export function readAgentSetup(agent: AnyAgent): AgentSetup | undefined {
  const mark = readBuiltIn(agent);
  if (mark?.kind !== 'modelAgent') return undefined;
  const options = mark.options as Fields;
  const wrapped = toFields(toFields(options['agent'])['settings']);
  const settings = 'agent' in options ? wrapped : options;
  const tools = Object.entries(toFields(settings['tools']));
  const delegates = [
    ...listNames(options['agents']),
    ...listNames(options['handoffs']).map((name) => `transfer_to_${name}`),
  ];
  return {
    models: [options['model'] ?? []].flat().map(readModelName),
    instructions: typeof options['instructions'] === 'function' ? null : readText(settings['instructions']),
    isPrepared: [options['prepare'], wrapped['prepareCall'], wrapped['prepareStep']].some(Boolean),
    tools: [
      ...tools.map(([name, tool]) => ({ name, description: readText(toFields(tool)['description']) })),
      ...delegates.map((name) => ({ name, description: 'Passes work to an agent or a task' })),
    ],
    servers: Object.keys(toFields(options['mcp'])),
  };
}

/** Returns the names of tools by the names of their steps' agents, such as `bookRoom` for `hotel--book-room`. */
export function listToolNames(agents: readonly AnyAgent[]): Record<string, string> {
  const names = agents.flatMap((agent) =>
    (readAgentSetup(agent)?.tools ?? []).map(
      ({ name }) => [`${agent.name}--${kebabCase(name)}`, name] as const,
    ),
  );
  return Object.fromEntries(names);
}

/** Returns the fields of the context that the option `memory.per` of the model agents names. */
export function listMemoryFields(agents: readonly AnyAgent[]): string[] {
  const fields = agents.map((agent) => valueAt(readBuiltIn(agent), ['options', 'memory', 'per']));
  return [...new Set(fields.filter((field) => typeof field === 'string'))];
}

/** Returns `provider/model`, as in the timeline. */
function readModelName(model: unknown): string {
  if (typeof model === 'string') return model;
  const { provider, modelId } = toFields(model);
  return `${readText(provider).split('.')[0]}/${readText(modelId)}`;
}

/** Returns the names of agents and tasks. An entry with options has them in `agent`. */
function listNames(delegates: unknown): string[] {
  return [delegates ?? []].flat().map(readName);
}

function readName(delegate: unknown): string {
  if (typeof delegate === 'string') return delegate;
  return readText(toFields(toFields(delegate)['agent'] ?? delegate)['name']);
}

function toFields(value: unknown): Fields {
  return isRecord(value) ? value : {};
}

/** Reads a text, or the system messages that the AI SDK accepts in its place. */
function readText(value: unknown): string {
  return [value]
    .flat()
    .map((one) => valueAt(one, ['content']) ?? one)
    .filter((text) => typeof text === 'string')
    .join('\n\n');
}
