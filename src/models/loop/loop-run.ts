/**
 * One *run*: a call of the AI SDK's `generate`, from the end of the transcript. The SDK calls the methods of this file in
 * their order. The run records all calls of models and tools, and adds each finished step to the transcript.
 */
import type { OutputInterface as Output, ToolSet } from 'ai';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ModelCalls } from '../call/call-model';
import { moreOutputTokens } from '../cost/output-tokens';
import { withFileChecks } from '../file-names/check-files';
import { withOrder } from '../gate/answer-order';
import { mergeProviderOptions } from '../providers/provider-options';
import {
  isPaused,
  listApprovals,
  ownCalls,
  providerToolNames,
  readUnfinished,
} from '../tools/provider-tools';
import { recordedTool } from '../tools/recorded-tool';
import { describeTool } from '../tools/tool-traits';
import type { AiTool } from '../tools/tool-types';
import type {
  AdaptedCall,
  AdaptedRun,
  AgentAdapter,
  CallOptions,
  Offer,
  Prepared,
  RunAdapter,
  StepOptions,
} from './agent-adapter';
import { AnswerEvents } from './answer-events';
import { type Compaction, TURNS_TOO_LONG } from './compaction';
import type { Answer, Loop, LoopSettings } from './conversation-options';
import type { HookEvents } from './hook-events';
import { listParagraphs, withLastCallRule, withParagraphs } from './instructions';
import { Interruption } from './interruption';
import { countSame, hasSingleWrite, isPolling, lastCallReason, trackCutOff } from './last-call';
import { isRefusedAnswer } from './refused-answer';
import type { OpenStep } from './open-step';
import { answerApprovals } from './provider-approvals';
import { recordRepairs } from './repair-calls';
import { type ResumedTools, resumeTools } from './resumed-tools';
import type { WithParts } from './part-list';
import type { StepTranscript } from './transcript';
import { countCalls } from './count-calls';

/** Number of released pictures after which the AI SDK's run starts again. Each start checks all messages. */
const OLD_PICTURES_PER_RUN = 5;

interface RunSetup {
  readonly conversation: WithParts<unknown>;
  readonly models: ModelCalls;
  readonly compaction: Compaction;
  readonly events: HookEvents;
  readonly adapter: AgentAdapter;
  /** The first step, if an earlier attempt has recorded its answer. */
  readonly recorded: OpenStep | undefined;
}

/** The facts that `prepareCall` fixes for the run. */
interface Call extends Offer {
  readonly settings: LoopSettings;
  readonly resumed: ResumedTools | undefined;
  /** Number of messages that the first step gets from the transcript. */
  readonly viewLength: number;
}

export class LoopRun implements AdaptedRun {
  continues = false;
  /** True if the agent's `stopWhen` has ended the run. */
  isStopped = false;
  /** True if the run has ended because a part added messages for the next call. */
  hasAddedMessages = false;
  latest: Answer | undefined;
  readonly agent: Loop;
  readonly adapter: RunAdapter;
  readonly events: AnswerEvents;
  readonly recorded: OpenStep | undefined;
  private call!: Call;
  /** Numbers of steps and messages that the transcript has taken. */
  private readonly taken = { steps: 0, messages: 0 };
  private lastTaken: Answer | undefined;
  private readonly conversation: WithParts<unknown>;
  private readonly transcript: StepTranscript;
  private readonly interruption: Interruption;
  /** Number of pictures that the transcript had released before this run. */
  private readonly releasedBefore: number;

  constructor(private readonly setup: RunSetup) {
    const { conversation } = setup;
    this.conversation = conversation;
    this.transcript = conversation.transcript;
    this.recorded = setup.recorded;
    this.releasedBefore = this.transcript.pictures?.released ?? 0;
    this.events = new AnswerEvents(conversation.transcript, setup.events);
    this.interruption = new Interruption(conversation.tools);
    this.adapter = setup.adapter.openRun(this);
    this.agent = conversation.loop(this.makeSettings());
  }

  get output(): Output | undefined {
    return this.call.settings.output ?? this.conversation.settings.output;
  }

