/**
 * One call of a model in a conversation, from top to bottom:
 *
 * 1. Choose a model of the agent's list. The next one takes over if it is down or its account has trouble.
 * 2. Fit the prompt. After an overflow, the loop summarises older messages, or this file shortens tool results.
 * 3. Price the call, so that its maximum cost can be reserved.
 * 4. Guard it with the model's breaker.
 * 5. Record it: reserve the cost, write that the call begins, and store its answer. A recorded answer is returned at once.
 * 6. Send it.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
} from '@ai-sdk/provider';
import type { LanguageModel } from 'ai';
import type { StepAccess } from '../../activities/attempt/attempt-state';
import type { Call } from '../../activities/calls/call';
import type { PlacedCall } from '../../activities/calls/placed-call';
import { CadreError } from '../../core/errors/failures';
import { isUnpaid } from '../../core/errors/outcome';
import { parseRowId } from '../../core/task/rows';
import { splitMark } from '../../core/streams/entry';
import type { StoredFile } from '../../core/values/stored-file';
import { TIMER_MAXIMUM } from '../../util/waiting';
import type { DescribeTool } from '../streams/chat-pieces';
import { PromptShortener, isOverflow } from './context-overflow';
import { noteWindow } from './context-window';
import { outputTokensAfter } from '../cost/output-tokens';
import { NamedRequest } from '../file-names/named-request';
import { withNativeDocuments } from '../prompts/file-parts';
import { isUnsent } from '../frameworks/guarded-calls';
import { markWhole, showToolResults, warnOfWholeAnswers, withdrawAnswer } from '../streams/live-answers';
import { makeHoldTest } from '../loop/find-dropped-call';
import type { Compaction } from '../loop/compaction';
import type { Candidate } from '../loop/conversation-options';
import type { WithParts } from '../loop/part-list';
import {
  MODEL_OBJECTS,
  hasMiddleware,
  isModelObject,
  isOwnModel,
  modelName,
  openModelObject,
} from '../providers/model-object';
import { priceOf } from '../cost/prices';
import { convertRequestFiles } from '../providers/convert-files';
import { openModel } from '../providers/providers';
import { withSdkFiles } from '../providers/sdk-files';
import type { PromptReuse } from '../providers/prompt-caching';
import { type OnPiece, isContent } from '../streams/streamed';
import { ToolRun } from '../tools/tool-run';
import { chooseBreakerKey } from './breaker-key';
import {
  type Choice,
  type ModelOrder,
  adaptRequest,
  isDown,
  isUnusable,
  pickError,
  withOrigin,
} from './choose-model';
import { readMiddlewareLimit } from './middleware-limit';
import { reportHang, reportUnusable } from './model-outages';
import { type PricedCall, priceCall } from './price-call';
import { type LiveResponse, type OpenModel, receiveAnswer, sendCall } from './send-call';
import { recordUnparsable, throwIfUnparsable } from './unparsable-answer';
import { filterWarnings } from './warnings';
import { isSearchingModel } from '../providers/is-searching-model';
import { markConversation } from './conversation-wordings';

type Answer = LanguageModelV3GenerateResult;
type Request = LanguageModelV3CallOptions;

interface ConversationModel extends OpenModel {
  readonly shortener: PromptShortener;
}

/** The try of one model to answer a call. */
interface Try extends ConversationModel {
  readonly choice: Choice;
  /** The failure of the model before it. */
  readonly because: unknown;
  /** Ends the try, so that the next model gets the call. Absent if there is no other model. */
  readonly abort: ((reason: Error) => void) | undefined;
  /** Aborts the try if its model hangs. Content restarts it. */
  readonly hangTimer: NodeJS.Timeout | undefined;
}

/** Share of a call's time limit after which the next model gets the call. */
const HANGS_AFTER = 0.9;
/** Types of content that hold results of the provider's own tools, such as a web search. */
const LOOKED_UP: readonly string[] = ['tool-result', 'source'];

