/**
 * Defines agents that use a model. `conversation.ts` runs them. The AI SDK is loaded when an agent first
 * acts.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { ToolLoopAgent, ToolSet } from 'ai';
import type { AgentContext } from '../activities/agent-context';
import { ANYTHING, invalid, without } from '../activities/agent-fields';
import { type Agent, type AgentDefinition, defineAgent, type AnyAgent } from '../activities/define-agent';
import { type JsonSchema, jsonSchemaOf } from '../activities/json-schema';
import { CadreError } from '../core/failures';
import { failureInfo } from '../core/failure-info';
import { canonicalJson, isRecord } from '../core/json';
import { warnOfIgnored } from '../util/warn-of-options';
import { aiSdk } from './ai-sdk';
import {
  type Answer,
  type Conversation,
  type Loop,
  type LoopSettings,
  type Model,
  type Reading,
  converse,
  modelName,
} from './conversation';
import { withHandedFiles } from './handed-files';
import { openMcpTools } from './mcp/mcp-tools';
import { type McpServers, checkServers } from './mcp/mcp-server';
import { type AnyTools, type ModelTools, aiTools, checkAllRights, checkTools } from './tools/model-tools';
import { MODEL_OBJECTS, isModelObject, languageModel } from './providers/model-object';
import { modelPolicy } from './policy';
import { buildPrompt } from './prompt';
import { type PromptFunction, PromptFunctions } from './prompt-functions';
import {
  type ProviderOptions,
  checkProviderOptions,
  mergeProviderOptions,
} from './providers/provider-options';
import { checkModelName, chosenModel, requireModel } from './providers/providers';
import { REASONING_EFFORTS, type ReasoningEffort, effortOptions } from './providers/reasoning-effort';
import { structured } from './output/structured';
import { type ToolRights, ToolRun } from './tools/tool-run';
import { omitUndefined } from '../core/omit-undefined';
import { withModel } from './agent-model';
import { Delegation } from './delegation/delegation';
import { type Delegate, readDelegates } from './delegation/delegates';
import { markParsed } from '../activities/attempt/parsed-values';
import type { OutputOf } from '../activities/tasks/step';
import { markModelAgent } from '../activities/model-agent-mark';
import { Turn } from './thread/turn';
import { holdsUntrusted } from './tools/untrusted';

/** Fields that both kinds of model agents have in addition to those of `defineAgent`. */
interface Common<Input, Output>
  extends Omit<AgentDefinition<Input, Output>, 'input' | 'output' | 'act' | 'agents'> {
  /** Agents that the model can call as tools. Each call is a step of the task. They join the team. Default: none. */
  readonly agents?: readonly (AnyAgent | Delegate)[];
  /** Agents to which the model can hand the conversation. The chosen agent's output is the step's output. Default: none. */
  readonly handoffs?: readonly AnyAgent[];
  /** Any Standard Schema. Default: accepts any input from the plan. */
  readonly input?: StandardSchemaV1<unknown, Input>;
  /**
   * Returns the start of the conversation: text, the parts of a user message, or messages with roles. Its
   * first result is recorded, and retries use that one. Pass untrusted text through `untrusted`. Default: the
   * goal, the step's instruction and the input as JSON. In a thread, it returns only the new message.
   */
  readonly prompt?: PromptFunction<NoInfer<Input>>;
  /**
   * Schema of the answer, which must be an object, since some providers accept no other type. The model gets
   * the schema and answers with JSON. An answer that does not match is sent back with the problem, at most
   * twice. Then the step fails with ModelOutputInvalid.
   */
  readonly output?: StandardSchemaV1<unknown, Output>;
  /** Maximum number of model calls per step, including repairs. Default 20; 1 to 10,000. */
  readonly maxSteps?: number;
  /**
   * Whether to stream the text to users who follow the task. Set it to false if they must not see the text
   * before the step is complete. Default: true for `provider/model`. False for a model object, since its
   * middleware may only handle whole answers, and in a batch row, which no client can follow.
   */
  readonly stream?: boolean;
}

/**
 * Options of {@link modelAgent}. The default policy is 5 minutes per attempt, 5 attempts, and the circuit
 * breaker of the model.
 */
