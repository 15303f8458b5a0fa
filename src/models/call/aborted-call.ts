/** Estimates the usage of a call that was aborted or has failed. Providers report usage only at the end of an answer. */
import { Buffer } from 'node:buffer';
import type { LanguageModelV3StreamPart } from '@ai-sdk/provider';
import type { Amount, ModelUsage } from '../../core/budget/usage';
import type { Price } from '../cost/price-file';
import { usageOf } from '../cost/prices';

/** English has about four bytes per token. Code and other languages have fewer. */
const BYTES_PER_TOKEN = 3;
/** Allowance for output that Cadre has not seen: hidden reasoning, or an answer that is not streamed. */
const HIDDEN_TOKENS_PER_SECOND = 300;

/** The request of an aborted call, and its progress. */
export interface AbortedCall {
  readonly model: string;
  readonly price: Price | undefined;
  /** Size of the request without its files. */
  readonly inputBytes: number;
  readonly fileTokens: number;
  /** True if the call may write to the long cache. */
  readonly forAnHour?: boolean;
  /** Size of the output that has arrived. */
  readonly outputBytes: number;
  readonly elapsedMs: number;
}

/** Returns the estimate, which never exceeds `reserved`. */
export function estimateAborted(call: AbortedCall, reserved: Amount): ModelUsage {
  const input = Math.ceil(call.inputBytes / BYTES_PER_TOKEN) + call.fileTokens;
  const seen = Math.ceil(call.outputBytes / BYTES_PER_TOKEN);
  const hidden = Math.ceil((call.elapsedMs / 1000) * HIDDEN_TOKENS_PER_SECOND);
  const inputTokens = Math.min(input, reserved.tokens);
  const outputTokens = Math.min(seen + hidden, reserved.tokens - inputTokens);
  // The provider has not reported what it had cached, so the input counts as a write to its cache.
  const writes = { cacheWriteTokens: inputTokens, cacheWrite1hTokens: call.forAnHour ? inputTokens : 0 };
  const usage = usageOf(call.model, { inputTokens, ...writes, outputTokens }, call.price);
  return { ...usage, microUsd: Math.min(usage.microUsd, reserved.microUsd), unseen: 1 };
}

/** Returns the size of the output in a part of a stream. */
export function countOutputBytes(part: LanguageModelV3StreamPart): number {
  return 'delta' in part ? Buffer.byteLength(part.delta) : 0;
}
