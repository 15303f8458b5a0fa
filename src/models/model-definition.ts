/** The options of `modelAgent`. */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { AgentDefinition, AgentMemory, AnyAgent } from '../activities/define-agent';
import type { Delegate } from './delegation/delegates';
import type { CheckedWork, Model } from './loop/conversation-options';
import type { McpServers } from './mcp/mcp-server';
import type { PreparedSettings } from './prepare';
import type { MessageFunction, Prompt, PromptFunction } from './prompts/prompt-functions';
import type { ProviderOptions } from './providers/provider-options';
import type { ReasoningEffort } from './providers/reasoning-effort';
import type { ModelTools } from './tools/model-tools';
import type { ToolCompensation } from './tools/tool-step';
import type { ToolRights } from './tools/tool-types';
import type { WorkspaceOption } from './workspace/options';
import type { Task } from '../activities/tasks/define-task';

/** Fields that both kinds of model agents have in addition to those of `defineAgent`. */
interface Common<Input, Output, Handoff, Prompted, Chosen, Added>
  extends Omit<AgentDefinition<Input, Output>, 'input' | 'output' | 'act' | 'agents' | 'memory' | 'effect'> {
  readonly memory?: AgentMemory & {
    /**
     * Gives the model a memory per user, with the tools `remember`, `recall` and `forget`. It names the field of the
     * task's `context` that has the user's id, such as `user` or `user.id`. The step fails if that id is missing.
     * Default: no memory.
     */
    readonly per?: string;
  };
  /**
   * Agents, and tasks with `run`, that the model can call as tools. Each call is a step of the task. Agents join the
   * team, and tasks must be in `tasks` of the configuration. Default: none.
   */
  readonly agents?: readonly (AnyAgent | Task | Delegate)[];
  /**
   * Agents to which the model can hand the conversation. The chosen agent's output is the step's output. A name refers
   * to an agent of the team, so that two agents can hand over to each other. Default: none.
   */
  readonly handoffs?: readonly Handoff[];
  /**
   * Gives the model the tool `postNote`, and shows it the new and the withdrawn notes of the task's other steps between
   * its calls. Notes are untrusted, so its write tools ask a person after the first one. Default false.
   *
   * It throws ConfigInvalid together with `policy.local`, or with another tool or a delegate named `postNote`.
   */
  readonly board?: boolean;
  /** Any Standard Schema. Default: accepts any input from the plan. */
  readonly input?: StandardSchemaV1<unknown, Input>;
  /**
   * Returns the start of the conversation: text, the parts of a user message, or messages with roles. Its
   * first result is recorded, and retries use that one. Pass untrusted text through `untrusted`. Default: the
   * goal, the step's instruction and the input as JSON. In a thread, it returns only the new message, and gets
   * the data parts of the user's message as `dataParts`.
   */
  readonly prompt?: MessageFunction<NoInfer<Input>, Prompted, Added>;
  /**
   * Returns the settings for one request, such as the model that a user has picked. It runs in every attempt and in
   * rehearsals. Its result is not recorded, so it can contain an API key. Default: the agent's settings apply.
   *
   * @example
   * prepare: (_input, { context }) => ({ model: context['plan'] === 'pro' ? large : small })
   */
  readonly prepare?: PromptFunction<NoInfer<Input>, PreparedSettings<Chosen>, Added>;
  /**
   * Schema of the answer, which must be an object, since some providers accept no other type. The model gets
   * the schema and answers with JSON. An answer that does not match is sent back with the problem, at most
   * twice. Then the step fails with ModelOutputInvalid.
   */
  readonly output?: StandardSchemaV1<unknown, Output>;
  /**
   * The calls that the model must and may make per step or chat turn, by the name of a tool or a delegate. A number means
   * exactly that many. A call beyond `max` does not start. An answer before `min` calls have completed is sent back, at
   * most twice without progress. Then the step fails with WorkIncomplete. Default: the model decides.
   *
   * @example
   * calls: { flight: 1, hotel: 1, search: { max: 10 } }
   */
  readonly calls?: Readonly<Record<string, number | { readonly min?: number; readonly max?: number }>>;
  /**
   * Checks an answer that satisfies `output` and `calls`. Returns the problem, or undefined. A problem goes back to the
   * model like a missing call. To fail the step at once, without a replacement, throw `new CadreError('WorkRejected', problem)`.
   * The result is recorded. After a handoff, only the other agent's `check` runs. Default: none.
   *
   * @example
   * check: (_answer, { calls }) => (calls.train || calls.flight ? undefined : 'Book a train or a flight')
   */
  check?(
    this: void,
    output: NoInfer<Output>,
    work: CheckedWork & { readonly input: NoInfer<Input> },
  ): string | undefined | Promise<string | undefined>;
  /**
   * Lets the write tools of one answer overlap, unless they ask a person. Default false: each starts when the calls
   * before it have ended, and none runs after one has failed.
   */
  readonly parallelWrites?: boolean;
  /**
   * Maximum number of model calls per step, including repairs. The last of several calls has no tools, so that the model
   * answers. Default 100; 1 to 10,000. For a `ToolLoopAgent`, the default is 20, or a higher step count in its `stopWhen`.
   * `stopWhen` always applies, so it can end the loop earlier. Setting a value above 25 also raises the limit of handoffs, up to 100.
   * Each continuation of a turn that Anthropic has paused counts as a call.
   */
  readonly maxSteps?: number;
  /**
   * Streams the text to users who follow the task. Set it to false if they must not see the text
   * before the step is complete. Default: true for `provider/model`. False for a model object, since its
   * middleware may only handle whole answers, and in a batch row, which no client can follow.
   *
   * Set it to true for a model from `wrapLanguageModel` if its provider sends tool calls without `arguments`. The AI SDK
   * rejects such a whole answer before the middleware can check it.
   */
  readonly stream?: boolean;
}

