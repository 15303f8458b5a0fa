/**
 * One call of the AI SDK's `generate`, from the end of the transcript. The SDK calls the methods of this file in their order.
 *
 * 1. All calls of models and tools are recorded, even if a hook replaces the model or a tool.
 * 2. The agent's hooks see one conversation. `step-history.ts` restores their state, and `run-listeners.ts` their events.
 */
import type { LanguageModel, OutputInterface as Output, StopCondition, ToolSet } from 'ai';
import { isRefusal } from '../../core/breaker/refusal';
import { isCadreError, isHandedBack } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { isQuestionFailure } from '../../core/task/questions';
import type { ModelCalls } from '../call/call-model';
import { moreOutputTokens } from '../cost/output-tokens';
import { withFileChecks } from '../file-names/check-files';
import { withOrder } from '../gate/answer-order';
import { mergeProviderOptions } from '../providers/provider-options';
import { ImportedCalls } from '../thread/imported-calls';
import {
  isPaused,
  listApprovals,
  ownCalls,
  providerToolNames,
  readUnfinished,
} from '../tools/provider-tools';
import { recordedTool } from '../tools/recorded-tool';
import { SdkApprovals } from '../tools/sdk-approvals';
import { checkToolSteps } from '../tools/tool-step';
import { describeTool } from '../tools/tool-traits';
import type { AiTool } from '../tools/tool-types';
import { isSameList } from './changed-messages';
import { type Compaction, TURNS_TOO_LONG } from './compaction';
import type { Answer, Loop, LoopSettings } from './conversation-options';
import { hideLatestNotes } from './hide-latest-notes';
import type { HookEvents } from './hook-events';
import { HookModels } from './hook-models';
import {
  type Instructions,
  listParagraphs,
  withLastCallRule,
  withMissingParagraphs,
  withParagraphs,
} from './instructions';
import { Interruption } from './interruption';
import { countSame, lastCallReason, trackCutOff } from './last-call';
import type { OpenStep } from './open-step';
import { type CallOptions, type PreparedCall, prepareCall } from './prepare-call';
import { type PreparedQuote, QUOTE_CHANGED } from './prepared-quote';
import { answerApprovals } from './provider-approvals';
import { recordRepairs } from './repair-calls';
import { type ResumedTools, resumeTools } from './resumed-tools';
import { RunListeners, sumUsage } from './run-listeners';
import { SdkTelemetry } from './sdk-telemetry';
import { limitByStepCount, readStepCount } from './step-count';
import { type Prepared, StepHistory, type StepOptions } from './step-history';
import { ToolSearch } from './tool-search';
import type { WithParts } from './part-list';
import type { StepTranscript } from './transcript';
import { countCalls } from './count-calls';

/** AI SDK 6 copies all messages of a run after each step. So Cadre's own loop starts again after this many. */
const STEPS_PER_RUN = 25;

interface RunSetup {
  readonly conversation: WithParts<unknown>;
  readonly models: ModelCalls;
  readonly compaction: Compaction;
  readonly events: HookEvents;
  readonly quote: PreparedQuote;
  /** The first step, if an earlier attempt has recorded its answer. */
  readonly recorded: OpenStep | undefined;
}

/** The facts that `prepareCall` fixes for the run. */
interface Call extends PreparedCall {
  readonly offered: ToolSet | undefined;
  readonly resumed: ResumedTools | undefined;
  readonly search: ToolSearch | undefined;
  /** Cadre's additions to the instructions. */
  readonly paragraphs: readonly string[];
  readonly stepCount: number | undefined;
  /** The other conditions of `stopWhen`. */
  readonly stops: readonly StopCondition<ToolSet>[];
  /** Number of messages that the first step gets from the transcript. */
  readonly viewLength: number;
}

export class LoopRun {
  /** True if the run has ended before the answer, and the next one continues. */
  continues = false;
  /** True if the agent's `stopWhen` has ended the run. */
  isStopped = false;
  /** True if the run has ended because a part added messages for the next call. */
  hasAddedMessages = false;
  readonly agent: Loop;
  /** These two are set at the first step. */
  isVersion7 = false;
  history!: StepHistory;
  private call!: Call;
  /** Numbers of steps and messages that the transcript has taken. */
  private readonly taken = { steps: 0, messages: 0 };
  private latest: Answer | undefined;
  private lastTaken: Answer | undefined;
  private hasChangedMessages = false;
  private hasChangedQuote = false;
  private importedCalls: ImportedCalls | undefined;
  private readonly conversation: WithParts<unknown>;
  private readonly transcript: StepTranscript;
  private readonly listeners: RunListeners;
  private readonly hookModels: HookModels;
  private readonly interruption: Interruption;
  private readonly telemetry: SdkTelemetry;

