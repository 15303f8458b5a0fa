/**
 * The models that the AI SDK calls in one conversation. Each call gets its place in the transcript, runs behind its
 * breaker, and goes to the next model of the agent's list if its own is down or out of credit.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
} from '@ai-sdk/provider';
import type { LanguageModel } from 'ai';
import type { Call } from '../../activities/calls/call';
import type { PlacedCall } from '../../activities/calls/placed-call';
import { isRefusal } from '../../core/breaker/refusal';
import { failureInfo } from '../../core/failure-info';
import { CadreError, isCadreError } from '../../core/failures';
import { omitUndefined } from '../../core/omit-undefined';
import { isOutOfCredit, isUnpaid } from '../../core/outcome';
import { parseRowId } from '../../core/rows';
import { forProviderOf, providerOf } from '../../storage/transcript/reasoning';
import { holdsUntrusted } from '../../util/untrusted';
import { TIMER_MAXIMUM } from '../../util/waiting';
import { outputTokensAfter } from '../cost/output-tokens';
import { isUnsent } from '../frameworks/guarded-calls';
import { logDroppedReasoning } from '../providers/bound-reasoning';
import {
  MODEL_OBJECTS,
  isModelObject,
  modelName,
  openModelObject,
  isOwnModel,
} from '../providers/model-object';
import { type ProviderOptions, mergeProviderOptions } from '../providers/provider-options';
import { openModel } from '../providers/providers';
import { REASONING_EFFORTS, effortOptions } from '../providers/reasoning-effort';
import { recordedModel } from '../recorded-model';
import type { StepTranscript } from './transcript';
import type { Candidate, Conversation, LoopSettings } from './conversation-options';
import { isOverflow } from '../context-overflow';

type Answer = LanguageModelV3GenerateResult;

/** The settings that decide where a request goes, and what its provider may keep. */
type Route = Pick<LoopSettings, 'model' | 'providerOptions' | 'headers'>;

/** The model of the list that is asked first until a time. A conversation shares it with its summaries. */
export interface PreferredModel {
  index: number;
  until: number;
}

/** The call that is being made. */
interface Current {
  /** Name of the model, unless it is the first of the list. */
  readonly fallback?: string | undefined;
  /** The failure of the model before it. */
  readonly because?: unknown;
  readonly abort?: (reason: Error) => void;
}

/** Marks the models that this file makes. AI SDK 7 passes a proxy of them to its hooks. */
const RECORDED = Symbol('recorded');
/** Time in ms after which the first model is tried again. Each change of the model loses its cache. */
const FALLBACK_KEPT = 60_000;
/** Share of a call's time limit after which the next model gets the call. */
const HANGS_AFTER = 0.9;
/** Types of content that hold results of the provider's own tools, such as a web search. */
const LOOKED_UP: readonly string[] = ['tool-result', 'source'];

export class ConversationModels {
  /** True after a call was sent, and not just read from its record. */
  hasSent = false;
  /** Name of the model that was called last. */
  latest: string;
  /** The model and the options for the provider, as the agent's `prepareCall` has set them. */
  route: Route;
  /** Number of messages that the next prompt must have. Undefined if a hook has changed them. */
  viewLength: number | undefined;
  private readonly opened = new Map<
    LanguageModel,
    Promise<{ raw: LanguageModelV3; recorded: LanguageModelV3 }>
  >();
  private current: Current | undefined;

  /** `canCompact`: returns true if an overflow is to be thrown, instead of shortening the prompt. */
  constructor(
    private readonly conversation: Conversation<unknown>,
    private readonly transcript: StepTranscript,
    private readonly canCompact: () => boolean,
    readonly preferred: PreferredModel = { index: 0, until: 0 },
  ) {
    this.latest = modelName(conversation.settings.model);
    this.route = conversation.settings;
  }

  /** The limit of output tokens for the latest call. */
  get outputTokens(): number {
    return this.outputTokensOf(this.latest);
  }

  /** Lets the next prompts have whole results again. */
  forgetShortening(): void {
    this.opened.clear();
  }

  /** Returns `model` with recorded calls. A model that is already recorded is returned unchanged. */
  async record(model: LanguageModel): Promise<LanguageModelV3> {
    if (typeof model === 'object' && Reflect.get(model, RECORDED) === this) return model as LanguageModelV3;
    const { settings, fallbacks = [] } = this.conversation;
    const candidates = [{ model }, ...(model === settings.model ? fallbacks : [])];
    const { raw } = await this.open(model);
    const wrapper: LanguageModelV3 = {
      specificationVersion: 'v3',
      provider: raw.provider,
      modelId: raw.modelId,
      // Another model may be unable to fetch a URL, so the AI SDK must download it.
      supportedUrls: candidates.length === 1 ? raw.supportedUrls : {},
      // A hook may have wrapped this model in its own, whose call is already being recorded.
      doGenerate: (params) =>
        this.current === undefined ? this.answer(candidates, params) : raw.doGenerate(params),
      doStream: (params) => raw.doStream(params),
    };
    return Object.assign(wrapper, { [RECORDED]: this });
  }