export class ModelCalls {
  /** True after a call was sent, and not just read from its record. */
  hasSent = false;
  /** True while a model has a call. */
  isCalling = false;
  /** Name of the model that was called last. */
  latest: string;
  /** The output limit of the latest answer, if the agent, a hook or middleware has set it. */
  fixedLimit: number | undefined;
  /** Id of the latest answer in the task's stream. Undefined if it is not shown there. */
  shownId: string | undefined;
  /** Number of messages that the next prompt must have. Undefined if a hook has changed them. */
  viewLength: number | undefined;
  /** The files that the latest call could pass to a tool. */
  shownFiles: readonly StoredFile[] = [];
  /** Describes the tools of the next call. */
  describeTool: DescribeTool = () => ({});
  private readonly opened = new Map<LanguageModel, Promise<ConversationModel>>();
  /** The attempt of the step. Undefined outside a step, as in a decision of the leader. */
  private readonly attempt: StepAccess['attempt'] | undefined;

  constructor(
    private readonly conversation: WithParts<unknown>,
    private readonly order: ModelOrder,
    private readonly compaction: Pick<Compaction, 'isPossible'>,
  ) {
    this.latest = modelName(conversation.settings.model);
    this.attempt = conversation.attempt.step?.attempt;
  }

  /** Returns the model that the AI SDK gets in place of `model`. */
  async wrap(model: LanguageModel): Promise<LanguageModelV3> {
    const { settings, fallbacks = [] } = this.conversation;
    const candidates = [{ model }, ...(model === settings.model ? fallbacks : [])];
    const { model: raw } = await this.open(model);
    return withSdkFiles({
      specificationVersion: 'v3',
      provider: raw.provider,
      modelId: raw.modelId,
      // Another model may be unable to fetch a URL, so the AI SDK must download it.
      supportedUrls: candidates.length === 1 ? raw.supportedUrls : {},
      // A hook may have wrapped this model in its own, whose call is already being recorded.
      doGenerate: (request) =>
        this.isCalling ? raw.doGenerate(convertRequestFiles(request, raw)) : this.choose(candidates, request),
      doStream: (request) => raw.doStream(convertRequestFiles(request, raw)),
    });
  }

  /** Makes a call that is no step of the conversation, and that its readers do not see. `name` identifies its record. */
  async askAside(name: string, model: LanguageModel, request: Request): Promise<Answer> {
    const { context, attempt, transcript, settings } = this.conversation;
    const aside: WithParts<unknown> = {
      ...this.conversation,
      transcript: transcript.forAside(name, context),
      tools: new ToolRun(context, attempt),
      settings: { model: settings.model },
      stream: false,
    };
    const wrapper = await new ModelCalls(aside, this.order, { isPossible: false }).wrap(model);
    const abortSignal = AbortSignal.any([context.signal, request.abortSignal ?? context.signal]);
    return wrapper.doGenerate({ ...request, abortSignal });
  }

  /** 1. Asks one model after the other, until one answers. */
  private async choose(candidates: readonly Candidate[], given: Request): Promise<Answer> {
    const { context, parts } = this.conversation;
    const request = await parts.adaptRequest(this.conversation, given, candidates);
    const errors: unknown[] = [];
    for (const choice of this.order.list(candidates)) {
      try {
        const answer = await this.tryModel(choice, request, errors.at(-1));
        if (errors.length > 0) this.order.prefer(choice);
        return answer;
      } catch (error) {
        if (context.signal.aborted || !(isDown(error) || isUnusable(choice, error))) throw error;
        if (isUnusable(choice, error)) reportUnusable(choice.name, error, context.log);
        errors.push(error);
      }
    }
    const error = pickError(errors);
    this.attempt?.guard.endIfRefused(error);
    throw error;
  }

