/** Defines agents that use a model. `act.ts` runs them. The AI SDK is loaded when an agent first acts. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { AgentContext } from '../activities/agent-context';
import { findRole } from '../activities/attempt/attempt-state';
import { ANYTHING, invalid, without } from '../activities/definition/agent-fields';
import { type Agent, defineAgent, type AnyAgent } from '../activities/define-agent';
import { type JsonSchema, jsonSchemaOf } from '../activities/schemas/json-schema';
import { CadreError } from '../core/errors/failures';
import { ignoredOptions } from '../core/errors/ignored-options';
import { isRecord, valueAt } from '../core/values/json';
import { warnOfIgnored } from '../util/warn-of-options';
import { act } from './act';
import { markChecked } from './checked-agent';
import { withMcpSessions } from './mcp/step-sessions';
import type { AcceptedModel } from './providers/model-object';
import { modelPolicy, perCallLimits } from './policy';
import { type AcceptedPrompt, allowSystemMessages } from './prompts/prompt-functions';
import { withModel } from './agent-model';
import { isAgent, listGatedDelegates, readDelegates } from './delegation/delegates';
import type { OutputOf } from '../activities/tasks/step';
import {
  markDefaultSandbox,
  markGatedAgents,
  markModelAgent,
  markNamedHandoffs,
  markWrites,
  markRequiredCalls,
  markStepOnlyTools,
  markWorkspace,
} from '../activities/definition/model-agent-mark';
import { classifyWrites } from './tools/classify-writes';
import { checkNumber, makeModelLoop } from './loop/loop-factory';
import { makeAgentLoop } from './sdk-agent/agent-factory';
import { DEFAULT_STEPS, SDK_AGENT_STEPS, STEPS_RANGE } from './loop/step-count';
import type { Model } from './loop/conversation-options';
import type { ModelAgentDefinition, WorkspaceField, WrappedAgentDefinition } from './model-definition';
import type { WithWorkspace } from '../core/values/stored-folder';
import { WORKSPACE_TOOLS, callLimitOf, readWorkspace, withWorkspaceSchema } from './workspace/options';
import { readMemoryField } from './memory/user-memory';
import { markBuiltIn } from '../activities/definition/built-in-mark';
import { JobTools } from './jobs/job-tools';
import { readCallRules } from './rules/call-rules';
import { checkDeclaredRules } from './rules/declared-rules';
import { POST_NOTE } from './board/post-note';
import type { WithBoard } from '../activities/board/board';

/** The result of an agent to which the conversation is handed. Its workspace becomes that of the step. */
type HandedResult<Output> = Output extends WithWorkspace<infer Result> ? Result : Output;

/** An agent, or the name of one in the team. */
type Handoff = AnyAgent | string;

/** A name does not tell the type of its agent's output. */
type HandedOutput<Target> = Target extends AnyAgent ? OutputOf<Target> : unknown;

type AnyDefinition<Input, Output, Chosen, Added = unknown> = (
  | ModelAgentDefinition<Input, Output, unknown, Handoff, AcceptedPrompt, Chosen, Added>
  | WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, Chosen, Added>
) &
  Partial<WorkspaceField<Input>>;

/**
 * Defines an agent that uses a model and works on files. It returns `{ result, workspace }`: the answer, and the new
 * version of the folder.
 *
 * @example
 * const coder = modelAgent({
 *   name: 'coder',
 *   description: 'Fixes a bug',
 *   instructions: 'Fix the bug.',
 *   input: z.object({ bug: z.string(), repo: folder() }),
 *   workspace: ({ repo }) => repo,
 * });
 */
export function modelAgent<
  Input = unknown,
  Output = string,
  const Name extends string = string,
  Tools = Record<string, never>,
  const Handoffs extends readonly Handoff[] = [],
  Given = unknown,
>(
  definition: (
    | ModelAgentDefinition<Input, Output, Tools, Handoff, AcceptedPrompt, AcceptedModel, WithBoard>
    | WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, AcceptedModel, WithBoard>
  ) &
    WorkspaceField<Input> & {
      readonly name: Name;
      readonly input?: StandardSchemaV1<Given, Input>;
      readonly handoffs?: Handoffs;
    },
): Agent<Input, WithWorkspace<Output | NoInfer<HandedResult<HandedOutput<Handoffs[number]>>>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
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
  const Handoffs extends readonly Handoff[] = [],
  Given = unknown,