  private async answer(
    candidates: readonly Candidate[],
    params: LanguageModelV3CallOptions,
  ): Promise<Answer> {
    const { context, access } = this.transcript;
    const start =
      candidates.length > 1 && performance.now() < this.preferred.until ? this.preferred.index : 0;
    const errors: unknown[] = [];
    for (let tried = 0; tried < candidates.length; tried += 1) {
      const index = (start + tried) % candidates.length;
      try {
        const answer = await this.ask(candidates, index, params, errors.at(-1));
        if (tried > 0) Object.assign(this.preferred, { index, until: performance.now() + FALLBACK_KEPT });
        return answer;
      } catch (error) {
        if (context.signal.aborted || !(isDown(error) || (index > 0 && isUnusable(error)))) throw error;
        if (!isDown(error)) context.log.warn('A model of the list cannot be used', { error });
        errors.push(error);
      }
    }
    // A retry may help sooner than a wait for a breaker, and that sooner than new credit.
    const typed = errors.filter(isCadreError);
    const error = typed.find(({ type }) => type === 'ModelUnavailable') ?? typed.find(isRefusal) ?? errors[0];
    access?.attempt.guard.endIfRefused(error);
    throw error;
  }

  private async ask(
    candidates: readonly Candidate[],
    index: number,
    given: LanguageModelV3CallOptions,
    because: unknown,
  ): Promise<Answer> {
    const { model, providerOptions } = candidates[index] as Candidate;
    const name = (this.latest = modelName(model));
    const { recorded } = await this.open(model);
    const options = withReasoningOption(given, model, index === 0 ? given.providerOptions : providerOptions);
    const { providerOptions: _ofFirst, ...rest } = given;
    const params = {
      ...rest,
      prompt: forProviderOf(name, given.prompt),
      ...omitUndefined({ providerOptions: options }),
    };
    if (params.prompt.length !== given.prompt.length && this.viewLength !== undefined)
      this.viewLength = undefined;
    const controller = candidates.length === 1 ? undefined : new AbortController();
    const timer = controller && this.abortIfHanging(controller);
    const abort = controller && ((reason: Error): void => controller.abort(reason));
    this.current = { fallback: index === 0 ? undefined : name, because, ...omitUndefined({ abort }) };
    try {
      const signals = [given.abortSignal, controller?.signal].filter((signal) => signal !== undefined);
      return await recorded.doGenerate(
        controller ? { ...params, abortSignal: AbortSignal.any(signals) } : params,
      );
    } finally {
      this.current = undefined;
      clearTimeout(timer);
    }
  }

  private abortIfHanging(controller: AbortController): NodeJS.Timeout | undefined {
    const { attempt } = this.transcript.access ?? {};
    attempt?.restartTime();
    const limit = HANGS_AFTER * (attempt?.callLimit ?? Infinity);
    const abort = (): void =>
      controller.abort(new Error(`The call took longer than ${Math.round(limit / 1000)} s`));
    return limit <= TIMER_MAXIMUM ? setTimeout(abort, limit) : undefined;
  }

  private open(model: LanguageModel): Promise<{ raw: LanguageModelV3; recorded: LanguageModelV3 }> {
    const opening = this.opened.get(model) ?? this.openOnce(model);
    this.opened.set(model, opening);
    return opening;
  }

  private async openOnce(model: LanguageModel): Promise<{ raw: LanguageModelV3; recorded: LanguageModelV3 }> {
    const { transcript } = this;
    const { context } = transcript;
    const { tools, stream } = this.conversation;
    const name = modelName(model);
    const raw = await openLanguageModel(model);
    const recorded = await recordedModel(raw, name, context, {
      stream: stream ?? (isOwnModel(model) && (parseRowId(context.task) === undefined || 'ifRequired')),
      maxOutputTokens: () => this.outputTokensOf(name),
      onCall: (asked) => {
        tools.beforeCall();
        if (!tools.hasReadUntrusted && holdsUntrusted(asked)) tools.holds('text of others in its prompt');
      },
      onMake: () => {
        this.hasSent = true;
      },
      onShorten: (rationale) => context.decide({ type: 'promptShortened', rationale }),
      mayShorten: () => !this.canCompact(),
      record: (call, params, isShortened) => this.recordCall(call, isShortened ? undefined : params),
      onAnswer: (answer) => {
        const { content, providerMetadata } = answer;
        logDroppedReasoning(answer, context);
        const rationale = providerMetadata?.['cadre']?.['fellBack'];
        if (typeof rationale === 'string') context.decide({ type: 'modelFellBack', rationale });
        const calls = content.filter((part) => part.type === 'tool-call');
        tools.expectCalls(calls, transcript.openStep(answer));
        if (content.some(({ type }) => LOOKED_UP.includes(type))) tools.holds('what the provider looked up');
        if (transcript.isKept && calls.length > 0) transcript.access?.attempt.handBackAfterProgress();
      },
    });
    return { raw, recorded };
  }