  /** Gives the call to one model. If there are others, it is aborted in time for them. */
  private async tryModel(choice: Choice, given: Request, because: unknown): Promise<Answer> {
    this.latest = choice.name;
    const model = await this.open(choice.model);
    const { artifacts } = this.conversation.context;
    const request = await withNativeDocuments(adaptRequest(choice, given), model.model.provider, artifacts);
    const system = request.prompt.length === given.prompt.length ? this.readSystem(given) : undefined;
    const limit = choice.isOnly ? undefined : this.limitTime(choice.name, given.abortSignal);
    this.isCalling = true;
    try {
      const limited = limit === undefined ? request : { ...request, abortSignal: limit.signal };
      const one = { ...model, choice, because, abort: limit?.abort, hangTimer: limit?.timer };
      return await this.fit(one, limited, system);
    } finally {
      this.isCalling = false;
      clearTimeout(limit?.timer);
    }
  }

  /** 2. Shortens tool results until the provider accepts the prompt. Throws an overflow that a summary can solve. */
  private async fit(model: Try, request: Request, system: string[] | undefined): Promise<Answer> {
    for (;;) {
      const prompt = model.shortener.fit(request.prompt);
      try {
        return await this.call(model, { ...request, prompt }, prompt === request.prompt ? system : undefined);
      } catch (error) {
        if (isOverflow(error) && this.compaction.isPossible) throw error;
        model.shortener.shrink(error, request.prompt);
      }
    }
  }

  /** 3. Prices the call and passes it on. `system`: the instructions, if the other messages are those of the transcript. */
  private async call(model: Try, request: Request, system: string[] | undefined): Promise<Answer> {
    const { context, tools, transcript } = this.conversation;
    // A limit is raised only if no middleware has set it.
    const target = transcript.state.doublings > 0 ? { ...model, hasMiddleware: false } : model;
    const price = (sent: Request): PricedCall => priceCall(target, sent, this.outputTokens);
    const { pictures } = transcript;
    const named = await NamedRequest.of(request, pictures);
    const shown = named?.request ?? request;
    let priced = price(shown);
    if (pictures && (await pictures.loadStubs(priced.files)))
      priced = price({ ...shown, prompt: pictures.withHeld(shown.prompt) });
    // Earlier releases find a call by its request, which had no names of files.
    const call = named ? { ...priced.call, request: price(request).call.request } : priced.call;
    tools.beforeCall();
    tools.trust.notePrompt(request.prompt, priced.json);
    showToolResults(context, request.prompt);
    const live: LiveResponse = {};
    const run: Call<Answer>['run'] = async (reserved) =>
      filterWarnings(
        await this.send({ ...model, live, named }, priced.limitTo(reserved), priced.countPiece),
        request,
      );
    const recorded = await this.guardAndRecord(model, { ...call, run }, request, system);
    const answer = receiveAnswer(recorded, context, live);
    this.shownId = splitMark(recorded).mark?.id;
    const overflow = model.shortener.findOverflow(model.name, answer);
    if (overflow !== undefined) {
      withdrawAnswer(context, this.shownId);
      transcript.moveOn();
      // A person has retried the step that this recorded answer has failed, perhaps with a larger window.
      const isRetried = !this.hasSent && context.resolutions > 0 && !this.compaction.isPossible;
      if (isRetried) return this.call(model, request, system);
      throw overflow;
    }
    this.shownFiles = named?.files ?? [];
    await named?.storePassed(answer.content, context.artifacts);
    this.noteAnswer(answer, model.name);
    this.fixedLimit = request.maxOutputTokens ?? readMiddlewareLimit(answer);
    model.shortener.checkRead(model.name, request.prompt, answer.usage);
    // No hook reads them in Cadre's own loop, and the AI SDK would print them.
    return this.conversation.hasOwnLoop ? { ...answer, warnings: [] } : answer;
  }

