/**
 * Adapts a user's `ToolLoopAgent` to the loop. Other model agents run no code of this folder.
 *
 * 1. All calls of models and tools are recorded, even if a hook replaces the model or a tool.
 * 2. The agent's hooks see one conversation. `step-history.ts` restores their state, and `run-listeners.ts` their events.
 */
import type { LanguageModel, ModelMessage } from 'ai';
import { isRefusal } from '../../core/breaker/refusal';
import { isCadreError, isHandedBack } from '../../core/errors/failures';
import { isQuestionFailure } from '../../core/task/questions';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ModelCalls } from '../call/call-model';
import type {
  AdaptedCall,
  AdaptedRun,
  AgentAdapter,
  CallOptions,
  Offer,
  Prepared,
  RunAdapter,
  StepOptions,
} from '../loop/agent-adapter';
import { isSameList } from '../loop/changed-messages';
import { type Compaction, TURNS_TOO_LONG } from '../loop/compaction';
import type { Answer, LoopSettings } from '../loop/conversation-options';
import type { HookEvents } from '../loop/hook-events';
import { withMissingParagraphs } from '../loop/instructions';
import type { Conversing } from '../loop/transcript';
import { ImportedCalls } from '../thread/imported-calls';
import { SdkApprovals } from '../tools/sdk-approvals';
import { checkToolSteps } from '../tools/tool-step';
import type { AiTool } from '../tools/tool-types';
import { filterDeprecations } from './filter-deprecations';
import { hideLatestNotes } from './hide-latest-notes';
import { HookModels } from './hook-models';
import { type PreparedCall, prepareCall } from './prepare-call';
import { PreparedQuote, QUOTE_CHANGED } from './prepared-quote';
import { RunListeners, sumUsage } from './run-listeners';
import { SdkTelemetry } from './sdk-telemetry';
import { StepHistory } from './step-history';
import { type StopConditions, limitByStepCount, readStopConditions } from './stop-conditions';
import { checkPreparedLimits, toRunTimeout, withTimeLimit } from './time-limits';
import { ToolSearch } from './tool-search';

interface AdapterSetup {
  readonly conversation: Conversing<unknown>;
  readonly models: ModelCalls;
  readonly compaction: Compaction;
  readonly events: HookEvents;
}

export function makeSdkAgentAdapter(setup: AdapterSetup): AgentAdapter {
  const quote = new PreparedQuote(setup.conversation);
  const startedAt = performance.now();
  return {
    openRun: (run) => new SdkAgentRun(setup, quote, run, startedAt),
    isRestart: (error) => error === QUOTE_CHANGED,
  };
}

class SdkAgentRun implements RunAdapter {
  hasChangedMessages = false;
  /** Set at the first step. */
  history!: StepHistory;
  /** The facts that `prepareCall` fixes for the run. */
  private call!: PreparedCall & StopConditions;
  private search: ToolSearch | undefined;
  private hasChangedQuote = false;
  private importedCalls: ImportedCalls | undefined;
  private readonly conversation: Conversing<unknown>;
  private readonly listeners: RunListeners;
  private readonly hookModels: HookModels;
  private readonly telemetry: SdkTelemetry;

  constructor(
    private readonly setup: AdapterSetup,
    private readonly quote: PreparedQuote,
    private readonly run: AdaptedRun,
    /** The time at which this attempt has opened the conversation. */
    private readonly startedAt: number,
  ) {
    const { conversation, events, models } = setup;
    this.conversation = conversation;
    this.listeners = new RunListeners(conversation, events, run.events, this);
    this.hookModels = new HookModels(conversation, models);
    this.telemetry = new SdkTelemetry({
      readTotal: () => this.readAnswerSteps().then((steps) => steps && sumUsage(steps)),
      reportOnce: (event, listen) => run.events.report(event, listen),
      isFailure: (error) => this.isFailure(error),
    });
  }

  get stepsBeforeStop(): number {
    return (this.call.stepCount ?? Infinity) - this.history.length;
  }

  wrapListeners(settings: LoopSettings): object {
    const onStepEnd = async (step: Answer): Promise<void> => {
      this.run.latest = step;
      if (!this.conversation.tools.hasEnded) await this.listeners.reportStep(step);
    };
    return { ...this.listeners.wrapAll(settings), onStepEnd, onError: undefined };
  }

  adaptHead(stored: ModelMessage[]): ModelMessage[] {
    const head = this.quote.apply(stored) ?? stored;
    this.hasChangedQuote = head !== stored;
    return head;
  }

