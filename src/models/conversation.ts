/**
 * Runs a conversation with a model until it gives a usable answer. The AI SDK runs the loop of model and tool
 * calls. This file repairs answers:
 *
 * 1. An unusable answer is sent back to the model with the reason, at most twice. Then the step fails. If a
 *    person retries the failed step, the answer is sent back again.
 * 2. If an answer was cut off, it is requested again with a higher token limit, or continued if the limit is
 *    fixed.
 * 3. If the provider pauses its own tools, the answer is sent back unchanged. This is a step, not a repair.
 * 4. The AI SDK does not retry. A failed call ends the attempt.
 * 5. All calls of models and tools are recorded, even if a hook in the settings replaces the model or a tool.
 */
import type { LanguageModelV3 } from '@ai-sdk/provider';
import type {
  LanguageModel,
  ModelMessage,
  OutputInterface as Output,
  StepResult,
  StopCondition,
  ToolLoopAgent,
  ToolLoopAgentSettings,
  ToolSet,
} from 'ai';
import type { AgentContext } from '../activities/agent-context';
import { countOf } from '../core/count-of';
import { CadreError } from '../core/failures';
import { oneLine } from '../core/one-line';
import { MODEL_OBJECTS, type ModelObject, isModelObject, openModelObject } from './providers/model-object';
import { moreOutputTokens, outputTokensFor } from './cost/output-tokens';
import { logDroppedReasoning } from './providers/bound-reasoning';
import { mergeProviderOptions } from './providers/provider-options';
import { openModel } from './providers/providers';
import { REFUSAL } from './output/refusal';
import { type ModelWatch, recordedModel } from './recorded-model';
import { lastCallReason } from './last-call';
import {
  containerOptions,
  isPaused,
  isUnfinished,
  ownCalls,
  providerToolNames,
  wholeText,
  withoutOpenCalls,
} from './tools/provider-tools';
import { type ToolRights, type ToolRun, recordedTool } from './tools/tool-run';
import { UNTRUSTED_RULE, holdsUntrusted } from './tools/untrusted';
import { omitUndefined } from '../core/omit-undefined';
import type { Delegation } from './delegation/delegation';
import { Steering } from './steering';
import { parseRowId } from '../core/rows';

/** A model object of the AI SDK, or `provider/model` with a provider that Cadre supports. */
export type Model = string | ModelObject;

export type LoopSettings = ToolLoopAgentSettings<never, ToolSet, Output>;
export type Loop = ToolLoopAgent<never, ToolSet, Output>;

/** The last answer of a model. */
export type Answer = Awaited<ReturnType<Loop['generate']>>;

/** The value of an answer, or the reason why it cannot be used, which is sent to the model. */
export type Reading<Value> = { readonly value: Value } | { readonly problem: string };

export interface Conversation<Value> {
  readonly context: AgentContext;
  readonly tools: ToolRun;
  /** Present if the model can call other agents. */
  readonly delegation?: Delegation;
  readonly settings: LoopSettings;
  /** Returns the rights of a tool by its name. */
  readonly rights: (tool: string) => ToolRights;
  /** Creates the tool loop of the AI SDK. */
  readonly loop: (settings: LoopSettings) => Loop;
  /** Text of the first user message, or the first messages. */
  readonly prompt: string | ModelMessage[];
  /** Present if the conversation is a turn of a thread. */
  readonly turn?: TurnHooks;
  /** True if a function has put marked text into the instructions. */
  readonly hasMarkedInstructions?: boolean;
  /** Paragraphs to add to the instructions. */
  readonly system: readonly string[];
  /** Maximum number of model calls. */
  readonly maxSteps: number;
  /**
   * Whether to stream answers. Default: true for a model given by name. False for a model object, since its
   * middleware may only handle whole answers, and for a batch row, since no client can follow it.
   */
  readonly stream?: boolean;
  /** Reads an answer. `text` is the whole text, even if it came in several parts. */
  readonly read: (answer: Answer, text: string) => Promise<Reading<Value>> | Reading<Value>;
}