  /** Returns the last step. */
  async generate(): Promise<Answer> {
    const { prompt, context, callOptions } = this.conversation;
    const head = this.adapter.adaptHead(await this.transcript.readHead());
    const [only] = head;
    const isText = typeof prompt === 'string' && head.length === 1 && typeof only?.content === 'string';
    const request = isText ? { prompt: only.content as string } : { messages: head };
    const options = callOptions === undefined ? {} : { options: callOptions as never };
    const generating = this.agent.generate({ ...request, ...options, abortSignal: context.signal });
    // The loop of an attempt that waits for a delegate never ends.
    const close = (): void => void this.adapter.close();
    context.signal.addEventListener('abort', close);
    try {
      await this.interruption.watch(generating);
    } finally {
      context.signal.removeEventListener('abort', close);
      await Promise.all([this.setup.events.settle(), this.adapter.close()]);
    }
    this.latest = (await generating).steps.at(-1) as Answer;
    this.takeLatest();
    await answerApprovals(this.conversation, this.latest, this.call.settings);
    return this.latest;
  }

  private makeSettings(): LoopSettings {
    const { settings, delegation } = this.conversation;
    const delegates = Object.keys(delegation?.tools ?? {});
    const { activeTools: active } = settings;
    // A list that names a delegate has chosen among them.
    const activeTools = active?.some((name) => delegates.includes(name)) ? active : active?.concat(delegates);
    return {
      ...settings,
      ...this.adapter.wrapListeners(settings),
      ...omitUndefined({ activeTools }),
      stopWhen: settings.stopWhen ?? [],
      prepareCall: (options) => this.prepareCall(options),
    };
  }

