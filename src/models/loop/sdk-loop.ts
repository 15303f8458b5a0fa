/**
 * Runs the tool loop of the agent's AI SDK, 6 or 7, from the end of the transcript until the model answers.
 *
 * 1. Each finished step goes into the transcript. So the loop can stop after any step, and start again.
 * 2. The agent's hooks see one conversation: `prepareCall` gets its first messages, and the others get all its steps.
 * 3. All calls of models and tools are recorded, even if a hook replaces the model or a tool.
 * 4. The AI SDK does not retry. A failed call ends the attempt.
 */
import type { ModelMessage, OutputInterface as Output, StepResult, StopCondition, ToolSet } from 'ai';
import { omitUndefined } from '../../core/omit-undefined';
import type { ModelCalls } from '../call/call-model';
import { isOverflow } from '../context-overflow';
import { toMessages } from '../prompt';
import { mergeProviderOptions } from '../providers/provider-options';
import type { Steering } from '../steering';
import { isPaused, providerToolNames, readUnfinished } from '../tools/provider-tools';
import { recordedTool } from '../tools/recorded-tool';
import { SdkApprovals } from '../tools/sdk-approvals';
import { describeTool } from '../tools/tool-traits';
import type { Compaction } from './compaction';
import { readEarlierSteps } from './earlier-steps';
import { type Instructions, completeInstructions, withLastCallRule } from './instructions';
import { countSame, lastCallReason } from './last-call';
import type { OpenStep } from './open-step';
import { type ResumedTools, resumeTools } from './resumed-tools';
import type { Conversing, StepTranscript } from './transcript';
import { type Answer, type LoopSettings, readsSteps } from './conversation-options';
import { isRecord } from '../../core/json';
import { checkToolSteps } from '../tools/tool-step';
import type { RefusedContent } from '../thread/refused-content';

type Step = StepResult<ToolSet>;
type PrepareCall = NonNullable<LoopSettings['prepareCall']>;
type PrepareStep = NonNullable<LoopSettings['prepareStep']>;
/** The result of `prepareStep` in both versions. */
type Prepared = Awaited<ReturnType<PrepareStep>> & { readonly instructions?: Instructions };

/** AI SDK 6 copies all messages of a run after each step. So Cadre's own loop starts again after this many. */
const STEPS_PER_RUN = 25;

/** The part of the argument of `onFinish` that both versions have. */
interface EndEvent {
  readonly steps: readonly Step[];
  readonly response: object;
}

/** One call of the AI SDK's `generate`. */
interface Run {
  /** The first step, if an earlier attempt has recorded its answer. */
  readonly recorded: OpenStep | undefined;
  resumed?: ResumedTools | undefined;
  offered?: ToolSet | undefined;
  activeTools?: readonly string[] | undefined;
  instructions?: Instructions;
  /** True in AI SDK 7. Its steps have only their own messages, and results of `prepareStep` last. */
  isVersion7: boolean;
  /** Number of messages that the first call gets, if they are those of the transcript. */
  viewLength?: number | undefined;
  /** Numbers of steps and messages that the transcript has taken. */
  steps: number;
  messages: number;
  /** True if Cadre has stopped the run, and the next one continues. */
  continues: boolean;
}

export class SdkLoop {
  /** All steps of the conversation. Undefined if no hook reads them. */
  private steps: Step[] | undefined;
  private readonly transcript: StepTranscript;

  constructor(
    private readonly conversation: Conversing<unknown>,
    private readonly models: ModelCalls,
    private readonly steering: Steering,
    private readonly compaction: Compaction,
    private readonly refused: RefusedContent,
  ) {
    this.transcript = conversation.transcript;
  }