export interface ModelAgentDefinition<Input, Output, Tools> extends Common<Input, Output> {
  /** `provider/model`, or a model object of the AI SDK. Default: CADRE_MODEL when the agent acts. */
  readonly model?: Model;
  /** System prompt: the agent's task and how to do it. The result of a function is recorded like `prompt`. */
  readonly instructions: string | PromptFunction<NoInfer<Input>, string>;
  /** Tools that the model can call, by name. Default: none. */
  readonly tools?: ModelTools<Tools>;
  /**
   * MCP servers whose tools the model can call, by name. The model sees a tool as `SERVER_TOOL`. Default:
   * none.
   */
  readonly mcp?: McpServers;
  /** 0 to 2. Default: set by the provider. */
  readonly temperature?: number;
  /**
   * Maximum number of tokens per answer, including reasoning. Each call reserves this number from the budget.
   * 1 to 1,000,000. Default: 32,000 for models that reason and 4,096 for others, doubled if an answer was cut
   * off.
   */
  readonly maxOutputTokens?: number;
  /** How much the model reasons before it answers. Default: set by the provider. */
  readonly reasoningEffort?: ReasoningEffort;
  /** Options for the provider, as in the AI SDK. They override those of `reasoningEffort`. Default: none. */
  readonly providerOptions?: ProviderOptions;
}

/** Options of {@link modelAgent} for an existing agent of the AI SDK. */
export interface WrappedAgentDefinition<Input, Output> extends Common<Input, Output> {
  /**
   * Agent of the AI SDK. It keeps its model, instructions, tools, output and hooks. Its calls are recorded,
   * and its `maxRetries` becomes 0. The answer must be text, or match the agent's output. If its model is a
   * string, the format is `provider/model`. Its tools get the {@link ToolContext} as `cadre` in their
   * options.
   */
  // oxlint-disable-next-line typescript/no-explicit-any -- no narrower type accepts agents with any tools and output.
  readonly agent: ToolLoopAgent<never, any, any>;
  /** Returns a system prompt that replaces the agent's own. Default: the agent keeps its instructions. */
  readonly instructions?: PromptFunction<NoInfer<Input>, string>;
  /** Rights of the agent's tools, by name. Required for each tool. Default: the agent has no tools. */
  readonly rights?: Readonly<Record<string, ToolRights>>;
}

/**
 * Defines an agent that uses a model. Without `output`, the agent returns the text of the answer.
 *
 * Throws the errors of `defineAgent`, ModelUnknown for an invalid model, and ConfigInvalid for another
 * invalid field.
 *
 * @example
 * const clerk = modelAgent({
 *   name: 'clerk',
 *   description: 'Answers letters',
 *   model: 'openai/gpt-6-luna',
 *   instructions: 'Answer the letter politely.',
 *   budget: { money: 1 },
 * });
 */
export function modelAgent<
  Input = unknown,
  Output = string,
  const Name extends string = string,
  Tools = Record<string, never>,
  const Handoffs extends readonly AnyAgent[] = [],
  Given = unknown,
>(
  definition: ModelAgentDefinition<Input, Output, Tools> & {
    readonly name: Name;
    readonly input?: StandardSchemaV1<Given, Input>;
    readonly handoffs?: Handoffs;
  },
): Agent<Input, Output | NoInfer<OutputOf<Handoffs[number]>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
/**
 * Defines an agent from a `ToolLoopAgent` of the AI SDK. Without `output`, it returns the output of that
 * agent, or the text of the answer.
 */
export function modelAgent<
  Input = unknown,
  Output = unknown,
  const Name extends string = string,
  const Handoffs extends readonly AnyAgent[] = [],
  Given = unknown,
