/** Checks the model, the tools and the settings of a model agent, and makes its loop from them. */
import type { AgentContext } from '../../activities/agent-context';
import { invalid } from '../../activities/definition/agent-fields';
import type { AnyAgent } from '../../activities/define-agent';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { splitServers } from '../mcp/active-servers';
import { type McpServers, checkServers } from '../mcp/mcp-server';
import { listNamedRights, openMcpTools } from '../mcp/mcp-tools';
import {
  type AcceptedModel,
  MODEL_OBJECTS,
  isModelObject,
  languageModel,
  modelName,
  isOwnModel,
  refuseOutdatedModel,
} from '../providers/model-object';
import { checkProviderOptions, mergeProviderOptions } from '../providers/provider-options';
import { checkModelName, chosenModel, requireModel } from '../providers/providers';
import { REASONING_EFFORTS, effortOptions } from '../providers/reasoning-effort';
import { type AnyTools, checkTools, toAiTool } from '../tools/model-tools';
import { type ToolCompensation, makeToolAgent } from '../tools/tool-step';
import { type PreparedSettings, invalidResult, listChosenModels } from '../prepare';
import type { Candidate, Conversation, LoopSettings, Model } from './conversation-options';
import { createOwnLoop } from './own-loop';
import type { ModelAgentDefinition } from '../model-definition';
import type { AcceptedPrompt } from '../prompts/prompt-functions';
import type { AiTool, ToolRights } from '../tools/tool-types';

const OUTPUT_TOKENS_RANGE = [1, 1_000_000] as const;

/**
 * Creates the model loop of an agent. `model` is known when the agent is defined. `open` runs when it acts.
 */
export interface LoopFactory {
  /** The option `model`, as it was given. */
  readonly option: unknown;
  /** Model that identifies the circuit breaker. Undefined if no model is set yet. */
  readonly model: string | undefined;
  /** True if the `prompt` function may return system messages. */
  readonly allowsSystem?: boolean;
  readonly toolSteps: ReadonlyMap<string, AnyAgent>;
  /** Gets the names of the tools for delegates, jobs and the workspace. Throws ConfigInvalid. */
  readonly checkAddedTools?: (names: readonly string[]) => void;
  /** `delegates`: the names of their tools. */
  readonly open: (
    context: AgentContext,
    prepared: PreparedSettings,
    delegates: readonly string[],
  ) => Promise<OpenedLoop>;
}

export interface OpenedLoop
  extends Pick<Conversation<unknown>, 'settings' | 'loop' | 'rights' | 'fallbacks' | 'hasOwnLoop'> {
  /** The MCP servers without an active tool. They were not contacted, so `settings` lacks their tools. */
  readonly inactiveServers?: McpServers;
}

