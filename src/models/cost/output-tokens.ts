/** Default limits for the output tokens of one answer. */
import { baseModel } from '../providers/base-model';

/**
 * Limit for models that reason. Reasoning counts as output, and providers recommend at least 25,000 tokens
 * for it.
 */
const REASONING = 32_000;
const OTHERS = 4096;
/** Highest limit that all reasoning models accept. */
const MAXIMUM = 64_000;

/** Providers whose current models reason, also through OpenRouter. */
const REASONS = /^(?:openrouter\/)?(?:openai|anthropic|google|x-ai|deepseek|moonshotai|z-ai|minimax)\//;
/** Older models of these providers, which do not reason and have lower limits. */
const DOES_NOT = /\/(?:gpt-[34]|chatgpt|claude-(?:3|instant|2)|gemini-(?:1|2\.0|pro)|gemma|deepseek-chat)/;

/** Returns the default limit for `model` (`provider/model`). */
export function outputTokensFor(model: string): number {
  // The gateway spells two makers differently from OpenRouter.
  const routed = model.replace(/^gateway\/([xz])ai\//, '$1-ai/').replace(/^gateway\//, '');
  return isReasoningModel(routed) || isReasoningModel(baseModel(model).name) ? REASONING : OTHERS;
}

/**
 * Returns the value that replaces the default `limit` in the key of a record. Models on Bedrock, Vertex, Azure
 * and the gateway used to start at 4,096 tokens, and running steps must find the records with that limit.
 */
export function limitInKey(model: string, limit: number): number {
  const wasRaised = !isReasoningModel(model) && outputTokensFor(model) === REASONING;
  return wasRaised ? (limit * OTHERS) / REASONING : limit;
}

/** Returns true if the model reasons before it answers. */
export function isReasoningModel(model: string): boolean {
  return REASONS.test(model) && !DOES_NOT.test(model);
}

/** Returns the next limit after an answer was cut off at `limit`. */
export function moreOutputTokens(limit: number): number {
  return Math.max(limit, Math.min(MAXIMUM, 2 * limit));
}

/** Returns the limit for `model` after `doublings` answers were cut off. */
export function outputTokensAfter(model: string, doublings: number): number {
  return Math.min(MAXIMUM, outputTokensFor(model) * 2 ** doublings);
}