export interface TurnHooks {
  /** Number of messages in the prompt that come from earlier turns. */
  readonly earlier: number;
  /** Receives all messages, before the answer is returned or the conversation is handed over. */
  readonly save: (messages: readonly ModelMessage[]) => Promise<void>;
}

const REFUSAL_MAXIMUM_LENGTH = 500;
/** Maximum number of times that an answer is sent back. */
const REPAIRS_MAXIMUM = 2;

/**
 * Returns the value of the first usable answer. Throws ModelOutputInvalid after two repairs, or if the model
 * still calls tools when its steps are used up. Also throws the errors of {@link recordedModel} and errors of
 * tools that end the attempt.
 */
export async function converse<Value>(conversation: Conversation<Value>): Promise<Value> {
  const { context, delegation, prompt, maxSteps, read, turn } = conversation;
  const limits: Limits = {
    outputTokens:
      conversation.settings.maxOutputTokens ?? outputTokensFor(modelName(conversation.settings.model)),
    steps: maxSteps,
    made: false,
    last: false,
  };
  readEarlierResults(conversation);
  const steering = new Steering(context);
  const loop = conversation.loop(wrapModelInRecorder(conversation, limits, steering));
  const fixed = conversation.settings.maxOutputTokens !== undefined;
  let messages = typeof prompt === 'string' ? undefined : prompt;
  /** Text so far of an answer that comes in several parts. */
  let before = '';
  let { resolutions } = context;
  for (let repairs = 0; ; repairs += 1) {
    if (steering.isDue || (await steering.check())) {
      messages = steering.insert(messages ?? toMessages(prompt));
      // The model may call tools once, and then answer.
      limits.steps = Math.max(limits.steps, 2);
      repairs = 0;
    }
    limits.last = repairs === REPAIRS_MAXIMUM;
    const request = messages === undefined ? { prompt } : { messages };
    const { answer, added } = await askUntilFinished(loop, request, limits, conversation);
    messages ??= toMessages(prompt);
    const all = [...messages, ...added];
    // JSON is never split by a pause.
    const text = conversation.settings.output === undefined ? wholeText(added) : answer.text;
    if (delegation?.handsOver) {
      await turn?.save([...messages, ...withoutOpenCalls(added)]);
      return delegation.handOver(all, turn !== undefined) as Promise<Value>;
    }
    const reading = steering.isDue
      ? undefined
      : await readAnswer(answer, { text: before + text, fixed, limits, read });
    if (reading === undefined || ('value' in reading && (await steering.check({ isEnd: true })))) {
      messages = all;
      before = '';
      continue;
    }
    if ('value' in reading) {
      await turn?.save(all);
      return reading.value;
    }
    const { problem } = reading;
    if (reading.final === true || repairs === REPAIRS_MAXIMUM || limits.steps <= 0) {
      if (limits.made || resolutions === 0) throw invalidAnswerError(reading, repairs);
      // All calls came from the record, so this step has failed with the same answers before. A person
      // retried it and wants a new answer.
      resolutions -= 1;
      repairs = 0;
      limits.steps = maxSteps;
    }
    context.decide({ type: 'answerSentBack', rationale: `An answer of the model was sent back: ${problem}` });
    const cut = answer.finishReason === 'length';
    const continues = cut && fixed && conversation.settings.output === undefined && answer.text.trim() !== '';
    before = continues ? before + text : '';
    if (cut && !fixed) {
      limits.outputTokens = moreOutputTokens(limits.outputTokens);
      messages = [...messages, ...keepUsableMessages(answer, added)];
    } else if (continues) {
      messages = withUserText(all, CONTINUE);
    } else {
      messages = withUserText([...messages, ...keepUsableMessages(answer, added)], repairText(problem));
    }
  }
}

export function toMessages(prompt: string | ModelMessage[]): ModelMessage[] {
  return typeof prompt === 'string' ? [{ role: 'user', content: prompt }] : prompt;
}

/** Applies the rule on untrusted text to tool results that the prompt already contains. */
function readEarlierResults<Value>({ prompt, rights, tools, turn }: Conversation<Value>): void {
  for (const { content } of toMessages(prompt).slice(turn?.earlier)) {
    for (const part of typeof content === 'string' ? [] : content) {
      if (part.type === 'tool-result' && rights(part.toolName).trusted !== true)
        tools.reads('the result of a tool in its prompt');
    }
  }
}