export function makeModelLoop<Input, Output>(
  definition: ModelAgentDefinition<Input, Output, unknown, unknown, AcceptedPrompt>,
): LoopFactory {
  const { name, model, instructions, temperature, maxOutputTokens, reasoningEffort } = definition;
  const tools = (definition.tools ?? {}) as AnyTools;
  const { mcp = {} } = definition;
  if (
    typeof instructions !== 'function' &&
    (typeof instructions !== 'string' || instructions.trim() === '')
  ) {
    throw invalid(name, 'instructions', 'a non-empty string or a function', instructions);
  }
  checkProviderOptions(`agent "${name}"`, definition.providerOptions);
  checkTools(name, tools);
  checkServers(name, mcp);
  if (temperature !== undefined) checkNumber(name, 'temperature', temperature, [0, 2], false);
  if (maxOutputTokens !== undefined)
    checkNumber(name, 'maxOutputTokens', maxOutputTokens, OUTPUT_TOKENS_RANGE);
  if (reasoningEffort !== undefined && !REASONING_EFFORTS.includes(reasoningEffort)) {
    throw invalid(name, 'reasoningEffort', `one of ${REASONING_EFFORTS.join(', ')}`, reasoningEffort);
  }
  const models: readonly Model[] = model === undefined ? [] : Array.isArray(model) ? model : [model];
  if (Array.isArray(model) && model.length === 0)
    throw invalid(name, 'model', 'a list of at least one model', model);
  models.forEach(checkModel);
  const [first] = models;
  const toCandidate = (given: Model, prepared: PreparedSettings): Candidate => {
    const asked = languageModel(given);
    const effort = reasoningEffort && effortOptions(modelName(asked), reasoningEffort, isOwnModel(asked));
    const own = mergeProviderOptions(effort, definition.providerOptions);
    return { model: asked, providerOptions: mergeProviderOptions(own, prepared.providerOptions) };
  };
  return {
    option: model,
    model: first === undefined ? (definition.prepare ? undefined : chosenModel()) : modelName(first),
    toolSteps: makeToolSteps(definition, tools, (tool) => toAiTool(tools[tool] as AnyTools[string])),
    open: async (context, prepared, delegates) => {
      if (prepared.options !== undefined) throw refuseOptions(name);
      const [chosen = requireDefaultModel(definition), ...fallbacks] = listChosenModels(prepared) ?? models;
      const { active, inactive } = splitServers(mcp, prepared.activeTools, [
        ...Object.keys(tools),
        ...delegates,
      ]);
      const servers = await openMcpTools(name, active, Object.keys(tools), context);
      const rights = { ...listNamedRights(inactive), ...servers.rights };
      const own = Object.entries(tools).map(([tool, one]) => [tool, toAiTool(one)] as const);
      const all = { ...Object.fromEntries(own), ...servers.tools };
      const { model: asked, providerOptions } = toCandidate(chosen, prepared);
      const settings: LoopSettings = {
        model: asked,
        ...(typeof instructions === 'string' ? { instructions } : {}),
        ...(Object.keys(all).length === 0 ? {} : { tools: all }),
        ...omitUndefined({ temperature, maxOutputTokens, providerOptions }),
      };
      return {
        settings,
        fallbacks: fallbacks.map((one) => toCandidate(one, prepared)),
        hasOwnLoop: true,
        loop: createOwnLoop,
        rights: (tool) => tools[tool] ?? rights[tool] ?? {},
        inactiveServers: inactive,
      };
    },
  };
}

/** Returns CADRE_MODEL. Throws ModelUnknown if it is not set. */
function requireDefaultModel({
  name,
  prepare,
}: {
  readonly name: string;
  readonly prepare?: unknown;
}): string {
  if (prepare === undefined || chosenModel() !== undefined) return requireModel();
  throw new CadreError(
    'ModelUnknown',
    `Expected \`prepare\` of agent "${name}" to return \`model\`, got none. Return one, or set a default in \`model\` or CADRE_MODEL`,
  );
}

export function refuseOptions(agent: string): CadreError {
  return invalidResult(
    agent,
    '`options` only for a ToolLoopAgent with `prepareCall`',
    '`options` that nothing reads',
  );
}

export function checkModel(model: unknown): void {
  if (typeof model === 'string') return void checkModelName(model);
  if (isModelObject(model)) return;
  refuseOutdatedModel(model as AcceptedModel);
  throw new CadreError('ModelUnknown', `Expected \`model\` to be provider/model, or ${MODEL_OBJECTS}`);
}

export function checkNumber(
  agent: string,
  field: string,
  value: number,
  [minimum, maximum]: readonly [number, number],
  whole = true,
): void {
  const fits = typeof value === 'number' && value >= minimum && value <= maximum;
  if (fits && (!whole || Number.isInteger(value))) return;
  throw invalid(
    agent,
    field,
    `${whole ? 'a whole number' : 'a number'} from ${minimum} to ${maximum}`,
    value,
  );
}

/** Returns the agents that run the tools with `compensate`, by the name of the tool. Throws ConfigInvalid. */
export function makeToolSteps(
  owner: Pick<AnyAgent, 'name' | 'pool' | 'policy' | 'throttle'>,
  rights: Readonly<Record<string, ToolRights & ToolCompensation>>,
  open: (tool: string) => AiTool,
): Map<string, AnyAgent> {
  const steps = new Map<string, AnyAgent>();
  for (const [tool, one] of Object.entries(rights)) {
    if (one.compensate === undefined) continue;
    const agent = makeToolAgent(owner, tool, one, () => open(tool));
    const [alike] = [...steps].find(([, other]) => other.name === agent.name) ?? [];
    if (alike !== undefined)
      throw invalid(
        owner.name,
        'tools',
        'named so that tools with `compensate` differ in more than case and "_"',
        [alike, tool],
      );
    steps.set(tool, agent);
  }
  return steps;
}