  constructor(private readonly setup: RunSetup) {
    const { conversation, events, models } = setup;
    this.conversation = conversation;
    this.transcript = conversation.transcript;
    this.listeners = new RunListeners(conversation, events, this);
    this.hookModels = new HookModels(conversation, models);
    this.interruption = new Interruption(conversation.tools);
    this.telemetry = new SdkTelemetry({
      readTotal: () => this.readAnswerSteps().then((steps) => steps && sumUsage(steps)),
      reportOnce: (event, listen) => this.listeners.reportInAnswer(event, listen),
      isFailure: (error) => this.isFailure(error),
    });
    this.agent = conversation.loop(this.makeSettings());
  }

  get output(): Output | undefined {
    return this.call.settings.output ?? this.conversation.settings.output;
  }

  /** Number of steps that a step count in `stopWhen` still allows. */
  get stepsBeforeStop(): number {
    return (this.call.stepCount ?? Infinity) - this.history.length;
  }

  /** Returns the last step. */
  async generate(): Promise<Answer> {
    const { prompt, context, callOptions } = this.conversation;
    const stored = await this.transcript.readHead();
    const head = this.setup.quote.apply(stored) ?? stored;
    this.hasChangedQuote = head !== stored;
    const [only] = head;
    const isText = typeof prompt === 'string' && head.length === 1 && typeof only?.content === 'string';
    const request = isText ? { prompt: only.content as string } : { messages: head };
    const options = callOptions === undefined ? {} : { options: callOptions as never };
    const generating = this.agent.generate({ ...request, ...options, abortSignal: context.signal });
    // The loop of an attempt that waits for a delegate never ends.
    const close = (): void => void this.telemetry.close();
    context.signal.addEventListener('abort', close);
    try {
      await this.interruption.watch(generating);
    } finally {
      context.signal.removeEventListener('abort', close);
      await Promise.all([this.setup.events.settle(), this.telemetry.close()]);
    }
    this.latest = (await generating).steps.at(-1) as Answer;
    this.takeLatest();
    await answerApprovals(this.conversation, this.latest, this.call.settings);
    return this.latest;
  }

  private makeSettings(): LoopSettings {
    const { settings, delegation, hasOwnLoop, tools } = this.conversation;
    const delegates = Object.keys(delegation?.tools ?? {});
    const { activeTools: active } = settings;
    // A list that names a delegate has chosen among them.
    const activeTools = active?.some((name) => delegates.includes(name)) ? active : active?.concat(delegates);
    const onStepEnd = async (step: Answer): Promise<void> => {
      this.latest = step;
      if (!tools.hasEnded) await this.listeners.reportStep(step);
    };
    return {
      ...settings,
      ...(!hasOwnLoop && {
        ...this.listeners.wrapAll(settings),
        onStepEnd,
        onStepFinish: onStepEnd,
        onError: undefined,
      }),
      ...omitUndefined({ activeTools }),
      stopWhen: settings.stopWhen ?? [],
      prepareCall: (options) => this.prepareCall(options),
    };
  }

  private async prepareCall(options: CallOptions): Promise<CallOptions> {
    const { conversation, transcript } = this;
    const { models, compaction, recorded } = this.setup;
    const isAnswered = recorded !== undefined || transcript.steps.length > 0;
    const prepared = await prepareCall(conversation, options, this.hookModels, isAnswered);
    const { settings, head } = prepared;
    const isChanged = prepared.isChanged || this.hasChangedQuote;
    const messages = await transcript.readView(isChanged ? head : undefined);
    compaction.route = settings;
    const approvals = SdkApprovals.of(settings);
    await recorded?.readRepairs();
    const { offered, resumed, search } = this.openTools(settings, approvals);
    conversation.parts.checkTools({
      names: Object.keys({ ...offered, ...resumed?.tools }),
      declared: settings.tools,
    });
    const paragraphs = listParagraphs(conversation, offered !== undefined, messages);
    const conditions = [settings.stopWhen ?? []].flat();
    const counts = conditions.map(readStepCount);
    const [stepCount] = counts.filter((count) => count !== undefined).toSorted((a, b) => a - b);
    const stops = conditions.filter((_, index) => counts[index] === undefined);
    if (conversation.followsStepCount)
      transcript.setMaxSteps(
        limitByStepCount(stepCount, conversation.turn !== undefined),
        recorded !== undefined,
      );
    this.call = {
      ...prepared,
      isChanged,
      offered,
      resumed,
      search,
      paragraphs,
      stepCount,
      stops,
      viewLength: messages.length,
    };
    const all = offered || resumed?.hasRemoved ? { ...offered, ...resumed?.tools } : undefined;
    const tools = all && (await withFileChecks(all, conversation, () => models.shownFiles));
    const call = {
      ...settings,
      ...approvals?.settings,
      ...this.listeners.wrapAll(settings),
      ...(!conversation.hasOwnLoop && this.telemetry.wrap(settings)),
      ...recordRepairs(conversation, settings),
      prompt: undefined,
      messages,
      maxRetries: 0,
      model: await models.wrap(settings.model),
      tools:
        tools &&
        mapTools(tools, (tool, name) =>
          this.interruption.wrap(withOrder(name, tool, () => conversation.tools.order)),
        ),
      instructions: withParagraphs(settings.instructions, paragraphs),
      output: settings.output && withoutParsing(settings.output),
      stopWhen: ({ steps }: { steps: Answer[] }) => this.mustStop(steps.at(-1) as Answer),
      prepareStep: (step: StepOptions) => this.prepareStep(step),
    };
    return call as unknown as CallOptions;
  }