const LAST_REPAIR = 'earlier answers could not be used';

const CONTINUE =
  'Your last answer was cut off by the limit of its length. Continue it exactly where it ended, and repeat nothing of it.';

/**
 * Adds a user message. The chat templates of some models refuse two user messages in a row, so the text is
 * appended to the last one if necessary.
 */
function withUserText(messages: readonly ModelMessage[], text: string): ModelMessage[] {
  if (messages.at(-1)?.role === 'assistant') return [...messages, { role: 'user', content: text }];
  const last = messages.findLastIndex(({ role }) => role === 'user');
  if (last === -1) return [...messages, { role: 'user', content: text }];
  return messages.map((message, index) => {
    if (index !== last || message.role !== 'user') return message;
    const { content } = message;
    return {
      ...message,
      content: typeof content === 'string' ? `${content}\n\n${text}` : [...content, { type: 'text', text }],
    };
  });
}

type Request = { readonly prompt: string | ModelMessage[] } | { readonly messages: ModelMessage[] };

/** Runs the loop, and runs it again while the provider pauses. Returns the last answer and all new messages. */
async function askUntilFinished<Value>(
  loop: Loop,
  first: Request,
  limits: Limits,
  { context, tools }: Conversation<Value>,
): Promise<{ readonly answer: Answer; readonly added: ModelMessage[] }> {
  const earlier = 'prompt' in first ? toMessages(first.prompt) : first.messages;
  const added: ModelMessage[] = [];
  for (let request = first; ; request = { messages: [...earlier, ...added] }) {
    const answer = await ask(loop, request, context.signal);
    tools.throwIfEnded();
    added.push(...answer.response.messages);
    limits.steps -= answer.steps.length;
    limits.paused = isPaused(answer) && limits.steps > 0 ? answer.steps.at(-1) : undefined;
    if (limits.paused === undefined) return { answer, added };
  }
}

async function ask(loop: Loop, asked: Request, signal: AbortSignal): Promise<Answer> {
  try {
    return await loop.generate({ ...asked, abortSignal: signal });
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  }
}

interface Limits {
  outputTokens: number;
  /** Number of model calls that are left. */
  steps: number;
  /** True after a model call was sent and not just read from the record. */
  made: boolean;
  /** True if the model cannot be asked again to correct its next answer. */
  last: boolean;
  /** The paused answer that the running loop continues. */
  paused?: StepResult<ToolSet> | undefined;
}

/** Reason why an answer cannot be used. `final`: true if it is not sent back to the model. */
interface Problem {
  readonly problem: string;
  readonly final?: true;
}

interface Judged<Value> {
  /** The whole text, even if it came in several parts. */
  readonly text: string;
  /** True if the agent sets the token limit of an answer. */
  readonly fixed: boolean;
  readonly limits: Limits;
  readonly read: Conversation<Value>['read'];
}

async function readAnswer<Value>(
  answer: Answer,
  { text, fixed, limits, read }: Judged<Value>,
): Promise<{ readonly value: Value } | Problem> {
  const { finishReason, rawFinishReason } = answer;
  if (rawFinishReason === REFUSAL) {
    const why = text.trim() === '' ? '' : `: ${oneLine(text, REFUSAL_MAXIMUM_LENGTH)}`;
    throw new CadreError('ModelRefused', `The model refused to answer${why}`);
  }
  if (finishReason === 'content-filter') {
    throw new CadreError('ModelRefused', "The provider's content filter blocked the answer of the model");
  }
  if (finishReason === 'length') {
    const { outputTokens } = limits;
    if (!fixed && moreOutputTokens(outputTokens) === outputTokens) {
      const problem = `The answer was longer than the maximum of ${outputTokens} tokens. Request a shorter answer, or less reasoning (\`reasoningEffort\`)`;
      return { problem, final: true };
    }
    if (!fixed || answer.text.trim() !== '') {
      return { problem: `it was cut off after ${limits.outputTokens} tokens` };
    }
    const problem = `The model used all ${limits.outputTokens} tokens of \`maxOutputTokens\` before it gave an answer. Raise this limit or remove it`;
    return { problem, final: true };
  }
  if (isPaused(answer)) {
    return {
      problem: "The provider's own tools were still running when the model's steps (`maxSteps`) were used up",
      final: true,
    };
  }
  const isAnswer = finishReason !== 'tool-calls' && ownCalls(answer).length === 0;
  if (isAnswer) return read(answer, text);
  const names = [...new Set(answer.toolCalls.map(({ toolName }) => toolName))].join(', ');
  const problem =
    limits.steps <= 0
      ? `The model called tools until its steps (\`maxSteps\`) were used up, and gave no answer. Last it called ${names}`
      : `The model ended with tool calls instead of an answer: ${names}`;
  return { problem, final: true };
}