  /** 4 and 5. `context.calls` reserves, begins, runs and stores a call, or returns its record. */
  private async guardAndRecord(
    model: Try,
    call: Call<Answer>,
    request: Request,
    system: string[] | undefined,
  ): Promise<Answer> {
    const { context, transcript, breakerKeys } = this.conversation;
    const key = breakerKeys && chooseBreakerKey(breakerKeys, model.choice);
    const fallback = model.choice.index === 0 ? undefined : model.name;
    const guard = (run: () => Promise<Answer>): Promise<Answer> =>
      this.attempt?.guard.run({ key, fallback, abort: model.abort, run }) ?? run();
    const placed = transcript.place(call, request, system);
    if (placed === undefined) {
      // Without a transcript, only `calls` can tell whether the call has a record. So the guard runs inside it.
      const unpaid = (error: unknown): boolean => isUnsent(error) || isUnpaid(error);
      const run: Call<Answer>['run'] = (reserved) => guard(() => call.run(reserved).catch(recordUnparsable));
      return throwIfUnparsable(await context.calls.run({ ...call, run, unpaid }), model.name);
    }
    // The entry needs no copy of a prompt that follows from the transcript.
    const { messages: _prompt, ...withoutPrompt } = call;
    const whole: PlacedCall<Answer> = { ...(system === undefined ? call : withoutPrompt), placed };
    try {
      if ((await transcript.readAnswer(placed.key)) !== undefined) return await context.calls.run(whole);
      if (transcript.isKept) this.attempt?.handBackAfterProgress();
      // A call that the breaker refuses writes nothing, and reserves nothing.
      return await guard(() => context.calls.run(whole));
    } finally {
      transcript.noteSaved(placed);
    }
  }

  /** 6. Sends the request. This runs only if the call has no record. */
  private async send(model: Try, request: Request, countPiece: OnPiece): Promise<Answer> {
    this.hasSent = true;
    const onPiece: OnPiece = (part) => {
      countPiece(part);
      if (isContent(part)) model.hangTimer?.refresh();
    };
    const { context, transcript, stream } = this.conversation;
    markConversation(this.conversation);
    const { holdsText } = this;
    const mustHold = makeHoldTest(this.conversation);
    const reader = holdsText && model.stream === true ? { ...model, stream: (): void => undefined } : model;
    const received = withOrigin(
      await sendCall({ ...reader, reuse: describeReuse(this.conversation) }, request, context, {
        countPiece: onPiece,
        describe: this.describeTool,
        mustHold,
      }),
      model.name,
      model.because,
    );
    const answer = noteWindow(received, request, model);
    if (holdsText)
      return markWhole(context, answer, this.describeTool, stream === false || !needsResults(answer));
    const isWhole = model.stream === false && transcript.isKept;
    if (isWhole && stream === undefined && this.conversation.turn)
      warnOfWholeAnswers(context, this.conversation.tools.agent);
    if (!isWhole) return answer;
    return markWhole(context, answer, this.describeTool, stream === false || mustHold?.(answer) === true);
  }

  /** True if a chat's next answer may go back for unfinished work. A page cannot take back a text that has streamed. */
  private get holdsText(): boolean {
    const { turn, transcript, parts } = this.conversation;
    return turn !== undefined && transcript.isKept && parts.holdsText(this.conversation);
  }

  /** Prepares the tools for the calls in an answer, whether it is new or recorded. */
  private noteAnswer(answer: Answer, model: string): void {
    const { context, transcript, tools, fallbacks = [] } = this.conversation;
    const rationale = answer.providerMetadata?.['cadre']?.['fellBack'];
    if (typeof rationale === 'string') context.decide({ type: 'modelFellBack', rationale });
    const calls = answer.content.filter((part) => part.type === 'tool-call');
    tools.expectCalls(calls, transcript.openStep(answer));
    const mayHaveSearched = [model, ...fallbacks.map((one) => modelName(one.model))].some(isSearchingModel);
    if (mayHaveSearched || answer.content.some(({ type }) => LOOKED_UP.includes(type)))
      tools.trust.noteReadText('what the provider looked up');
    if (transcript.isKept && calls.length > 0) this.attempt?.handBackAfterProgress();
  }

  /** True if Cadre must not raise the output limit of the latest call. */
  get isLimitFixed(): boolean {
    return this.fixedLimit !== undefined || this.conversation.settings.maxOutputTokens !== undefined;
  }