  /** Returns the last answer, when the model has no more calls or the loop must stop. */
  async ask(): Promise<Answer> {
    const { conversation, transcript, compaction } = this;
    if (readsSteps(conversation.settings)) this.steps ??= await readEarlierSteps(transcript);
    for (;;) {
      if (await compaction.runIfDue()) this.models.forgetShortening();
      const recorded = await transcript.readRecordedStep();
      const run: Run = { recorded, isVersion7: false, steps: 0, messages: 0, continues: false };
      try {
        const answer = await this.generate(run);
        if (!run.continues && !(isPaused(answer) && transcript.state.left > 0)) return answer;
      } catch (error) {
        conversation.context.signal.throwIfAborted();
        await this.recover(error);
      }
    }
  }

  /** Changes the prompt after the provider has refused it. Throws if no change is left to try. */
  private async recover(error: unknown): Promise<void> {
    if (isOverflow(error)) {
      if (await this.compaction.makeRoom(error)) this.models.forgetShortening();
    } else if (!(await this.refused.hideNext(error))) throw error;
  }

  private async generate(run: Run): Promise<Answer> {
    const { loop, prompt, context, tools } = this.conversation;
    const head = await this.transcript.readHead();
    const [only] = head;
    const isText = typeof prompt === 'string' && head.length === 1 && typeof only?.content === 'string';
    const request = isText ? { prompt: only.content as string } : { messages: head };
    const answer = await loop(this.makeSettings(run)).generate({ ...request, abortSignal: context.signal });
    tools.throwIfEnded();
    this.takeSteps(run, answer.steps);
    // In AI SDK 7, the result itself has the tool calls of all steps.
    return answer.steps.at(-1) as Step;
  }

  private makeSettings(run: Run): LoopSettings {
    const { settings } = this.conversation;
    const first = this.transcript.steps.length;
    const hooks = Object.entries(settings).flatMap(([name, hook]: [string, unknown]): [string, unknown][] => {
      if (typeof hook !== 'function') return [];
      if (name === 'onStepFinish' || name === 'onStepEnd')
        return [[name, (step: Step): unknown => hook(renumbered(step, first + run.steps))]];
      const isEnd = name === 'onFinish' || name === 'onEnd';
      return isEnd
        ? [
            [
              name,
              (event: EndEvent): unknown => (run.continues ? undefined : hook(this.completeEnd(run, event))),
            ],
          ]
        : [];
    });
    return {
      ...settings,
      ...Object.fromEntries(hooks),
      stopWhen: settings.stopWhen ?? [],
      ...(settings.output === undefined ? {} : { output: withoutParsing(settings.output) }),
      prepareCall: (options) => this.prepareCall(run, options),
    };
  }

  /** Returns the argument of `onFinish` with the steps of earlier runs that led to the same answer. */
  private completeEnd(run: Run, event: EndEvent): object {
    this.takeSteps(run, event.steps);
    const { state, messages: all } = this.transcript;
    const steps = this.steps?.slice(-state.answers) ?? event.steps;
    if (steps.length === event.steps.length) return event;
    const totalUsage = steps.map(({ usage }) => usage).reduce(addCounts);
    const messages = all.slice(state.askedAt);
    const ofVersion = run.isVersion7
      ? {
          usage: totalUsage,
          responseMessages: messages,
          toolCalls: steps.flatMap((step) => step.toolCalls),
          toolResults: steps.flatMap((step) => step.toolResults),
        }
      : { response: { ...event.response, messages } };
    return { ...event, ...ofVersion, steps, totalUsage, stepNumber: steps.at(-1)?.stepNumber };
  }