function invalidAnswerError({ problem, final }: Problem, repairs: number): CadreError {
  if (final === true) return new CadreError('ModelOutputInvalid', problem);
  const after = repairs === 0 ? '' : ` after ${countOf(repairs, 'repair')}`;
  return new CadreError(
    'ModelOutputInvalid',
    `The answer of the model could not be used${after}: ${problem}`,
    { details: { problem, repairs } },
  );
}

function repairText(problem: string): string {
  return `Your last answer was not used: ${problem}. Answer again, from the start, with the answer alone.`;
}

/**
 * Returns the messages of an answer that the next call can build on. Leaves out the last one, with the paused
 * ones that it continues, if it is empty, was cut off or has tool calls without results.
 */
function keepUsableMessages(answer: Answer, messages: ModelMessage[]): ModelMessage[] {
  const isBroken =
    answer.finishReason === 'length' ||
    isPaused(answer) ||
    answer.text.trim() === '' ||
    ownCalls(answer).length > 0;
  return isBroken
    ? messages.slice(0, messages.findLastIndex(({ role }) => role !== 'assistant') + 1)
    : messages;
}

/** Returns the settings with all model and tool calls recorded. Hooks in the settings run as before. */
function wrapModelInRecorder<Value>(
  conversation: Conversation<Value>,
  limits: Limits,
  steering: Steering,
): LoopSettings {
  const { context, tools, delegation, settings, rights, system, prompt, stream } = conversation;
  const hasMarks = conversation.hasMarkedInstructions === true || holdsUntrusted(JSON.stringify(prompt));
  const record = makeRecorder(context, tools, limits, stream);
  const { prepareCall, prepareStep, output } = settings;
  const stopsEarly: StopCondition<ToolSet> = async ({ steps }) => {
    tools.throwIfEnded();
    return delegation?.handsOver === true || (!isUnfinished(steps.at(-1)) && steering.check());
  };
  let instructions: Instructions;
  let offered: ToolSet | undefined;
  return {
    ...settings,
    stopWhen: settings.stopWhen ?? [],
    ...(output === undefined ? {} : { output: withoutParsing(output) }),
    prepareStep: async (step) => {
      const said = await prepareStep?.(step);
      let prepared = said?.model === undefined ? said : { ...said, model: await record(said.model) };
      const previous = step.steps.at(-1) ?? limits.paused;
      const container = isUnfinished(previous) ? containerOptions(previous) : undefined;
      if (container !== undefined) {
        prepared = {
          ...prepared,
          providerOptions: mergeProviderOptions(container, prepared?.providerOptions) ?? {},
        };
      }
      const isLastRepair = offered !== undefined && limits.last;
      const reason =
        lastCallReason(step.steps, limits.steps, limits.paused !== undefined) ??
        (isLastRepair ? LAST_REPAIR : undefined);
      if (reason === undefined) return prepared;
      context.decide({ type: 'toolsEnded', rationale: `The model had to answer without tools: ${reason}` });
      const rule = `You cannot call tools any more, since ${reason}. Answer now with what you know, and say what is missing.`;
      const ruled = withParagraphs(prepared?.system ?? instructions, [rule]);
      // The provider refuses an open call of a tool that the request does not have.
      const activeTools = isUnfinished(previous) ? providerToolNames(offered) : [];
      return { ...prepared, activeTools, ...omitUndefined({ system: ruled }) };
    },
    prepareCall: async (options) => {
      const prepared = (await prepareCall?.(options)) ?? options;
      const own = wrapToolsInRecorder(prepared.tools, rights, tools);
      offered = delegation === undefined ? own : { ...own, ...delegation.tools };
      const marks = offered !== undefined || hasMarks ? [UNTRUSTED_RULE] : [];
      instructions = withParagraphs(prepared.instructions, [...system, ...marks]);
      const call = {
        ...prepared,
        maxRetries: 0,
        model: await record(prepared.model),
        tools: offered,
        instructions,
        stopWhen: [prepared.stopWhen ?? [], stopsAt(limits), stopsEarly].flat(),
      };
      return call as Awaited<ReturnType<NonNullable<LoopSettings['prepareCall']>>>;
    },
  };
}