  private async prepareCall(options: CallOptions): Promise<CallOptions> {
    const { conversation, transcript, recorded } = this;
    const { models, compaction } = this.setup;
    const adapted = await this.adapter.prepareCall(options);
    const { settings } = adapted;
    const messages = await transcript.readView(adapted.changedHead);
    compaction.route = settings;
    await recorded?.readRepairs();
    const { offered, resumed } = this.openTools(adapted);
    conversation.parts.checkTools({
      names: Object.keys({ ...offered, ...resumed?.tools }),
      declared: settings.tools,
    });
    const paragraphs = listParagraphs(conversation, offered !== undefined, messages);
    this.call = { settings, offered, resumed, paragraphs, viewLength: messages.length };
    const all = offered || resumed?.hasRemoved ? { ...offered, ...resumed?.tools } : undefined;
    const tools = all && (await withFileChecks(all, conversation, () => models.shownFiles));
    const call = {
      ...settings,
      ...adapted.overrides,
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

  private openTools({ settings, approvals }: AdaptedCall): Pick<Call, 'offered' | 'resumed'> {
    const { conversation, recorded } = this;
    const { rights, tools: run, delegation, toolSteps } = conversation;
    const { tools = {} } = settings;
    this.setup.models.describeTool = (name) => describeTool(conversation, tools, approvals, name);
    const own = mapTools(tools, (tool, name) => {
      const record = (given: AiTool): AiTool =>
        recordedTool(name, given, rights(name), run, { approvals, step: toolSteps?.get(name) });
      return { ...this.adapter.wrapTool(name, tool, record), ...this.events.wrapListeners(tool) };
    });
    const hasTools = settings.tools !== undefined || Object.keys(delegation?.tools ?? {}).length > 0;
    return {
      offered: hasTools ? { ...own, ...delegation?.tools } : undefined,
      resumed: recorded && resumeTools(recorded, { own, run, delegation }, () => this.taken.steps === 0),
    };
  }

  private async prepareStep(step: StepOptions): Promise<Prepared> {
    const { transcript, adapter, call, taken } = this;
    const { models, compaction } = this.setup;
    const prepared = await adapter.prepareStep(step, call);
    models.viewLength = adapter.hasChangedMessages ? undefined : call.viewLength + taken.messages;
    // A recorded answer was made with the turns as they are.
    if (compaction.checkPreparedTurns() && this.recorded === undefined) throw TURNS_TOO_LONG;
    const { container } = transcript.state.unfinished ?? {};
    if (container !== undefined)
      prepared.providerOptions =
        mergeProviderOptions({ anthropic: { container: { id: container } } }, prepared.providerOptions) ?? {};
    return this.allowBegunTools({ ...prepared, ...this.endTools(prepared) });
  }

  /** Returns the changes for a call in which the model must answer. */
  private endTools(prepared: Prepared): Prepared {
    const { transcript, taken, recorded } = this;
    const { offered, settings, paragraphs } = this.call;
    const { state, context } = transcript;
    const reason = lastCallReason(state, offered !== undefined);
    const choice = prepared.toolChoice ?? settings.toolChoice;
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
    const current = prepared.instructions ?? withParagraphs(settings.instructions, paragraphs);
    // The AI SDK would keep the instructions of the step before, which may have ended the tools.
    if (reason === undefined) return taken.steps === 0 ? {} : omitUndefined({ instructions: current });
    return { ...withoutTools, ...omitUndefined({ instructions: withLastCallRule(current, reason) }) };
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
    const { transcript, conversation, adapter, recorded } = this;
    const { parts } = conversation;
    const { state } = transcript;
    conversation.tools.throwIfEnded();
    this.latest = step;
    this.takeLatest();
    parts.checkTools({ names: Object.keys(this.call.offered ?? {}) });
    if (conversation.delegation?.handsOver || listApprovals(step).length > 0) return true;
    // The SDK would ask the provider to run a call that was cut off.
    if (step.finishReason === 'length' && state.unfinished && ownCalls(step).length === 0) return true;
    this.isStopped = await adapter.meetsStopCondition();
    const isInterrupted = await parts.interrupts(conversation, { kind: 'step', step });
    if (isInterrupted || state.left <= 0 || this.isStopped) return true;
    // An answer without tools could not make the missing calls.
    if (this.missingCalls > 0 && lastCallReason(state, true) !== undefined) return true;
    // The AI SDK keeps the pictures of a run until its end.
    const hasOldPictures = (transcript.pictures?.released ?? 0) - this.releasedBefore >= OLD_PICTURES_PER_RUN;
    const isLong = hasOldPictures && state.unfinished === undefined;
    const isResumed = this.call.resumed?.hasRemoved === true || recorded?.isImported === true;
    const startsAgain = this.setup.compaction.isDue || isResumed || isLong;
    if (!startsAgain) this.hasAddedMessages = await parts.beforeCall(conversation);
    return (this.continues = startsAgain || this.hasAddedMessages);
  }

  private get missingCalls(): number {
    return this.conversation.requiredCalls?.missing ?? 0;
  }

  takeLatest(): void {
    const { transcript, adapter, taken, latest: step } = this;
    const { state } = transcript;
    if (step === undefined || step === this.lastTaken) return;
    this.lastTaken = step;
    const messages = adapter.listNewMessages(step);
    taken.steps += 1;
    taken.messages += messages.length;
    const declared = Object.keys({ ...this.call.offered, ...this.call.resumed?.tools });
    const missingBefore = this.missingCalls;
    const { calls: logged } = this.conversation.tools.log;
    const position = logged.length;
    const invalid = step.toolCalls.filter((call) => call.invalid);
    const results = countCalls(this.conversation, messages, declared, invalid);
    state.cutOff = trackCutOff(state, step);
    state.left -= 1;
    state.answers += 1;
    // Equal calls are no loop while they are required.
    const hasProgressed = this.missingCalls < missingBefore;
    // Without the answer `always`, a person sees each further equal write.
    const isUnwatched = this.conversation.tools.trust.state.allowed !== undefined && hasSingleWrite(results);
    const before = hasProgressed ? undefined : state.same;
    state.same = isPolling(results) ? undefined : countSame(before, step, isUnwatched);
    const isRefused = !hasProgressed && isRefusedAnswer(step, results, logged, position);
    state.refusedAnswers = isRefused ? (state.refusedAnswers ?? 0) + 1 : undefined;
    state.unfinished = readUnfinished(step);
    state.toolsEnded = undefined;
    this.noteCutCalls(step);
    if (this.conversation.tools.isTaskFull) state.isTaskFull = true;
    const asks = listApprovals(step).length > 0 && !this.conversation.delegation?.handsOver;
    this.continues = (asks || isPaused(step)) && state.left > 0;
    transcript.finishStep(messages, adapter.addStep && step);
    adapter.addStep?.(step);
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
}

function mapTools(tools: ToolSet, change: (tool: AiTool, name: string) => AiTool): ToolSet {
  return Object.fromEntries(Object.entries(tools).map(([name, tool]) => [name, change(tool, name)]));
}

/** Returns the same output without its parser. The answer is parsed later, so that it can be sent back to the model. */
function withoutParsing(output: Output): Output {
  return { ...output, parseCompleteOutput: ({ text }) => Promise.resolve(text) };
}