  /** The limit of output tokens for the latest call. */
  get outputTokens(): number {
    const { settings, transcript } = this.conversation;
    return settings.maxOutputTokens ?? outputTokensAfter(this.latest, transcript.state.doublings);
  }

  /** Lets the next prompts have whole results again. */
  forgetShortening(): void {
    this.opened.clear();
  }

  /** Returns the instructions of a prompt, or undefined if its other messages are not those of a stored transcript. */
  private readSystem({ prompt }: Request): string[] | undefined {
    if (!this.conversation.transcript.isKept) return undefined;
    const system = prompt.flatMap(({ role, content }) => (role === 'system' ? [content] : []));
    return prompt.length - system.length === this.viewLength ? system : undefined;
  }

  private limitTime(
    model: string,
    given: AbortSignal | undefined,
  ): {
    readonly signal: AbortSignal;
    readonly abort: (reason: Error) => void;
    readonly timer: NodeJS.Timeout | undefined;
  } {
    const controller = new AbortController();
    const abort = (reason: Error): void => controller.abort(reason);
    this.attempt?.restartTime();
    const limit = HANGS_AFTER * (this.attempt?.callLimit ?? Infinity);
    const onHang = (): void => {
      // On a busy worker, the time limit could otherwise end the attempt before the next model gets the call.
      this.attempt?.restartTime();
      const reason = new Error(`The call made no progress for ${Math.round(limit / 1000)} s`);
      reportHang(model, reason);
      abort(reason);
    };
    const signal = given === undefined ? controller.signal : AbortSignal.any([given, controller.signal]);
    return { signal, abort, timer: limit <= TIMER_MAXIMUM ? setTimeout(onHang, limit) : undefined };
  }

  private open(model: LanguageModel): Promise<ConversationModel> {
    const opening = this.opened.get(model) ?? openForConversation(model, this.conversation);
    this.opened.set(model, opening);
    return opening;
  }
}

/** Returns true if the conversation continues after `answer`, with the result of a tool or of an approval. */
function needsResults({ content }: Answer): boolean {
  return content.some((part) =>
    part.type === 'tool-call' ? part.providerExecuted !== true : part.type === 'tool-approval-request',
  );
}

export function describeReuse({
  fixedInstructions,
  settings,
  turn,
  remembered,
}: Omit<WithParts<unknown>, 'prompt'>): PromptReuse {
  // The settings of a side call have no instructions, and no turn continues it.
  if (settings.instructions === undefined) return {};
  const isChat = turn !== undefined || remembered?.isQuoted === false;
  // A hook may add other text to the instructions in each call.
  const hasHook = settings.prepareCall !== undefined || settings.prepareStep !== undefined;
  return hasHook ? { isChat } : { fixedInstructions, isChat };
}

async function openForConversation(
  model: LanguageModel,
  { context, stream }: WithParts<unknown>,
): Promise<ConversationModel> {
  return {
    ...(await openForTask(model, stream, context.task)),
    shortener: new PromptShortener((rationale) => context.decide({ type: 'promptShortened', rationale })),
  };
}

/** `stream`: the agent's option. */
export async function openForTask(
  model: LanguageModel,
  stream: boolean | undefined,
  task: string,
): Promise<OpenModel> {
  const name = modelName(model);
  return {
    name,
    model: await openLanguageModel(model),
    listed: priceOf(name),
    hasMiddleware: hasMiddleware(model),
    stream: stream ?? streamByDefault(model, task),
  };
}

function streamByDefault(model: LanguageModel, task: string): OpenModel['stream'] {
  // The middleware of a user's model object may handle only whole answers.
  if (!isOwnModel(model)) return false;
  // No client can follow a batch row.
  return parseRowId(task) === undefined ? true : 'ifRequired';
}

async function openLanguageModel(model: LanguageModel): Promise<LanguageModelV3> {
  if (typeof model === 'string') return openModel(model);
  if (isModelObject(model)) return openModelObject(model);
  throw new CadreError(
    'ModelUnknown',
    `Expected ${MODEL_OBJECTS}, got specification version ${model.specificationVersion}`,
  );
}
