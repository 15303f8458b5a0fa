/**
 * Notes a model's context window in each answer, and whether the call has exceeded it. The note is recorded with
 * the answer, so a retry decides on the same summaries, whatever the server or the price file says by then.
 */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult as Answer,
  SharedV3ProviderMetadata,
} from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { readMiddlewareLimit } from './middleware-limit';
import type { ListedModel } from '../cost/other-models';
import { modelFacts } from '../model-facts';
import { isCutPrompt } from '../providers/cut-prompt';

/** Finish reasons with which Anthropic and Mistral report a full context. */
const CONTEXT_FULL = /^(?:model_context_window_exceeded|model_length)$/i;
/** llama.cpp rounds its window up to a multiple of this number of tokens. */
const WINDOW_STEP = 256;

interface WindowNote {
  /** The window that a local server has reported. */
  readonly serverWindow?: number;
  /** The smaller one of `serverWindow` and the window in the price file. */
  readonly contextWindow?: number;
  /** The reason why the answer is unusable. */
  readonly overflow?: string;
}

/** `request`: as it was sent, with the limit that a budget has left. */
export function noteWindow(
  answer: Answer,
  request: LanguageModelV3CallOptions,
  { name, listed }: ListedModel,
): Answer {
  const { serverWindow } = readWindowNote(answer.providerMetadata);
  const known = [serverWindow, listed?.contextWindow].filter((window) => window !== undefined);
  const contextWindow = known.length === 0 ? undefined : Math.min(...known);
  const limit = request.maxOutputTokens ?? readMiddlewareLimit(answer) ?? Infinity;
  const window = serverWindow ?? contextWindow ?? modelFacts(name)?.contextWindow;
  const mayBeOllama =
    name.startsWith('ollama/') ||
    (name.startsWith('openai/') && serverWindow !== undefined) ||
    (name.startsWith('compatible/') && window !== undefined);
  const isCut = mayBeOllama && isCutPrompt(request, answer.usage.inputTokens.total ?? 0, window);
  // An answer that overflows is discarded, and the provider would run its tools again. A repair keeps them.
  const hasToolResults = answer.content.some(({ type }) => type === 'tool-result');
  const overflow = hasToolResults ? undefined : describeOverflow(answer, limit, window, isCut);
  if (contextWindow === undefined && overflow === undefined) return answer;
  const cadre = { ...answer.providerMetadata?.['cadre'], ...omitUndefined({ contextWindow, overflow }) };
  return { ...answer, providerMetadata: { ...answer.providerMetadata, cadre } };
}

export function readWindowNote(metadata: SharedV3ProviderMetadata | undefined): WindowNote {
  return valueAt(metadata, ['cadre']) ?? {};
}

function describeOverflow(
  { finishReason, usage }: Answer,
  limit: number,
  window: number | undefined,
  isCut: boolean,
): string | undefined {
  const input = usage.inputTokens.total ?? 0;
  const output = usage.outputTokens.total ?? 0;
  // A prompt that fills the whole window needs no further evidence.
  if (isCut || input === window || input + 1 === window) {
    const size = window === undefined ? '' : ` of ${window} tokens`;
    return `The prompt exceeds the context window${size}, so the server has read only a part of it`;
  }
  if (finishReason.unified !== 'length' || output >= limit) return undefined;
  const total = input + output;
  // A short answer alone proves nothing, because a provider may lower the limit without a word.
  const isAtEnd = window === undefined ? total > 0 && total % WINDOW_STEP === 0 : total >= window - 1;
  if (!isAtEnd && !CONTEXT_FULL.test(finishReason.raw ?? '')) return undefined;
  return `The answer was cut off after ${output} tokens, because the context window of ${total} tokens was full`;
}

/** Returns a description if the server has dropped text to make room for the rest of the answer, as Ollama does. */
export function describeContextShift({ providerMetadata, usage }: Answer): string | undefined {
  const { serverWindow } = readWindowNote(providerMetadata);
  const total = (usage.inputTokens.total ?? 0) + (usage.outputTokens.total ?? 0);
  if (serverWindow === undefined || total <= serverWindow) return undefined;
  return `The answer outgrew the server's context window of ${serverWindow} tokens, so the model wrote its end without the start of the prompt`;
}