>(
  definition: WrappedAgentDefinition<Input, Output> & {
    readonly name: Name;
    readonly input?: StandardSchemaV1<Given, Input>;
    readonly handoffs?: Handoffs;
  },
): Agent<Input, Output | NoInfer<OutputOf<Handoffs[number]>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
export function modelAgent<Input, Output, Name extends string>(
  definition: (ModelAgentDefinition<Input, Output, unknown> | WrappedAgentDefinition<Input, Output>) & {
    readonly name: Name;
  },
): Agent<Input, Output> & { readonly name: Name } {
  const { input, output, maxSteps = STEPS, stream, policy, ...rest } = definition;
  checkNumber(definition.name, 'maxSteps', maxSteps, STEPS_RANGE);
  if (stream !== undefined && typeof stream !== 'boolean')
    throw invalid(definition.name, 'stream', 'true or false', stream);
  if (definition.prompt !== undefined && typeof definition.prompt !== 'function')
    throw invalid(definition.name, 'prompt', 'a function of the input', definition.prompt);
  if (output !== undefined) checkOutput(definition.name, output);
  warnOfUnused(definition.name, { ...definition });
  const factory = 'agent' in definition ? makeAgentLoop(definition) : makeModelLoop(definition);
  const toolNames = Object.keys(('agent' in definition ? definition.rights : definition.tools) ?? {});
  const delegates = readDelegates(definition.name, definition, toolNames);
  const agent = defineAgent<Input, Output, Name>({
    ...without(rest, OWN_FIELDS),
    name: definition.name,
    input: input ?? (ANYTHING as StandardSchemaV1<unknown, Input>),
    output: output ?? (ANYTHING as StandardSchemaV1<unknown, Output>),
    policy: modelPolicy(factory.model, policy),
    resumable: true,
    ...(delegates.size === 0 ? {} : { agents: [...delegates.values()].map((one) => one.agent) }),
    settings: [
      factory.model,
      ...('agent' in definition ? [] : readSettings(definition)),
      ...delegates.keys(),
      ...readPromptFunctions(definition),
    ],
    act: async (given, context) => {
      const asked = output === undefined ? undefined : structured(context, output);
      const said = await factory.open(context);
      const tools = new ToolRun(context, definition.name);
      const delegation =
        delegates.size === 0 ? undefined : new Delegation(definition.name, delegates, context, tools);
      const instructions =
        typeof definition.instructions === 'function'
          ? await new PromptFunctions(definition.name, given, context).instructions(definition.instructions)
          : undefined;
      const conversation: Omit<Conversation<Output>, 'prompt'> = {
        context,
        tools,
        rights: said.rights,
        loop: said.loop,
        settings: { ...said.settings, ...omitUndefined({ instructions, output: asked?.output }) },
        system: asked?.paragraphs ?? [],
        hasMarkedInstructions: holdsUntrusted(instructions ?? ''),
        maxSteps,
        ...omitUndefined({ stream, delegation }),
        read:
          asked === undefined ? makeAnswerReader<Output>(said.settings) : (_answer, text) => asked.read(text),
      };
      const turn = await Turn.of(definition, given, context);
      const answer = await (turn?.converse(conversation) ??
        converse({
          ...conversation,
          prompt: await withHandedFiles(await buildPrompt(definition, given, context), context),
        }));
      // The schema of the other agent has checked its output.
      if (output !== undefined && delegation?.handsOver) markParsed(context, output, answer);
      return answer;
    },
  });
  return withModel(markModelAgent(agent), factory.option);
}

function warnOfUnused(name: string, definition: Record<string, unknown>): void {
  const owner = `the agent "${name}"`;
  warnOfIgnored(owner, definition, ['resumable', 'settings'], 'a model agent sets it itself');
  const unused = MODEL_FIELDS.filter(
    (field) => field !== 'instructions' || typeof definition[field] !== 'function',
  );
  if ('agent' in definition)
    warnOfIgnored(owner, definition, unused, 'set it on the ToolLoopAgent in `agent`');
  else warnOfIgnored(owner, definition, ['rights'], 'set the rights on each tool');
}

/** Returns the settings that distinguish two agents with the same `act` function. */
function readSettings<Input, Output>({
  instructions,
  temperature,
  maxOutputTokens,
  reasoningEffort,
  providerOptions,
  tools,
}: ModelAgentDefinition<Input, Output, unknown>): (string | number | undefined)[] {
  const effort = reasoningEffort === undefined ? [] : [reasoningEffort];
  const options = providerOptions === undefined ? [] : [canonicalJson(providerOptions)];
  const text = typeof instructions === 'string' ? instructions : undefined;
  return [text, temperature, maxOutputTokens, ...Object.keys(tools ?? {}), ...effort, ...options];
}

/** Returns the source code of the prompt functions and the approval rules, each with its name. */
function readPromptFunctions<Input, Output>(
  definition: ModelAgentDefinition<Input, Output, unknown> | WrappedAgentDefinition<Input, Output>,
): string[] {
  const { instructions, prompt } = definition;
  const rights: [string, ToolRights][] =
    'agent' in definition
      ? Object.entries(definition.rights ?? {})
      : [
          ...Object.entries((definition.tools ?? {}) as AnyTools),
          ...Object.values(definition.mcp ?? {}).flatMap(({ tools }) =>
            tools === 'all' ? [] : Object.entries<ToolRights>(tools),
          ),
        ];
  const own = 'agent' in definition ? Object.entries((definition.agent.tools ?? {}) as ToolSet) : [];
  const rules = [
    ...Object.entries({ instructions, prompt }),
    ...rights.map(([tool, { approval }]) => [`${tool}.approval`, approval] as const),
    ...own.map(([tool, { needsApproval }]) => [`${tool}.needsApproval`, needsApproval] as const),
  ];
  return rules.flatMap(([field, rule]) =>
    rule === true || typeof rule === 'function' ? [`${field}: ${String(rule)}`] : [],
  );
}

const STEPS = 20;
const STEPS_RANGE = [1, 10_000] as const;
const OUTPUT_TOKENS_RANGE = [1, 1_000_000] as const;

/**
 * Creates the model loop of an agent. `model` is known when the agent is defined. `open` runs when it acts.
 */
interface LoopFactory {
  /** The option `model`, as it was given. */
  readonly option: unknown;
  /** Model that identifies the circuit breaker. Undefined if no model is set yet. */
  readonly model: string | undefined;
  readonly open: (
    context: AgentContext,
  ) => Promise<Pick<Conversation<unknown>, 'settings' | 'loop' | 'rights'>>;
}

