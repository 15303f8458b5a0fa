/**
 * Wraps a model so that its calls go through `context.calls`. The maximum cost is reserved before a call, and
 * the answer is recorded after it, so that a retry does not pay again.
 */
import { Buffer } from 'node:buffer';
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
} from '@ai-sdk/provider';
import type { AgentContext } from '../activities/agent-context';
import type { MaximumCost, Shortfall } from '../core/budget/account';
import { isRecord } from '../core/json';
import { MICRO, type ModelUsage } from '../core/usage';
import { aiSdk } from './ai-sdk';
import { createAsk } from './ask-model';
import { type BilledUsage, billedUsage } from './cost/billed-usage';
import { PromptShortener, isOverflow } from './context-overflow';
import { fileTokens } from './file-tokens/file-tokens';
import { type SplitPrompt, splitFiles } from './file-tokens/split-files';
import { showAnswer, showPieces, showToolResults } from './live-answers';
import type { OnPiece } from './streamed';
import { modelFailure } from './model-failure';
import { limitInKey } from './cost/output-tokens';
import { cachesForAnHour } from './providers/prompt-caching';
import { withSupportedEffort } from './providers/supported-effort';
import type { Price } from './cost/price-file';
import { billedSearches, reservedSearches } from './cost/searches';
import { type ServiceTier, reportedTier, requestedTier } from './cost/service-tier';
import { type Tokens, dearestOutput, priceInTier, priceOf, reserveFor, usageOf } from './prices';
import { omitUndefined } from '../core/omit-undefined';
import { chatTrace } from './chat-trace';
import { promptMessage } from '../storage/transcript/prompt-messages';
import type { Call } from '../activities/calls/call';
import { withTextFiles } from './providers/text-files';

/** Options and hooks for the calls of a model. */
export interface ModelWatch {
  /** True: stream answers. Only streamed answers become parts of the task. `ifRequired`: see `createAsk`. */
  readonly stream: boolean | 'ifRequired';
  /** Returns the maximum number of output tokens for calls that do not set one. */
  readonly maxOutputTokens: () => number;
  /** Runs before each call. `prompt` has all messages as JSON, without files. An error ends the conversation. */
  readonly onCall: (prompt: string) => void;
  /** Runs before a call is sent, but not if its answer was recorded. */
  readonly onMake: () => void;
  /** Runs after each answer, including recorded ones. */
  readonly onAnswer: (answer: LanguageModelV3GenerateResult) => void;
  /** Runs if the prompt was shortened, with the reason. */
  readonly onShorten?: (rationale: string) => void;
  /** Returns false if the caller handles an overflow itself. Default: the prompt is shortened. */
  readonly mayShorten?: () => boolean;
  /** Replaces `context.calls.run`. */
  readonly record?: (
    call: Call<LanguageModelV3GenerateResult>,
    params: LanguageModelV3CallOptions,
    isShortened: boolean,
  ) => Promise<LanguageModelV3GenerateResult>;
}

