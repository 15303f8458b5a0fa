/** Computes the maximum cost of a model call before it is sent, and its actual cost afterwards. */
import { Buffer } from 'node:buffer';
import type { LanguageModelV3CallOptions, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { CallReservation } from '../../activities/calls/call-charges';
import type { OnAbort, PlacedCall } from '../../activities/calls/placed-call';
import type { MaximumCost, Shortfall } from '../../core/budget/account';
import { isRecord, valueAt } from '../../core/values/json';
import { type Amount, MICRO, type ModelUsage, addUsage } from '../../core/budget/usage';
import { promptMessage } from '../../storage/transcript/prompt-messages';
import { chatTrace } from './chat-trace';
import type { BilledUsage } from '../cost/billed-usage';
import {
  type Advisor,
  type CallPart,
  type ListedModel,
  listAdvisors,
  listFallbacks,
  mayBeRerouted,
  splitUsage,
} from '../cost/other-models';
import { limitInKey } from '../cost/output-tokens';
import { billedSearches, reservedSearches } from '../cost/searches';
import { type ServiceTier, reportedTier, requestedTier } from '../cost/service-tier';
import { withStatedCost } from '../cost/stated-cost';
import { fileTokens } from '../file-tokens/file-tokens';
import { type SplitPrompt, splitFiles } from '../file-tokens/split-files';
import { deliverFiles } from '../pictures/deliver-files';
import { type Tokens, dearestOutput, priceInTier, reserveFor, usageOf, wholeMicroUsd } from '../cost/prices';
import { cachesForAnHour } from '../providers/cache-breakpoints';
import { listVersion6Requests, selectPrompts } from '../providers/recorded-form';
import { omitConvertedOutput } from '../schemas/converted-output';
import type { OnPiece } from '../streams/streamed';
import { countOutputBytes, estimateAborted } from './aborted-call';

export interface PricedModel extends ListedModel {
  /** True if middleware may set an output limit, which Cadre cannot read. */
  readonly hasMiddleware?: boolean;
  /** Its provider decides how the files of tools are sent. */
  readonly model?: { readonly provider: string };
}

export interface PricedCall {
  /** The call for `context.calls`, without the function that sends it. */
  readonly call: Omit<PlacedCall<LanguageModelV3GenerateResult>, 'run'>;
  /** All messages as JSON, without files. */
  readonly json: string;
  /** The files that the request sends. */
  readonly files: SplitPrompt['files'];
  /** Returns the request to send. Its answer cannot cost more than `reserved`. */
  readonly limitTo: (reserved: MaximumCost | undefined) => LanguageModelV3CallOptions;
  /** Counts a piece of the answer, for the estimate after an abort. */
  readonly countPiece: OnPiece;
}

/** `outputTokens`: the limit for a request that sets none. */
export function priceCall(
  { name, listed, hasMiddleware, model }: PricedModel,
  options: LanguageModelV3CallOptions,
  outputTokens: number,
): PricedCall {
  const limit = options.maxOutputTokens ?? outputTokens;
  const params = { ...options, maxOutputTokens: limit };
  // The model's form of the files is priced and sent. `params` still identifies the call.
  const prompt = deliverFiles(
    params.prompt,
    { name, provider: model?.provider ?? '' },
    listed?.contextWindow,
  );
  const { text, files } = splitFiles(prompt);
  const json = JSON.stringify(text);
  const most = estimateMaximumCost(params, name, limit, { json, files });
  const price = priceInTier(name, listed, most.tier);
  const own = { name, listed };
  const models = { answering: [own, ...listFallbacks(own, params)], advisors: listAdvisors(own, params) };
  let outputBytes = 0;
  const countPiece: OnPiece = (part) => {
    outputBytes += countOutputBytes(part);
  };
  const estimate: OnAbort['estimate'] = (elapsedMs, reserved) => {
    // The provider's tools may have read pages or run code, which no stream shows in full.
    if (params.tools?.some(({ type }) => type === 'provider')) return undefined;
    const { inputBytes, forAnHour } = most;
    const sent = { model: name, price, inputBytes, fileTokens: most.fileTokens, forAnHour };
    return estimateAborted({ ...sent, outputBytes, elapsedMs }, reserved);
  };
  const identify = (request: LanguageModelV3CallOptions): object => ({
    ...describeRequest(omitConvertedOutput(request)),
    maxOutputTokens: options.maxOutputTokens ?? limitInKey(name, limit),
  });
  const call: PricedCall['call'] = {
    kind: 'model',
    name,
    request: identify(params),
    listEarlierRequests: (prompts) =>
      [[], ...selectPrompts(params, prompts)]
        .flatMap((sent) => listVersion6Requests(params, sent))
        .map(identify),
    reserves: { ...reserveForAll(most, models), ...markUnpriced(models, own) },
    ...(hasMiddleware && { hasOwnLimit: true }),
    reservesLess: (asked, short) => smallerReservation(asked, short, most, models),
    usageOf: (answer) => withStatedCost(priceAnswer(answer, params, own, most, models.advisors), answer),
    onAbort: { estimate },
    trace: chatTrace(params),
    messages: () => params.prompt.map(promptMessage),
  };
  // A limit in the request overrides the middleware's default, so only a budget adds one.
  const limitTo: PricedCall['limitTo'] = (reserved) =>
    hasMiddleware && reserved === undefined
      ? { ...options, prompt }
      : withReservedLimit({ ...params, prompt }, most, reserved);
  return { call, json, files, limitTo, countPiece };
}

/** Returns the part of a request that identifies it. Headers are left out, since they contain secrets. */
function describeRequest({
  abortSignal: _signal,
  headers: _headers,
  ...request
}: LanguageModelV3CallOptions) {
  return request;
}

/** Maximum number of tokens that a provider adds around the messages and tools. */
const TEMPLATE_TOKENS = 600;

interface Maximum {
  readonly inputTokens: number;
  /** Size of the request without its files. */
  readonly inputBytes: number;
  readonly fileTokens: number;
  readonly outputTokens: number;
  /** Thinking tokens, which are output but do not count towards the output limit of the request. */
  readonly thought: number;
  /** True if the call may write to the one-hour cache. */
  readonly forAnHour: boolean;
  readonly searches: number;
  readonly tier: ServiceTier;
}

/** Returns the maximum number of tokens of a call. A token is at least one byte long. */
function estimateMaximumCost(
  params: LanguageModelV3CallOptions,
  name: string,
  limit: number,
  { json, files }: { readonly json: string; readonly files: SplitPrompt['files'] },
): Maximum {
  const others = JSON.stringify(describeRequest({ ...params, prompt: [] }));
  const bytes = Buffer.byteLength(json) + Buffer.byteLength(others) - '[]'.length;
  const ofFiles = files.reduce((sum, file) => sum + fileTokens(name, file), 0);
  const thought = thinkingTokens(params);
  return {
    inputTokens: bytes + ofFiles + TEMPLATE_TOKENS,
    inputBytes: bytes,
    fileTokens: ofFiles,
    outputTokens: limit + thought,
    thought,
    forAnHour: cachesForAnHour(params),
    searches: reservedSearches(name, params),
    tier: requestedTier(name, params.providerOptions),
  };
}

/** The models that a request names. */
interface CallModels {
  /** The requested model, and the fallbacks on the server. */
  readonly answering: readonly ListedModel[];
  readonly advisors: readonly Advisor[];
}

/** Estimate for the output of one consultation. The output limit of a request does not apply to its advisor. */
const ADVICE_TOKENS = 4096;

/** Returns the cost of an answer by the most expensive model, and of all consultations, each of which reads the prompt. */
function reserveForAll(most: Maximum, { answering, advisors }: CallModels): Amount {
  const answers = answering.map(({ name, listed }) => reserveFor(most, priceInTier(name, listed, most.tier)));
  const dearest = answers.reduce((one, other) => (other.microUsd > one.microUsd ? other : one));
  const advice = { inputTokens: most.inputTokens, outputTokens: ADVICE_TOKENS };
  const forAdvice = advisors.reduce(
    (sum, { listed, uses, forAnHour }) => sum + uses * reserveFor({ ...advice, forAnHour }, listed).microUsd,
    0,
  );
  return { ...dearest, microUsd: dearest.microUsd + forAdvice };
}

/** A budget with `money` refuses the call unless all its models have a price. */
function markUnpriced(
  { answering, advisors }: CallModels,
  own: ListedModel,
): Omit<CallReservation, keyof Amount> {
  const model = [...answering, ...advisors].find(({ listed }) => listed === undefined);
  if (model === undefined) return {};
  return model === own ? { unpriced: true } : { unpriced: true, unpricedModel: model.name };
}

/** Minimum output limit. An answer below it is not worth the cost of the input. */
const OUTPUT_MINIMUM = 1000;
/**
 * A call accepts any output limit from this value on. Instead of accepting a lower one, it waits until other
 * calls return their reservations.
 */
const OUTPUT_ENOUGH = 4096;

/**
 * Returns a smaller reservation, with the output limited to the rest of the budget. Returns undefined if too
 * little is left.
 */
function smallerReservation(
  asked: MaximumCost,
  short: Shortfall,
  most: Maximum,
  models: CallModels,
): MaximumCost | undefined {
  const rates = models.answering.map(({ name, listed }) =>
    dearestOutput(priceInTier(name, listed, most.tier)),
  );
  const cost = { tokens: 1, money: Math.max(...rates) / MICRO }[short.limit as 'tokens' | 'money'];
  if (!cost) return undefined;
  const said = most.outputTokens - most.thought;
  const now = asked.tokens - most.inputTokens - most.thought;
  const over = (reserved: number): number =>
    Math.ceil(Math.max(0, short.used + reserved + short.asked - short.allowed) / cost);
  const fits = now - over(short.reserved);
  const least = Math.min(OUTPUT_MINIMUM, said);
  // `short.later` is only reliable if the requested amount fits once all other calls have returned their
  // reservations. Otherwise a smaller amount is tried.
  const alone = Math.min(OUTPUT_ENOUGH, now - over(0));
  const output = fits >= OUTPUT_ENOUGH || (now <= alone && !short.later) ? fits : alone;
  if (output >= now || output < least) return undefined;
  return { ...asked, ...reserveForAll({ ...most, outputTokens: output + most.thought }, models) };
}

/** Returns `params` with the output limit of the reservation, if that is lower. */
function withReservedLimit(
  params: LanguageModelV3CallOptions,
  { inputTokens, outputTokens, thought }: Maximum,
  reserved: MaximumCost | undefined,
): LanguageModelV3CallOptions {
  const output = reserved === undefined ? outputTokens : reserved.tokens - inputTokens;
  return output >= outputTokens ? params : { ...params, maxOutputTokens: output - thought };
}

/**
 * Returns the thinking tokens of Anthropic models, which do not count towards the output limit. The default
 * of the AI SDK is 1,024.
 */
function thinkingTokens({ providerOptions }: LanguageModelV3CallOptions): number {
  const thinking =
    providerOptions?.['bedrock']?.['reasoningConfig'] ?? providerOptions?.['anthropic']?.['thinking'];
  return isRecord(thinking) && thinking['type'] === 'enabled'
    ? (validCount(thinking['budgetTokens']) ?? 1024)
    : 0;
}

/**
 * Returns the usage of an answer as one row of the requested model. Each part has its model's price. Charges
 * the maximum if the provider reports no tokens.
 */
function priceAnswer(
  answer: LanguageModelV3GenerateResult,
  params: LanguageModelV3CallOptions,
  own: ListedModel,
  most: Maximum,
  advisors: readonly Advisor[],
): ModelUsage {
  const { answering, advising } = splitUsage(own, answer);
  // A server that reports no tier may have ignored the request for one, so no discount is assumed.
  const tier = reportedTier(answer.providerMetadata) ?? (most.tier === 'flex' ? 'standard' : most.tier);
  const answers = answering.map((part) => {
    const searches = part === answering.at(-1) ? billedSearches(part.name, params, answer) : 0;
    return pricePart(own, part, { ...countTokens(part.usage, most), searches }, tier);
  });
  const forAnHour = advisors.some((advisor) => advisor.forAnHour);
  const advice = advising.map((part) =>
    pricePart(own, part, countTokens(part.usage, { ...most, forAnHour }), 'standard'),
  );
  const usage = { ...(addUsage(answers, advice)[0] as ModelUsage), calls: 1 };
  return usage.unpriced || mayBeRerouted(own, params, answer) ? withReportedCost(usage, answer) : usage;
}

/** A provider may choose a model without a price. It counts like the requested one, so that it is not free in a budget. */
function pricePart(own: ListedModel, part: CallPart, tokens: Tokens, tier: ServiceTier): ModelUsage {
  const { name, listed } = part.listed === undefined ? own : part;
  const usage = usageOf(own.name, tokens, priceInTier(name, listed, tier));
  return part.listed === undefined ? { ...usage, unpriced: true } : usage;
}

/** Adds the cost that the AI Gateway reports. It reports 0 if the user's own key pays the model's provider. */
function withReportedCost(
  usage: ModelUsage,
  { providerMetadata }: LanguageModelV3GenerateResult,
): ModelUsage {
  const dollars = Number(valueAt(providerMetadata, ['gateway', 'cost']));
  const microUsd = validCount(wholeMicroUsd(dollars * MICRO));
  const { unpriced: _unpriced, ...priced } = usage;
  return microUsd ? { ...priced, microUsd } : usage;
}

/** Returns the tokens that the provider reports, or `most` if it reports none. */
export function countTokens(
  { inputTokens, outputTokens, cacheWrite1h }: BilledUsage,
  most: Pick<Maximum, 'inputTokens' | 'outputTokens'> & Partial<Pick<Maximum, 'forAnHour'>>,
): Tokens {
  const cacheWriteTokens = validCount(inputTokens.cacheWrite) ?? 0;
  // OpenRouter does not report for how long tokens are cached.
  const forAnHour = Math.min(cacheWriteTokens, cacheWrite1h ?? (most.forAnHour ? cacheWriteTokens : 0));
  return {
    inputTokens: validCount(inputTokens.total) ?? most.inputTokens,
    cachedTokens: validCount(inputTokens.cacheRead) ?? 0,
    cacheWriteTokens,
    ...(forAnHour === 0 ? {} : { cacheWrite1hTokens: forAnHour }),
    outputTokens: validCount(outputTokens.total) ?? most.outputTokens,
  };
}

/**
 * Returns a valid token count or undefined. Servers may send any value, and budgets accept only whole
 * numbers.
 */
function validCount(value: unknown): number | undefined {
  return Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : undefined;
}