function makeModelLoop<Input, Output>(definition: ModelAgentDefinition<Input, Output, unknown>): LoopFactory {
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
  if (model !== undefined) checkModel(model);
  return {
    option: model,
    model: model === undefined ? chosenModel() : modelName(languageModel(model)),
    open: async (context) => {
      const { ToolLoopAgent } = aiSdk();
      const servers = await openMcpTools(name, mcp, Object.keys(tools), context);
      const all = { ...(await aiTools(tools)), ...servers.tools };
      const asked = languageModel(model ?? requireModel());
      const effort =
        reasoningEffort && effortOptions(modelName(asked), reasoningEffort, typeof asked === 'string');
      const providerOptions = mergeProviderOptions(effort, definition.providerOptions);
      const settings: LoopSettings = {
        model: asked,
        ...(typeof instructions === 'string' ? { instructions } : {}),
        ...(Object.keys(all).length === 0 ? {} : { tools: all }),
        ...omitUndefined({ temperature, maxOutputTokens, providerOptions }),
      };
      return {
        settings,
        loop: (recorded) => new ToolLoopAgent(recorded),
        rights: (tool) => tools[tool] ?? servers.rights[tool] ?? {},
      };
    },
  };
}

/** Creates a new agent of the same class from the settings of `agent`, so that its calls can be recorded. */
function makeAgentLoop<Input, Output>({
  name,
  agent,
  rights = {},
}: WrappedAgentDefinition<Input, Output> & { readonly name: string }): LoopFactory {
  const settings = (agent as unknown as { readonly settings?: LoopSettings }).settings;
  if (!isRecord(settings) || settings.model === undefined) {
    throw invalid(name, 'agent', 'a ToolLoopAgent of AI SDK 6', typeof agent);
  }
  const { tools = {}, model } = settings;
  checkAllRights(
    name,
    rights,
    Object.keys(tools).filter((tool) => tools[tool]?.execute !== undefined),
  );
  checkModel(model);
  const Class = agent.constructor as new (settings: LoopSettings) => Loop;
  return {
    option: model,
    model: modelName(model),
    open: () =>
      Promise.resolve({
        settings,
        loop: (recorded) => new Class(recorded),
        rights: (tool) => rights[tool] ?? {},
      }),
  };
}

/**
 * Returns the function that reads an answer if the definition has no `output`: with the agent's own output,
 * or as text.
 */
function makeAnswerReader<Output>({
  output,
}: LoopSettings): (answer: Answer, text: string) => Promise<Reading<Output>> {
  return async ({ response, usage, finishReason }, text) => {
    if (output === undefined) {
      return text.trim() === '' ? { problem: 'it was empty' } : { value: text as Output };
    }
    try {
      return {
        value: (await output.parseCompleteOutput({ text }, { response, usage, finishReason })) as Output,
      };
    } catch (error) {
      return { problem: failureInfo(error).message };
    }
  };
}

function checkModel(model: unknown): void {
  if (typeof model === 'string') return void checkModelName(model);
  if (isModelObject(model)) return;
  throw new CadreError('ModelUnknown', `Expected \`model\` to be provider/model, or ${MODEL_OBJECTS}`);
}

/**
 * Throws ConfigInvalid if `output` is not the schema of an object, since some providers refuse other types.
 * Accepts a schema that cannot be converted to JSON schema, because it is never sent to a provider.
 */
function checkOutput(agent: string, output: StandardSchemaV1): void {
  const schema = isRecord(output['~standard']) ? jsonSchemaOf(output) : undefined;
  if (schema === undefined || schema['type'] === 'object') return;
  const text = schema['type'] === 'string' ? ', or leave out `output` to get text' : '';
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`output\` of agent "${agent}" to be the schema of an object, got the schema of ${readSchemaRoot(schema)}. Put the value into a field, as in z.object({ answer: ... })${text}`,
  );
}

/** Describes the root type of a schema that is not an object. */
function readSchemaRoot({ type, anyOf, oneOf }: JsonSchema): string {
  if (typeof type === 'string') return `${/^[aeiou]/.test(type) ? 'an' : 'a'} ${type}`;
  return anyOf === undefined && oneOf === undefined ? 'any value' : 'several types';
}

function checkNumber(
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

const MODEL_FIELDS = [
  'model',
  'instructions',
  'tools',
  'mcp',
  'temperature',
  'maxOutputTokens',
  'reasoningEffort',
  'providerOptions',
] as const;
const OWN_FIELDS = [...MODEL_FIELDS, 'prompt', 'agent', 'rights', 'agents', 'handoffs'] as const;