  private openTools(
    settings: LoopSettings,
    approvals: SdkApprovals | undefined,
  ): Pick<Call, 'offered' | 'resumed' | 'search'> {
    const { conversation } = this;
    const { models, recorded } = this.setup;
    const { rights, tools: run, delegation, toolSteps } = conversation;
    const { tools = {} } = settings;
    checkToolSteps(toolSteps?.keys() ?? [], conversation.settings, settings);
    models.describeTool = (name) => describeTool(conversation, tools, approvals, name);
    const search = ToolSearch.of(tools, this);
    const own = mapTools(tools, (tool, name) => ({
      ...recordedTool(name, search?.takeOver(name, tool) ?? tool, rights(name), run, {
        approvals,
        step: toolSteps?.get(name),
      }),
      ...this.listeners.wrapTool(tool),
      ...(search && { deferLoading: false }),
    }));
    const hasTools = settings.tools !== undefined || Object.keys(delegation?.tools ?? {}).length > 0;
    return {
      offered: hasTools ? { ...own, ...delegation?.tools } : undefined,
      resumed: recorded && resumeTools(recorded, { own, run, delegation }, () => this.taken.steps === 0),
      search,
    };
  }

  private async prepareStep(step: StepOptions): Promise<Prepared> {
    const { transcript, call, taken } = this;
    const { models, compaction } = this.setup;
    if (taken.steps === 0) {
      this.isVersion7 = 'responseMessages' in step;
      const hasPrepareCall = this.conversation.settings.prepareCall !== undefined;
      this.history = new StepHistory({
        sdk: this,
        transcript,
        head: call.head,
        tools: call.offered ?? {},
        initial: step,
        hasPrepareCall,
      });
    }
    const prepared = await this.runPrepareStep(step);
    const { messages = step.messages } = prepared;
    const staysChanged = call.isChanged || (this.isVersion7 && this.hasChangedMessages);
    this.hasChangedMessages = staysChanged || !isSameList(messages, step.messages);
    models.viewLength = this.hasChangedMessages ? undefined : call.viewLength + taken.messages;
    compaction.prepared = this.conversation.hasOwnLoop
      ? undefined
      : { messages, length: transcript.messages.length, isChanged: this.hasChangedMessages };
    // A recorded answer was made with the turns as they are.
    if (compaction.checkPreparedTurns() && this.setup.recorded === undefined) throw TURNS_TOO_LONG;
    if (call.search !== undefined) {
      const active = prepared.activeTools ?? call.settings.activeTools ?? Object.keys(call.offered ?? {});
      const toolsContext: unknown = Reflect.get({ ...step, ...prepared }, 'toolsContext');
      prepared.activeTools = call.search.listLoaded(active, toolsContext, await this.history.readSteps());
    }
    const { container } = transcript.state.unfinished ?? {};
    if (container !== undefined)
      prepared.providerOptions =
        mergeProviderOptions({ anthropic: { container: { id: container } } }, prepared.providerOptions) ?? {};
    return this.allowBegunTools({ ...prepared, ...this.endTools(prepared) });
  }