/** Returns `model` with recorded calls, which are charged to `name` (`provider/model`). */
export async function recordedModel(
  model: LanguageModelV3,
  name: string,
  context: Pick<AgentContext, 'calls' | 'signal' | 'stream'>,
  watch: ModelWatch,
): Promise<LanguageModelV3> {
  const {
    stream,
    maxOutputTokens,
    onCall,
    onMake,
    onAnswer,
    onShorten = () => undefined,
    mayShorten,
  } = watch;
  const { record = (call) => context.calls.run(call) } = watch;
  const { wrapLanguageModel } = aiSdk();
  const listed = priceOf(name);
  const room = new PromptShortener(onShorten);
  const answerTo = async (
    options: LanguageModelV3CallOptions,
    isShortened: boolean,
  ): Promise<LanguageModelV3GenerateResult> => {
    const limit = options.maxOutputTokens ?? maxOutputTokens();
    const params = { ...options, maxOutputTokens: limit };
    const { text, files } = splitFiles(params.prompt);
    const json = JSON.stringify(text);
    onCall(json);
    const most = estimateMaximumCost(params, name, limit, { json, files });
    const price = priceInTier(name, listed, most.tier);
    showToolResults(context, params.prompt);
    const call: Call<LanguageModelV3GenerateResult> = {
      kind: 'model',
      name,
      request: {
        ...describeRequest(params),
        maxOutputTokens: options.maxOutputTokens ?? limitInKey(name, limit),
      },
      reserves: { ...reserveFor(most, price), ...(price === undefined ? { unpriced: true } : {}) },
      reservesLess: (asked, short) => smallerReservation(asked, short, most, price),
      run: (reserved) => {
        onMake();
        const readable = files.length === 0 ? params : withTextFiles(params, model.provider);
        const limited = withSupportedEffort(
          withReservedLimit(readable, most, reserved),
          name,
          model.provider,
        );
        const request = (onPiece?: OnPiece | 'ifRequired'): Promise<LanguageModelV3GenerateResult> =>
          readAnswer(() => createAsk(model, name, onPiece)(limited), name, context.signal);
        return stream === true ? showPieces(context, request) : request(stream || undefined);
      },
      usageOf: (given) => priceAnswer(given, params, name, most, listed),
      trace: chatTrace(params),
      messages: () => params.prompt.map(promptMessage),
    };
    const answer = showAnswer(context, await record(call, params, isShortened));
    onAnswer(answer);
    room.checkRead(name, params.prompt, answer.usage);
    return withDate(answer);
  };
  return wrapLanguageModel({
    model,
    middleware: {
      specificationVersion: 'v3',
      wrapGenerate: async ({ params }) => {
        for (;;) {
          const fitting = { ...params, prompt: room.fit(params.prompt) };
          try {
            return await answerTo(fitting, fitting.prompt !== params.prompt);
          } catch (error) {
            if (isOverflow(error) && mayShorten?.() === false) throw error;
            room.shrink(error, params.prompt);
          }
        }
      },
    },
  });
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
  const inputTokens = files.reduce((sum, file) => sum + fileTokens(name, file), bytes + TEMPLATE_TOKENS);
  const thought = thinkingTokens(params);
  return {
    inputTokens,
    outputTokens: limit + thought,
    thought,
    forAnHour: cachesForAnHour(params),
    searches: reservedSearches(name, params),
    tier: requestedTier(name, params.providerOptions),
  };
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
  price: Price | undefined,
): MaximumCost | undefined {
  const cost = { tokens: 1, money: dearestOutput(price) / MICRO }[short.limit as 'tokens' | 'money'];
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
  return { ...asked, ...reserveFor({ ...most, outputTokens: output + most.thought }, price) };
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

/** Requests an answer and returns it without headers and bodies. */
async function readAnswer(
  ask: () => PromiseLike<LanguageModelV3GenerateResult>,
  name: string,
  signal: AbortSignal,
): Promise<LanguageModelV3GenerateResult> {
  try {
    const { content, finishReason, usage, providerMetadata, response } = await ask();
    const { id, timestamp, modelId } = response ?? {};
    const { raw: _raw, ...tokens } = billedUsage(usage);
    return {
      content: content.map(withoutBytes),
      finishReason,
      usage: tokens,
      ...omitUndefined({ providerMetadata }),
      response: {
        ...omitUndefined({ id, timestamp, modelId }),
      },
      warnings: [],
    };
  } catch (error) {
    signal.throwIfAborted();
    throw modelFailure(error, name);
  }
}

function withoutBytes(part: LanguageModelV3GenerateResult['content'][number]) {
  return part.type === 'file' && part.data instanceof Uint8Array
    ? { ...part, data: Buffer.from(part.data).toString('base64') }
    : part;
}

/** Converts the timestamp back to a Date. In a recorded answer it is a string. */
function withDate(answer: LanguageModelV3GenerateResult): LanguageModelV3GenerateResult {
  const timestamp = answer.response?.timestamp;
  if (timestamp === undefined) return answer;
  return { ...answer, response: { ...answer.response, timestamp: new Date(timestamp) } };
}

/** Returns the usage of an answer. Charges the maximum if the provider reports no tokens. */
function priceAnswer(
  answer: LanguageModelV3GenerateResult,
  params: LanguageModelV3CallOptions,
  name: string,
  most: Maximum,
  listed: Price | undefined,
): ModelUsage {
  const used = { ...countTokens(answer.usage, most), searches: billedSearches(name, params, answer) };
  // A server that reports no tier may have ignored the request for one, so no discount is assumed.
  const tier = reportedTier(answer.providerMetadata) ?? (most.tier === 'flex' ? 'standard' : most.tier);
  return usageOf(name, used, priceInTier(name, listed, tier));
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