  private async prepareCall(
    run: Run,
    options: Parameters<PrepareCall>[0],
  ): Promise<Awaited<ReturnType<PrepareCall>>> {
    const { settings, rights, tools, delegation, toolSteps } = this.conversation;
    const given = options.messages === undefined ? undefined : [...options.messages];
    const prepared = (await settings.prepareCall?.(options)) ?? options;
    const head = prepared.messages ?? toMessages(prepared.prompt ?? []);
    const before = given ?? toMessages(options.prompt ?? []);
    const isSame =
      typeof prepared.prompt === 'string' ? prepared.prompt === options.prompt : isSameList(head, before);
    const messages = await this.transcript.readView(isSame ? undefined : head);
    run.viewLength = isSame ? messages.length : undefined;

    this.compaction.route = prepared;
    checkToolSteps(toolSteps?.keys() ?? [], settings, prepared);
    const approvals = SdkApprovals.of(prepared);
    this.models.describeTool = (name) =>
      describeTool(this.conversation, prepared.tools ?? {}, approvals, name);
    const record = ([name, tool]: [string, ToolSet[string]]): [string, ToolSet[string]] => [
      name,
      recordedTool(name, tool, rights(name), tools, { approvals, step: toolSteps?.get(name) }),
    ];
    const own = Object.fromEntries(Object.entries(prepared.tools ?? {}).map(record));
    const hasTools = prepared.tools !== undefined || Object.keys(delegation?.tools ?? {}).length > 0;
    run.offered = hasTools ? { ...own, ...delegation?.tools } : undefined;
    run.resumed =
      run.recorded && resumeTools(run.recorded, { own, run: tools, delegation }, () => run.steps === 0);
    run.activeTools = prepared.activeTools;
    run.instructions = completeInstructions(prepared.instructions, this.conversation, hasTools, messages);
    const { prepareStep } = prepared as LoopSettings;
    const stops = [prepared.stopWhen ?? []].flat();
    const call = {
      ...prepared,
      ...approvals?.settings,
      prompt: undefined,
      messages,
      maxRetries: 0,
      model: await this.models.wrap(prepared.model),
      tools: hasTools || run.resumed?.hasRemoved ? { ...run.offered, ...run.resumed?.tools } : undefined,
      instructions: run.instructions,
      stopWhen: ({ steps }: { steps: Step[] }) => this.mustStop(run, steps, stops),
      prepareStep: (step: Parameters<PrepareStep>[0]) => this.prepareStep(run, step, prepareStep),
    };
    return call as unknown as Awaited<ReturnType<PrepareCall>>;
  }

  private async prepareStep(
    run: Run,
    step: Parameters<PrepareStep>[0],
    hook: PrepareStep | undefined,
  ): Promise<Prepared> {
    const { transcript, models } = this;
    run.isVersion7 = 'responseMessages' in step;
    const steps = this.steps ?? step.steps;
    const said: Prepared = (await hook?.({ ...step, steps, stepNumber: steps.length })) ?? {};
    checkToolSteps(this.conversation.toolSteps?.keys() ?? [], this.conversation.settings, said);
    const isChanged = said.messages !== undefined && !isSameList(said.messages, step.messages);
    if (isChanged && run.isVersion7) run.viewLength = undefined;
    models.viewLength = isChanged || run.viewLength === undefined ? undefined : run.viewLength + run.messages;
    const prepared =
      said.model === undefined ? { ...said } : { ...said, model: await models.wrap(said.model) };
    const { container } = transcript.state.unfinished ?? {};
    if (container !== undefined)
      prepared.providerOptions =
        mergeProviderOptions({ anthropic: { container: { id: container } } }, said.providerOptions) ?? {};
    const limited = { ...prepared, ...this.endTools(run, said, step) };
    const begun = run.steps === 0 ? Object.keys(run.resumed?.tools ?? {}) : [];
    if (begun.length === 0) return limited;
    const active = limited.activeTools ?? run.activeTools;
    return {
      ...limited,
      toolChoice: 'auto',
      ...omitUndefined({ activeTools: active && [...active, ...begun] }),
    };
  }