  /** Returns the result of the agent's hook, with a recorded model and with Cadre's paragraphs. */
  private async runPrepareStep(step: StepOptions): Promise<Prepared> {
    const { conversation, hookModels, history } = this;
    const { settings, paragraphs } = this.call;
    if (settings.prepareStep === undefined) return {};
    const answered = history.first + (this.setup.recorded === undefined ? 0 : 1);
    const hook = async (options: StepOptions, name = String(options.stepNumber)): Promise<Prepared> => {
      const caller = { name, isAnswered: options.stepNumber < answered };
      const said = await hookModels.runHook(caller, () => settings.prepareStep?.(options));
      conversation.tools.throwIfEnded();
      return said ?? {};
    };
    const importedCalls = (this.importedCalls ??= new ImportedCalls(this.transcript.exchanges));
    const given: LanguageModel = await hookModels.open(settings.model);
    await this.setup.quote.check(async (messages, exchanges) => {
      const options = {
        ...step,
        model: given,
        messages,
        ...(this.isVersion7 && { initialMessages: messages }),
      };
      const result = await new ImportedCalls(exchanges).runHook((one) => hook(one, 'quote'), options);
      return result.messages ?? messages;
    });
    const { model, system, instructions, ...said } = await history.prepare(
      (options) => importedCalls.runHook((one) => hideLatestNotes(one, hook), options),
      { ...step, model: given },
    );
    checkToolSteps(conversation.toolSteps?.keys() ?? [], conversation.settings, said);
    const own = this.isVersion7 ? instructions : system;
    return {
      ...said,
      ...(model !== undefined && { model: await this.setup.models.wrap(hookModels.unwrap(model)) }),
      ...(own !== undefined && this.setInstructions(withMissingParagraphs(own, paragraphs))),
    };
  }

  /** Returns the changes for a call in which the model must answer. */
  private endTools(said: Prepared): Prepared {
    const { transcript, taken } = this;
    const { recorded } = this.setup;
    const { offered, settings, paragraphs } = this.call;
    const { state, context } = transcript;
    const reason = lastCallReason(state, offered !== undefined);
    const choice = said.toolChoice ?? settings.toolChoice;
    const withoutTools: Prepared = {
      // The provider refuses an open call of a tool that the request does not have.
      activeTools: state.unfinished === undefined ? [] : providerToolNames(offered),
      ...(choice !== undefined && choice !== 'none' && { toolChoice: 'auto' }),
    };
    if (recorded !== undefined && taken.steps === 0 && !recorded.isImported)
      return state.toolsEnded ? withoutTools : {};
    if ((reason !== undefined) !== (state.toolsEnded === true)) {
      state.toolsEnded = reason === undefined ? undefined : true;
      if (recorded === undefined || taken.steps > 0) transcript.moveOn();
      if (reason !== undefined)
        context.decide({ type: 'toolsEnded', rationale: `The model had to answer without tools: ${reason}` });
    }
    if (reason === undefined) return {};
    const current = said.instructions ?? said.system ?? withParagraphs(settings.instructions, paragraphs);
    return { ...withoutTools, ...this.setInstructions(withLastCallRule(current, reason)) };
  }

  private setInstructions(instructions: Instructions): Prepared {
    return { [this.isVersion7 ? 'instructions' : 'system']: instructions };
  }

  /** Lets the calls that an earlier attempt has begun end, whatever today's settings allow. */
  private allowBegunTools(prepared: Prepared): Prepared {
    const begun = this.taken.steps === 0 ? Object.keys(this.call.resumed?.tools ?? {}) : [];
    if (begun.length === 0) return prepared;
    const active = prepared.activeTools ?? this.call.settings.activeTools;
    return {
      ...prepared,
      toolChoice: 'auto',
      ...omitUndefined({ activeTools: active && [...active, ...begun] }),
    };
  }

  private async mustStop(step: Answer): Promise<boolean> {
    const { transcript, conversation, history } = this;
    const { compaction, recorded } = this.setup;
    const { parts } = conversation;
    const { stepCount = Infinity, stops, resumed } = this.call;
    const { state } = transcript;
    conversation.tools.throwIfEnded();
    this.latest = step;
    this.takeLatest();
    parts.checkTools({ names: Object.keys(this.call.offered ?? {}) });
    if (conversation.delegation?.handsOver || listApprovals(step).length > 0) return true;
    // The SDK would ask the provider to run a call that was cut off.
    if (step.finishReason === 'length' && state.unfinished && ownCalls(step).length === 0) return true;
    const steps = stops.length === 0 ? [] : await history.readSteps();
    const results = await Promise.all(stops.map(async (stop) => stop({ steps })));
    this.isStopped = history.length >= stepCount || results.some(Boolean);
    const isInterrupted = await parts.interrupts(conversation, { kind: 'step', step });
    if (isInterrupted || state.left <= 0 || this.isStopped) return true;
    // An answer without tools could not make the missing calls.
    if (this.missingCalls > 0 && lastCallReason(state, true) !== undefined) return true;
    const isLong =
      conversation.hasOwnLoop === true && this.taken.steps >= STEPS_PER_RUN && state.unfinished === undefined;
    const isResumed = resumed?.hasRemoved === true || recorded?.isImported === true;
    const startsAgain = compaction.isDue || isResumed || isLong;
    if (!startsAgain) this.hasAddedMessages = await parts.beforeCall(conversation);
    return (this.continues = startsAgain || this.hasAddedMessages);
  }