>(
  definition: ModelAgentDefinition<
    Input,
    Output,
    Tools,
    Handoff,
    AcceptedPrompt,
    AcceptedModel,
    WithBoard
  > & {
    readonly name: Name;
    readonly input?: StandardSchemaV1<Given, Input>;
    readonly handoffs?: Handoffs;
  },
): Agent<Input, Output | NoInfer<HandedOutput<Handoffs[number]>>> & {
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
  const Handoffs extends readonly Handoff[] = [],
  Given = unknown,
>(
  definition: WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, AcceptedModel, WithBoard> & {
    readonly name: Name;
    readonly input?: StandardSchemaV1<Given, Input>;
    readonly handoffs?: Handoffs;
  },
): Agent<Input, Output | NoInfer<HandedOutput<Handoffs[number]>>> & {
  readonly name: Name;
  readonly input: StandardSchemaV1<Given, Input>;
};
/** Defines either kind of model agent. The compiler reports the errors of this signature, such as a misspelt option. */
export function modelAgent<
  Input = unknown,
  Output = unknown,
  const Name extends string = string,
  Tools = Record<string, never>,
>(
  definition: (
    | (ModelAgentDefinition<Input, Output, Tools, Handoff, AcceptedPrompt, AcceptedModel, WithBoard> & {
        readonly agent?: undefined;
      })
    | (WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt, AcceptedModel, WithBoard> & {
        readonly model?: undefined;
        readonly tools?: undefined;
      })
  ) &
    Partial<WorkspaceField<Input>> & { readonly name: Name },
): Agent<Input, Output> & { readonly name: Name };
export function modelAgent<Input, Output>(
  accepted: AnyDefinition<Input, Output, AcceptedModel, WithBoard>,
): AnyAgent {
  // `makeModelLoop` and `runPrepare` refuse the models that only the wider type has.
  const definition = accepted as AnyDefinition<Input, Output, Model>;
  const defaultSteps = 'agent' in definition ? SDK_AGENT_STEPS : DEFAULT_STEPS;
  const { input, output, maxSteps = defaultSteps, stream, policy, workspace: option, ...rest } = definition;
  checkNumber(definition.name, 'maxSteps', maxSteps, STEPS_RANGE);
  if (stream !== undefined && typeof stream !== 'boolean')
    throw invalid(definition.name, 'stream', 'true or false', stream);
  if (definition.parallelWrites !== undefined && typeof definition.parallelWrites !== 'boolean')
    throw invalid(definition.name, 'parallelWrites', 'true or false', definition.parallelWrites);
  if (definition.prompt !== undefined && typeof definition.prompt !== 'function')
    throw invalid(definition.name, 'prompt', 'a function of the input', definition.prompt);
  if (definition.prepare !== undefined && typeof definition.prepare !== 'function')
    throw invalid(definition.name, 'prepare', 'a function of the input', typeof definition.prepare);
  if (definition.check !== undefined && typeof definition.check !== 'function')
    throw invalid(definition.name, 'check', 'a function of the output', typeof definition.check);
  if ('effect' in definition)
    throw invalid(
      definition.name,
      'effect',
      'left out: set it on the tools of a model agent',
      definition.effect,
    );
  if (output !== undefined) checkOutput(definition.name, output);
  checkUnused(definition.name, { ...definition });
  const factory = 'agent' in definition ? makeAgentLoop(definition) : makeModelLoop(definition);
  const toolNames = Object.keys(('agent' in definition ? definition.rights : definition.tools) ?? {});
  const delegates = readDelegates(definition.name, definition, toolNames);
  checkBoard(definition, [...toolNames, ...delegates.keys()]);
  const jobs = new JobTools(definition.name, delegates);
  const per = readMemoryField(definition.name, definition.memory, [...toolNames, ...delegates.keys()]);
  const space =
    option === undefined
      ? undefined
      : readWorkspace(definition.name, option, [...toolNames, ...delegates.keys()]);
  factory.checkAddedTools?.([...delegates.keys(), ...jobs.steps.keys(), ...(space ? WORKSPACE_TOOLS : [])]);
  const returned = (space ? withWorkspaceSchema(output) : (output ?? ANYTHING)) as StandardSchemaV1<
    unknown,
    Output
  >;
  const agents = [
    ...[...delegates.values()].map((one) => one.agent).filter(isAgent),
    ...factory.toolSteps.values(),
    ...jobs.steps.values(),
  ];
  const prompt = factory.allowsSystem && definition.prompt && allowSystemMessages(definition.prompt);
  const checked = {
    definition: prompt ? { ...definition, prompt } : definition,
    factory,
    delegates,
    jobs,
    per,
    space,
    returned,
    maxSteps,
    rules: readCallRules(definition.name, definition.calls),
  };
  checkDeclaredRules(checked);
  const actAsModel = (given: Input, context: AgentContext): Promise<Output> => {
    const run = (): Promise<Output> => act(checked, given, context, findRole(context, actAsModel));
    return 'mcp' in definition ? withMcpSessions(context, run) : run();
  };
  const agent = defineAgent<Input, Output>({
    ...without(rest, OWN_FIELDS),
    name: definition.name,
    ...(definition.memory && { memory: without(definition.memory, ['per']) }),
    input: input ?? (ANYTHING as StandardSchemaV1<unknown, Input>),
    output: returned,
    policy: modelPolicy(factory.model, space ? { startToClose: callLimitOf(space), ...policy } : policy),
    resumable: true,
    ...(agents.length === 0 ? {} : { agents }),
    act: actAsModel,
  });
  const resolvedPolicy = { ...agent.resolvedPolicy, perCall: perCallLimits(policy) };
  // The model can come from CADRE_MODEL.
  const options = { ...definition, model: factory.option ?? factory.model };
  const builtIn = markBuiltIn({ ...agent, resolvedPolicy }, 'modelAgent', options);
  const named = [...delegates.values()].filter(({ isNamed }) => isNamed).map((one) => one.agent.name);
  const stepOnly = [
    ...delegates.keys(),
    ...factory.toolSteps.keys(),
    ...listAskingTools(definition),
    ...(definition.board ? [POST_NOTE] : []),
  ];
  const withTools = markStepOnlyTools(markNamedHandoffs(builtIn, named), stepOnly);
  const gated = listGatedDelegates(delegates);
  const required = [...checked.rules]
    .filter(([, { min }]) => min > 0)
    .map(([name, { min }]) => ({ name, min }));
  const withRules = markRequiredCalls(markGatedAgents(withTools, gated), required);
  const declared = markChecked(withRules, checked);
  const modelled = markModelAgent(markWrites(declared, classifyWrites(declared)));
  const isChosenLater = definition.prepare !== undefined && factory.option === undefined;
  const marked = isChosenLater ? modelled : withModel(modelled, factory.option);
  if (space === undefined) return marked;
  return markWorkspace(space.sandbox ? marked : markDefaultSandbox(marked));
}

/** Returns the tools that ask a person before each call. */
function listAskingTools<Input, Output>(
  definition:
    | ModelAgentDefinition<Input, Output, unknown, Handoff, AcceptedPrompt>
    | WrappedAgentDefinition<Input, Output, Handoff, AcceptedPrompt>,
): string[] {
  const tools = ('agent' in definition ? definition.rights : definition.tools) ?? {};
  return Object.entries(tools).flatMap(([name, tool]) =>
    valueAt(tool, ['approval']) === true ? [name] : [],
  );
}

/** Throws ConfigInvalid. `tools`: the names of the agent's tools and delegates. */
function checkBoard(
  { name, board = false, policy }: Pick<AnyDefinition<unknown, unknown, Model>, 'name' | 'board' | 'policy'>,
  tools: readonly string[],
): void {
  if (typeof board !== 'boolean') throw invalid(name, 'board', 'true or false', board);
  if (!board) return;
  if (policy?.local)
    throw invalid(name, 'board', 'left out, because an agent with `policy.local` has none', board);
  if (tools.includes(POST_NOTE))
    throw invalid(name, 'tools', "without the name of the board's tool", POST_NOTE);
}

/** Throws ConfigInvalid for an option that the agent would not apply, such as an approval in `rights`. */
function checkUnused(name: string, definition: Record<string, unknown>): void {
  const owner = `the agent "${name}"`;
  warnOfIgnored(owner, definition, ['resumable'], 'a model agent sets it itself');
  const unused = MODEL_FIELDS.filter(
    (field) => field !== 'instructions' || typeof definition[field] !== 'function',
  );
  const [problem] =
    'agent' in definition
      ? ignoredOptions(owner, definition, unused, 'set it on the ToolLoopAgent in `agent`')
      : ignoredOptions(owner, definition, ['rights'], 'set the rights on each tool');
  if (problem !== undefined) throw new CadreError('ConfigInvalid', problem);
}

/**
 * Throws ConfigInvalid if `output` is not the schema of an object, since some providers refuse other types.
 * Accepts a schema that its library cannot convert, because providers get that only if it is an object.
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
const OWN_FIELDS = [
  ...MODEL_FIELDS,
  'prompt',
  'prepare',
  'agent',
  'rights',
  'agents',
  'handoffs',
  'calls',
  'check',
  'parallelWrites',
  'board',
] as const;