  /** `params`: absent if the prompt was shortened. */
  private async recordCall(
    given: Call<Answer>,
    params: LanguageModelV3CallOptions | undefined,
  ): Promise<Answer> {
    const { transcript } = this;
    const { calls } = transcript.context;
    const { attempt } = transcript.access ?? {};
    const { fallback, abort, because } = this.current ?? {};
    const guarded = (run: () => Promise<Answer>): Promise<Answer> =>
      attempt?.guard.run({ fallback, abort, run }) ?? run();
    const call: Call<Answer> = {
      ...given,
      run: async (reserved) => withOrigin(await given.run(reserved), given.name, because),
    };
    const system = transcript.isKept ? this.readSystem(params) : undefined;
    const placed = transcript.place(call, system);
    if (placed === undefined) {
      const unpaid = (error: unknown): boolean => isUnsent(error) || isUnpaid(error);
      return calls.run({ ...call, run: (reserved) => guarded(() => call.run(reserved)), unpaid });
    }
    const { messages: _derived, ...withoutPrompt } = call;
    const whole: PlacedCall<Answer> = { ...(system === undefined ? call : withoutPrompt), placed };
    try {
      if ((await transcript.readAnswer(placed.key)) !== undefined) return await calls.run(whole);
      if (transcript.isKept) attempt?.handBackAfterProgress();
      // A refused call writes nothing, and reserves nothing.
      return await guarded(() => calls.run(whole));
    } finally {
      transcript.noteSaved(placed);
    }
  }

  /** Returns the instructions of a prompt, or undefined if its other messages are not those of the transcript. */
  private readSystem(params: LanguageModelV3CallOptions | undefined): string[] | undefined {
    const system = params?.prompt.flatMap(({ role, content }) => (role === 'system' ? [content] : []));
    return system !== undefined && params?.prompt.length === system.length + (this.viewLength ?? -Infinity)
      ? system
      : undefined;
  }

  private outputTokensOf(model: string): number {
    return (
      this.conversation.settings.maxOutputTokens ?? outputTokensAfter(model, this.transcript.state.doublings)
    );
  }
}

/** Returns true if another model may answer instead. */
function isDown(error: unknown): boolean {
  if (!isCadreError(error)) return false;
  return (
    error.type === 'ModelUnavailable' ||
    isRefusal(error) ||
    (error.type === 'ModelRefused' && isOutOfCredit(error))
  );
}

/** Returns true if a model lacks its key or its price, or refuses the request. An outage must not fail a step for that. */
function isUnusable(error: unknown): boolean {
  const types: readonly string[] = ['ModelKeyMissing', 'ModelRefused', 'ModelUnknown', 'PriceUnknown'];
  return types.includes(failureInfo(error).type) && !isOverflow(error);
}

/** Notes the provider in the parts that another one must not get as they are, and why it replaced another model. */
function withOrigin(answer: Answer, model: string, because: unknown): Answer {
  const content = answer.content.map((part) => {
    if (part.type === 'text' && part.providerMetadata === undefined) return part;
    const cadre = { ...part.providerMetadata?.['cadre'], by: providerOf(model) };
    return { ...part, providerMetadata: { ...part.providerMetadata, cadre } };
  });
  if (because === undefined) return { ...answer, content };
  const fellBack = `${model} answered instead: ${failureInfo(because).message}`;
  const cadre = { ...answer.providerMetadata?.['cadre'], fellBack };
  return { ...answer, content, providerMetadata: { ...answer.providerMetadata, cadre } };
}

/** Adds the option `reasoning` of AI SDK 7 for a model that is given by its name, and does not know it. */
function withReasoningOption(
  params: object,
  model: LanguageModel,
  options: ProviderOptions | undefined,
): ProviderOptions | undefined {
  const effort = REASONING_EFFORTS.find((one) => one === Reflect.get(params, 'reasoning'));
  if (effort === undefined || typeof model !== 'string') return options;
  return mergeProviderOptions(effortOptions(model, effort, true), options);
}

async function openLanguageModel(model: LanguageModel): Promise<LanguageModelV3> {
  if (typeof model === 'string') return openModel(model);
  if (isModelObject(model)) return openModelObject(model);
  throw new CadreError(
    'ModelUnknown',
    `Expected ${MODEL_OBJECTS}, got specification version ${model.specificationVersion}`,
  );
}