  private get missingCalls(): number {
    return this.conversation.requiredCalls?.missing ?? 0;
  }

  /** Adds the step that has ended last to the transcript, unless it is there. */
  private takeLatest(): void {
    const { transcript, taken, latest: step } = this;
    const { state } = transcript;
    if (step === undefined || step === this.lastTaken) return;
    this.lastTaken = step;
    const messages = step.response.messages.slice(this.isVersion7 ? 0 : taken.messages);
    taken.steps += 1;
    taken.messages += messages.length;
    const declared = Object.keys({ ...this.call.offered, ...this.call.resumed?.tools });
    const missingBefore = this.missingCalls;
    countCalls(this.conversation, messages, declared);
    state.cutOff = trackCutOff(state, step);
    state.left -= 1;
    state.answers += 1;
    // Equal calls are no loop while they are required.
    state.same = countSame(this.missingCalls < missingBefore ? undefined : state.same, step);
    state.unfinished = readUnfinished(step);
    state.toolsEnded = undefined;
    this.noteCutCalls(step);
    if (this.conversation.tools.isTaskFull) state.isTaskFull = true;
    const asks = listApprovals(step).length > 0 && !this.conversation.delegation?.handsOver;
    this.continues = (asks || isPaused(step)) && state.left > 0;
    // Cadre's own loop has no hooks that could read its steps.
    const forHooks = this.conversation.hasOwnLoop ? undefined : step;
    transcript.finishStep(messages, forHooks);
    if (forHooks) this.history.add(step);
    const { inputTokens = 0, outputTokens = 0 } = step.usage;
    const { compaction, models } = this.setup;
    compaction.noteStep(models.latest, inputTokens + outputTokens, messages.slice(1), step.providerMetadata);
  }

  /** The AI SDK answers cut-off tool calls with errors, and continues. The same limit would cut them off again. */
  private noteCutCalls(step: Answer): void {
    const { state } = this.transcript;
    const { isLimitFixed, outputTokens } = this.setup.models;
    const calls = ownCalls(step);
    const isCut = step.finishReason === 'length' && calls.length > 0 && calls.every(({ invalid }) => invalid);
    if (!isCut) state.brokenAnswers = undefined;
    else if (!isLimitFixed && moreOutputTokens(outputTokens) > outputTokens) state.doublings += 1;
    else state.brokenAnswers = (state.brokenAnswers ?? 0) + 1;
  }

  /** Returns the steps that have led to the answer, or undefined if another run continues it. */
  async readAnswerSteps(): Promise<Answer[] | undefined> {
    if (this.conversation.tools.hasEnded) return undefined;
    this.takeLatest();
    if (this.continues) return undefined;
    // The SDK ignores the errors of listeners, so the event would be lost.
    const steps = await this.history.readSteps().catch((error: unknown) => {
      this.conversation.tools.end(error);
      return undefined;
    });
    return steps?.slice(-this.transcript.state.answers);
  }

  /** Returns false for an error with which the step only waits, starts again, or moves to another worker. */
  isFailure(error: unknown): boolean {
    if (error === TURNS_TOO_LONG || error === QUOTE_CHANGED) return false;
    const waits =
      isCadreError(error) && (isQuestionFailure(error) || isRefusal(error) || isHandedBack(error));
    return !waits && !this.conversation.context.signal.aborted;
  }

  /** Calls the agent's `onError`. Like the SDK, it ignores the errors of that listener. */
  async reportError(failure: unknown): Promise<void> {
    const listen: unknown = Reflect.get(this.conversation.settings, 'onError');
    if (typeof listen === 'function' && this.isFailure(failure))
      await Promise.allSettled([Promise.resolve().then((): unknown => listen({ error: failure }))]);
  }
}

function mapTools(tools: ToolSet, change: (tool: AiTool, name: string) => AiTool): ToolSet {
  return Object.fromEntries(Object.entries(tools).map(([name, tool]) => [name, change(tool, name)]));
}

/** Returns the same output without its parser. The answer is parsed later, so that it can be sent back to the model. */
function withoutParsing(output: Output): Output {
  return { ...output, parseCompleteOutput: ({ text }) => Promise.resolve(text) };
}