/**
 * Returns a function that opens a model and records its calls. A model that is already recorded is returned
 * unchanged.
 */
function makeRecorder(
  context: AgentContext,
  tools: ToolRun,
  limits: Limits,
  stream: boolean | undefined,
): (model: LanguageModel) => Promise<LanguageModelV3> {
  const watch: Omit<ModelWatch, 'stream'> = {
    maxOutputTokens: () => limits.outputTokens,
    onCall: (asked) => {
      tools.beforeCall();
      if (!tools.hasReadUntrusted && holdsUntrusted(asked)) tools.holds('text of others in its prompt');
    },
    onMake: () => {
      limits.made = true;
    },
    onShorten: (rationale) => context.decide({ type: 'promptShortened', rationale }),
    onAnswer: (answer) => {
      const { content } = answer;
      logDroppedReasoning(answer, context);
      tools.expectCalls(content.filter((part) => part.type === 'tool-call'));
      if (content.some(({ type }) => LOOKED_UP.includes(type))) tools.holds('what the provider looked up');
    },
  };
  const recordings = new WeakSet<object>();
  return async (model) => {
    if (typeof model === 'object' && recordings.has(model)) return model as LanguageModelV3;
    const recording = await recordedModel(await openLanguageModel(model), modelName(model), context, {
      ...watch,
      stream:
        stream ?? (typeof model === 'string' && (parseRowId(context.task) === undefined || 'ifRequired')),
    });
    recordings.add(recording);
    return recording;
  };
}

/** Types of content that hold results of the provider's own tools, such as a web search. */
const LOOKED_UP: readonly string[] = ['tool-result', 'source'];

async function openLanguageModel(model: LanguageModel): Promise<LanguageModelV3> {
  if (typeof model === 'string') return openModel(model);
  if (isModelObject(model)) return openModelObject(model);
  throw new CadreError(
    'ModelUnknown',
    `Expected ${MODEL_OBJECTS}, got specification version ${model.specificationVersion}`,
  );
}

/** Returns the `provider/model` under which a model is billed and shown. */
export function modelName(model: LanguageModel): string {
  if (typeof model === 'string') return model;
  const [provider] = model.provider.split('.');
  return `${provider}/${model.modelId}`;
}

function stopsAt(limits: Limits): StopCondition<ToolSet> {
  return ({ steps }) => steps.length >= limits.steps;
}

function wrapToolsInRecorder(
  tools: ToolSet | undefined,
  rights: (tool: string) => ToolRights,
  run: ToolRun,
): ToolSet | undefined {
  if (tools === undefined) return undefined;
  return Object.fromEntries(
    Object.entries(tools).map(([name, tool]) => [name, recordedTool(name, tool, rights(name), run)]),
  );
}

type Instructions = LoopSettings['instructions'];

function withParagraphs(instructions: Instructions, paragraphs: readonly string[]): Instructions {
  if (paragraphs.length === 0) return instructions;
  const more = paragraphs.join('\n\n');
  if (instructions === undefined) return more;
  if (typeof instructions === 'string') return `${instructions}\n\n${more}`;
  return [instructions, { role: 'system' as const, content: more }].flat();
}

/**
 * Returns the same output without its parser. The answer is parsed later, where it can be sent back to the
 * model.
 */
function withoutParsing(output: Output): Output {
  return { ...output, parseCompleteOutput: ({ text }) => Promise.resolve(text) };
}