  /** Returns the changes for a call in which the model must answer. */
  private endTools(run: Run, said: Prepared, step: object): Prepared {
    const { transcript } = this;
    const { state, context } = transcript;
    const reason = lastCallReason(state, run.offered !== undefined);
    // The provider refuses an open call of a tool that the request does not have.
    const activeTools = state.unfinished === undefined ? [] : providerToolNames(run.offered);
    if (run.recorded !== undefined && run.steps === 0 && !run.recorded.isImported)
      return state.toolsEnded ? { activeTools } : {};
    if ((reason !== undefined) !== (state.toolsEnded === true)) {
      state.toolsEnded = reason === undefined ? undefined : true;
      if (run.recorded === undefined || run.steps > 0) transcript.moveOn();
      if (reason !== undefined)
        context.decide({ type: 'toolsEnded', rationale: `The model had to answer without tools: ${reason}` });
    }
    if (reason === undefined) return {};
    const current = said.instructions ?? said.system ?? (step as Prepared).instructions ?? run.instructions;
    return { activeTools, [run.isVersion7 ? 'instructions' : 'system']: withLastCallRule(current, reason) };
  }

  private async mustStop(
    run: Run,
    steps: Step[],
    stops: readonly StopCondition<ToolSet>[],
  ): Promise<boolean> {
    const { transcript, conversation } = this;
    const { state } = transcript;
    conversation.tools.throwIfEnded();
    this.takeSteps(run, steps);
    if (conversation.delegation?.handsOver) return true;
    const isStopped = await Promise.all(stops.map(async (stop) => stop({ steps: this.steps ?? steps })));
    const isSteered = state.unfinished === undefined && (await this.steering.check());
    if (isSteered || state.left <= 0 || isStopped.includes(true)) return true;
    const isLong =
      conversation.hasOwnLoop === true && run.steps >= STEPS_PER_RUN && state.unfinished === undefined;
    const isResumed = run.resumed?.hasRemoved === true || run.recorded?.isImported === true;
    return (run.continues = this.compaction.isDue || isResumed || isLong);
  }

  /** Adds the new steps of a run to the transcript. */
  private takeSteps(run: Run, steps: readonly Step[]): void {
    const { transcript } = this;
    for (const step of steps.slice(run.steps)) {
      const messages: ModelMessage[] = step.response.messages.slice(run.isVersion7 ? 0 : run.messages);
      const { state } = transcript;
      run.steps += 1;
      run.messages += messages.length;
      this.steps?.push(renumbered(step, this.steps.length));
      state.left -= 1;
      state.answers += 1;
      state.same = countSame(state.same, step);
      state.unfinished = readUnfinished(step);
      state.toolsEnded = undefined;
      if (this.conversation.tools.isTaskFull) state.isTaskFull = true;
      transcript.finishStep(messages);
      const { inputTokens = 0, outputTokens = 0 } = step.usage;
      this.compaction.noteStep(this.models.latest, inputTokens + outputTokens, messages.slice(1));
    }
  }
}

/** Returns the step with its number in the whole conversation. Most of its fields are getters. */
function renumbered(step: Step, stepNumber: number): Step {
  if (step.stepNumber === stepNumber) return step;
  return Object.assign(Object.create(Reflect.getPrototypeOf(step)) as Step, step, { stepNumber });
}

/** Adds the numbers in two objects of the same form. */
function addCounts<Counts>(some: Counts, others: Counts): Counts {
  if (typeof some === 'number' && typeof others === 'number') return (some + others) as Counts;
  if (!isRecord(some) || !isRecord(others)) return some ?? others;
  const keys = Object.keys({ ...some, ...others }).filter((key) => key !== 'raw');
  return Object.fromEntries(keys.map((key) => [key, addCounts(some[key], others[key])])) as Counts;
}

function isSameList(some: readonly ModelMessage[], others: readonly ModelMessage[]): boolean {
  return some.length === others.length && some.every((message, index) => message === others[index]);
}

/**
 * Returns the same output without its parser. The answer is parsed later, so that it can be sent back to the
 * model.
 */
function withoutParsing(output: Output): Output {
  return { ...output, parseCompleteOutput: ({ text }) => Promise.resolve(text) };
}