/**
 * Options of {@link modelAgent}. The default policy is 5 minutes and 5 attempts for each call of a model or a tool, and
 * the circuit breaker of the model. A limit in `policy` applies to the whole step.
 */
export interface ModelAgentDefinition<
  Input,
  Output,
  Tools,
  Handoff = AnyAgent,
  Prompted = Prompt,
  Chosen = Model,
  Added = unknown,
> extends Common<Input, Output, Handoff, Prompted, Chosen, Added> {
  /**
   * `provider/model`, or a model object of the AI SDK. In a list, the next model continues the conversation if one is
   * down, out of credit, or refused by its breaker. Default: the model from `prepare`, or CADRE_MODEL.
   */
  readonly model?: Chosen | readonly Chosen[];
  /** System prompt: the agent's task and how to do it. The result of a function is recorded like `prompt`. */
  readonly instructions: string | PromptFunction<NoInfer<Input>, string, Added>;
  /**
   * Tools that the model can call, by name. `toolSearch()` and `deferLoading` need a `ToolLoopAgent`: here,
   * the first is refused, and the second causes a warning. Default: none.
   *
   * A picture from a tool's `toModelOutput` reaches the model in the result, or on Chat Completions in a user message
   * after it. A model that is known to read no pictures gets a note instead, and so does an unknown model on Chat
   * Completions. If the provider refuses the pictures, Cadre sends the request again with notes.
   */
  readonly tools?: ModelTools<Tools, Added>;
  /**
   * MCP servers whose tools the model can call, by name. The model sees a tool as `SERVER_TOOL`, with `_` for a dot.
   * The name ends with a hash if it would exceed 64 characters, or equal another one of the server. Default: none.
   */
  readonly mcp?: McpServers;
  /** 0 to 2. Default: set by the provider. */
  readonly temperature?: number;
  /**
   * Maximum number of tokens per answer, including reasoning. Each call reserves this number from the budget.
   * 1 to 1,000,000. Default: 32,000 for models that reason and 4,096 for others, doubled if an answer was cut
   * off.
   *
   * A model from `wrapLanguageModel` keeps its provider's limit, or that of its middleware, which counts as this option.
   * Under a budget, the reserved limit overrides `defaultSettingsMiddleware`. Set this option to cover both cases.
   */
  readonly maxOutputTokens?: number;
  /** The effort that the model spends on reasoning before it answers. Default: set by the provider. */
  readonly reasoningEffort?: ReasoningEffort;
  /** Options for the provider, as in the AI SDK. They override those of `reasoningEffort`. Default: none. */
  readonly providerOptions?: ProviderOptions;
}