  async prepareCall(options: CallOptions): Promise<AdaptedCall> {
    const { conversation } = this;
    const { transcript, toolSteps, turn } = conversation;
    const isRecorded = this.run.recorded !== undefined;
    const isAnswered = isRecorded || transcript.steps.length > 0;
    const prepared = await prepareCall(conversation, options, this.hookModels, isAnswered);
    const { settings, head } = prepared;
    checkToolSteps(toolSteps?.keys() ?? [], conversation.settings, settings);
    checkPreparedLimits(conversation, settings);
    const isChanged = prepared.isChanged || this.hasChangedQuote;
    this.call = { settings, head, isChanged, ...readStopConditions(settings) };
    if (conversation.followsStepCount)
      transcript.setMaxSteps(limitByStepCount(this.call.stepCount, turn !== undefined), isRecorded);
    this.search = ToolSearch.of(settings.tools ?? {}, this.run.agent);
    const approvals = SdkApprovals.of(settings);
    const listeners: Pick<LoopSettings, 'onWarning'> = this.listeners.wrapAll(settings);
    return {
      settings,
      changedHead: isChanged ? head : undefined,
      approvals,
      overrides: {
        ...approvals?.settings,
        ...listeners,
        onWarning: filterDeprecations(listeners.onWarning ?? settings.onWarning),
        timeout: toRunTimeout(settings.timeout, performance.now() - this.startedAt),
        ...this.telemetry.wrap(settings),
      },
    };
  }

  wrapTool(name: string, tool: AiTool, record: (tool: AiTool) => AiTool): AiTool {
    const { search, call } = this;
    const recorded = record(withTimeLimit(name, search?.takeOver(name, tool) ?? tool, call.settings.timeout));
    return search === undefined ? recorded : Object.assign({}, recorded, { deferLoading: false });
  }

  async prepareStep(step: StepOptions, { offered = {}, paragraphs }: Offer): Promise<Prepared> {
    const { call, search } = this;
    const { transcript, settings } = this.conversation;
    if (this.history === undefined) {
      this.history = new StepHistory({
        agent: this.run.agent,
        transcript,
        head: call.head,
        tools: offered,
        initial: step,
        hasPrepareCall: settings.prepareCall !== undefined,
      });
    }
    const prepared = await this.runPrepareStep(step, paragraphs);
    const { messages = step.messages } = prepared;
    const isChanged = call.isChanged || this.hasChangedMessages || !isSameList(messages, step.messages);
    this.hasChangedMessages = isChanged;
    this.setup.compaction.prepared = { messages, length: transcript.messages.length, isChanged };
    if (search === undefined) return prepared;
    const active = prepared.activeTools ?? call.settings.activeTools ?? Object.keys(offered);
    const { toolsContext = step.toolsContext } = prepared;
    return {
      ...prepared,
      activeTools: search.listLoaded(active, toolsContext, await this.history.readSteps()),
    };
  }

  /** Returns the result of the agent's hook, with a recorded model and with Cadre's paragraphs. */
  private async runPrepareStep(step: StepOptions, paragraphs: readonly string[]): Promise<Prepared> {
    const { conversation, hookModels, history } = this;
    const { settings } = this.call;
    if (settings.prepareStep === undefined) return {};
    const answered = history.first + (this.run.recorded === undefined ? 0 : 1);
    const hook = async (options: StepOptions, name = String(options.stepNumber)): Promise<Prepared> => {
      const caller = { name, isAnswered: options.stepNumber < answered };
      const result = await hookModels.runHook(caller, () => settings.prepareStep?.(options));
      conversation.tools.throwIfEnded();
      return result ?? {};
    };
    const importedCalls = (this.importedCalls ??= new ImportedCalls(conversation.transcript.exchanges));
    const given: LanguageModel = await hookModels.open(settings.model);
    await this.quote.check(async (messages, exchanges) => {
      const options = { ...step, model: given, messages, initialMessages: messages };
      const result = await new ImportedCalls(exchanges).runHook((one) => hook(one, 'quote'), options);
      return result.messages ?? messages;
    });
    const {
      model,
      system: _system,
      instructions,
      ...returned
    } = await history.prepare(
      (options) => importedCalls.runHook((one) => hideLatestNotes(one, hook), options),
      { ...step, model: given },
    );
    checkToolSteps(conversation.toolSteps?.keys() ?? [], conversation.settings, returned);
    return {
      ...returned,
      ...(model !== undefined && { model: await this.setup.models.wrap(hookModels.unwrap(model)) }),
      ...omitUndefined({
        instructions:
          instructions === undefined ? undefined : withMissingParagraphs(instructions, paragraphs),
      }),
    };
  }

  listNewMessages(step: Answer): ModelMessage[] {
    return step.response.messages;
  }

  addStep(step: Answer): void {
    this.history.add(step);
  }

  async meetsStopCondition(): Promise<boolean> {
    const { conditions } = this.call;
    const steps = conditions.length === 0 ? [] : await this.history.readSteps();
    const results = await Promise.all(conditions.map(async (isMet) => isMet({ steps })));
    return this.stepsBeforeStop <= 0 || results.some(Boolean);
  }

  close(): Promise<void> {
    return this.telemetry.close();
  }

  /** Returns the steps that have led to the answer, or undefined if another run continues it. */
  async readAnswerSteps(): Promise<Answer[] | undefined> {
    if (this.conversation.tools.hasEnded) return undefined;
    this.run.takeLatest();
    if (this.run.continues) return undefined;
    // The SDK ignores the errors of listeners, so the event would be lost.
    const steps = await this.history.readSteps().catch((error: unknown) => {
      this.conversation.tools.end(error);
      return undefined;
    });
    return steps?.slice(-this.conversation.transcript.state.answers);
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
