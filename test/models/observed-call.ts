import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { Call, RecordedCalls } from '../../src/activities/calls/call';
import type { ModelUsage } from '../../src/core/budget/usage';
import { callForFramework } from '../../src/models/frameworks/framework-call';
import { priceOf } from '../../src/models/cost/prices';

export interface ObservedCall extends Pick<Call<unknown>, 'request' | 'reserves'> {
  readonly usage: ModelUsage | undefined;
}

interface CallSettings {
  readonly calls: RecordedCalls;
  readonly stream?: boolean;
  readonly outputTokens?: number;
  readonly onText?: (text: string) => void;
  readonly warn?: (message: string) => void;
}

const ignore = (): void => undefined;

/** Prices and sends one call of `model`, through `calls`. */
export function callThrough(
  model: LanguageModelV3,
  name: string,
  options: LanguageModelV3CallOptions,
  { calls, stream = false, outputTokens, onText = ignore, warn = ignore }: CallSettings,
) {
  const log = { debug: ignore, info: ignore, warn, error: ignore };
  const context = { calls, signal: new AbortController().signal, stream: onText, decide: ignore, log };
  return callForFramework({ model, name, listed: priceOf(name), stream }, options, context, outputTokens);
}

/** Makes one recorded call of `model`. Returns the request of its key, its reservation and its usage. */
export async function observedCall(
  model: LanguageModelV3,
  name: string,
  options: LanguageModelV3CallOptions,
  stream = false,
): Promise<ObservedCall> {
  const seen: ObservedCall[] = [];
  const calls = {
    async run<Result>(call: Call<Result>): Promise<Result> {
      const result = await call.run();
      seen.push({ ...call, usage: call.usageOf?.(result) });
      return result;
    },
  };
  await callThrough(model, name, options, { calls, stream });
  return seen[0] as ObservedCall;
}
