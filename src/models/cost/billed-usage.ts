import type { LanguageModelV3Usage } from '@ai-sdk/provider';
import { isRecord, valueAt } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Usage with the part of `cacheWrite` that is in the long cache, if the provider reports it. */
export interface BilledUsage extends LanguageModelV3Usage {
  readonly cacheWrite1h?: number;
}

/**
 * Returns `usage` with all tokens that the provider bills. For Chat Completions, the AI SDK omits two kinds:
 * reasoning that is not part of `completion_tokens`, and input that is written to the cache.
 */
export function billedUsage(usage: LanguageModelV3Usage): BilledUsage {
  const { outputTokens, raw } = usage;
  if (!isRecord(raw)) return usage;
  const inputTokens = withCacheReads(usage.inputTokens, raw);
  const cacheWrite = inputTokens.cacheWrite ?? countIn(raw['prompt_tokens_details'], 'cache_write_tokens');
  const completion = countIn(raw, 'completion_tokens');
  return {
    ...usage,
    ...omitUndefined({ cacheWrite1h: writtenForAnHour(raw) ?? writtenFor12Hours(raw) }),
    inputTokens: cacheWrite === undefined ? inputTokens : { ...inputTokens, cacheWrite },
    outputTokens:
      completion === undefined
        ? outputTokens
        : { ...outputTokens, total: completion + leftOut(raw, completion) },
  };
}

/** Adds the cached tokens that Mistral and Moonshot report in their own fields. */
function withCacheReads(
  input: LanguageModelV3Usage['inputTokens'],
  raw: Record<string, unknown>,
): LanguageModelV3Usage['inputTokens'] {
  const cacheRead =
    countIn(raw, 'num_cached_tokens') ??
    countIn(raw['prompt_token_details'], 'cached_tokens') ??
    countIn(raw, 'cached_tokens');
  const { total = 0 } = input;
  if (input.cacheRead || !cacheRead || cacheRead > total) return input;
  return { ...input, cacheRead, noCache: total - cacheRead };
}

/**
 * Returns the number of reasoning tokens that `completion` does not include, which is the difference to the
 * total. Without a total, reasoning counts as missing if it is larger than `completion`.
 */
function leftOut(raw: Record<string, unknown>, completion: number): number {
  const reasoning = countIn(raw['completion_tokens_details'], 'reasoning_tokens');
  const total = countIn(raw, 'total_tokens');
  const prompt = countIn(raw, 'prompt_tokens');
  if (total === undefined || prompt === undefined) {
    return reasoning !== undefined && reasoning > completion ? reasoning : 0;
  }
  return Math.min(Math.max(0, total - prompt - completion), reasoning ?? Infinity);
}

/** Reads the tokens that were cached for one hour, in the formats of Anthropic and of Bedrock. */
function writtenForAnHour({
  cache_creation: created,
  cacheDetails,
}: Record<string, unknown>): number | undefined {
  if (!Array.isArray(cacheDetails) || cacheDetails.length === 0)
    return countIn(created, 'ephemeral_1h_input_tokens');
  const hour: unknown = cacheDetails.find((detail) => isRecord(detail) && detail['ttl'] === '1h');
  return countIn(hour, 'inputTokens') ?? 0;
}

/** Reads the tokens of OpenAI's long cache, in the formats of its two APIs. */
function writtenFor12Hours(raw: Record<string, unknown>): number | undefined {
  const input = raw['input_tokens_details'] ?? raw['prompt_tokens_details'];
  return countIn(valueAt(input, ['cache_write_tokens_details']), 'ttl_12h_tokens');
}

function countIn(counts: unknown, name: string): number | undefined {
  const value = isRecord(counts) ? counts[name] : undefined;
  return Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : undefined;
}