/**
 * Options of {@link modelAgent} for an existing agent of the AI SDK.
 *
 * These settings of the agent have no effect, and cause a process warning:
 * - `maxRetries`: `policy.retry` applies.
 * - `onAbort`, `timeout.chunkMs`, `timeout.firstChunkMs` and a tool's `onInputDelta`: Cadre calls `generate`, even when
 *   it streams the answer.
 * - `include`: Cadre does not keep the bodies of requests and responses.
 * - `callOptionsSchema` without `prepare`, which supplies the `options` of `prepareCall`.
 * - `experimental_toolApprovalSecret`: Cadre keeps approvals on the server.
 *
 * An unknown setting also causes a warning, and is passed to the SDK. These settings fail with ConfigInvalid:
 * - Code mode in `experimental_toolCallers`. Let the model call the tools. A provider's tool may be a caller.
 * - `approval` or `compensate` on a tool. Move it to `rights`.
 * - `replay: 'never'` on a tool, because an interrupted call runs again. Use its idempotency key, or `once`.
 * - A tool that lets other tools run in the background, such as Anthropic's `wait`. Use a delegate with `background`.
 * - `toolCallConcurrency` next to a tool without `execute`, which runs in the browser.
 * - `timeout` if it would apply to a delegate or a tool of the workspace. Use `timeout.tools` for the other tools.
 * - `timeout.stepMs`, `timeout.totalMs` and `experimental_sandbox` next to a tool with `compensate`.
 * - An approval for a tool that the provider runs. Use the provider's own option.
 * - One function as `toolApproval` next to such a tool. Use an object with one entry per tool, and leave that tool out.
 * - `toolApproval` that denies a delegate, or asks about one without `approval`. Set `approval` on the delegate.
 *
 * The last one fails at the call, before it runs.
 *
 * The agent differs from the SDK alone in these ways:
 * - Cadre marks untrusted text, and adds a paragraph about the marks to the instructions. Its paragraphs, including the
 *   memory, stay if `prepareStep` replaces the instructions. If `prepareCall` replaces the tools, it also replaces those
 *   of the memory.
 * - Hooks get a tool's result as JSON, and only the message of its error. `toModelOutput` gets the original value.
 * - The write tools of one answer run in their order. A person's refusal is a `tool-error`, without approval parts.
 * - `timeout.stepMs` and `timeout.totalMs` limit one attempt, so they start again after a retry or a wait for a person.
 *   Telemetry shows each attempt as a separate generation.
 * - `response.headers` is present only in the attempt that has sent the call, because Cadre never stores headers.
 * - A tool with `compensate` runs as a separate step. It gets no `messages` and no context of the SDK, and a hook must
 *   not replace it.
 */
export interface WrappedAgentDefinition<
  Input,
  Output,
  Handoff = AnyAgent,
  Prompted = Prompt,
  Chosen = Model,
  Added = unknown,
> extends Common<Input, Output, Handoff, Prompted, Chosen, Added> {
  /**
   * `ToolLoopAgent` of AI SDK 7. It keeps its model, instructions, tools, output and hooks. Its calls are recorded,
   * and its `maxRetries` becomes 0. The answer must be text, or match the agent's output. If its model is a
   * string, the format is `provider/model`. Its tools get the {@link ToolContext} from
   * `toolContext(options)`. With `allowSystemInMessages`, `prompt` may return system messages.
   *
   * Cadre never changes the instance, and never calls its `stream`. The overrides of a subclass run in each attempt:
   * - `generate` must call `super.generate` once, and return that result. It may change the prompt. Its calls of other
   *   agents or models are not recorded or guarded.
   * - The private method `prepareCall` runs like that setting. A class that overrides both methods is refused.
   * - A class with `#private` fields or bound functions is constructed again from its settings. Its constructor must
   *   take only the settings, without even an optional second argument, and pass all of them to `super`.
   */
  readonly agent: {
    readonly version: 'agent-v1';
    readonly tools: unknown;
    generate(options: never): unknown;
  };
  /** Returns a system prompt that replaces the agent's own. Default: the agent keeps its instructions. */
  readonly instructions?: PromptFunction<NoInfer<Input>, string, Added>;
  /**
   * Rights of the agent's tools, by name. Required for each tool. A tool that `prepareCall` adds without an entry counts
   * as a write with untrusted results. Default: the agent has no tools.
   */
  readonly rights?: Readonly<Record<string, ToolRights & ToolCompensation>>;
}

/** The option of {@link modelAgent} that changes the agent's output to `{ result, workspace }`. */
export interface WorkspaceField<Input> {
  /**
   * Gives the model a folder, with tools to read, write, edit and search files and to run commands. A function returns
   * the version to start with, and true starts with an empty folder. Default: no workspace.
   */
  readonly workspace: WorkspaceOption<NoInfer<Input>>;
}
