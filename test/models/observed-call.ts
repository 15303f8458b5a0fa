import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { Call } from '../../src/activities/calls/call';
import type { ModelUsage } from '../../src/core/usage';
import { outputTokensFor } from '../../src/models/cost/output-tokens';
import { recordedModel } from '../../src/models/recorded-model';

export interface ObservedCall extends Pick<Call<unknown>, 'request' | 'reserves'> {
  readonly usage: ModelUsage | undefined;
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
  const ignore = (): void => undefined;
  const context = { calls, signal: new AbortController().signal, stream: ignore };
  const hooks = { onCall: ignore, onMake: ignore, onAnswer: ignore };
  const watch = { ...hooks, stream, maxOutputTokens: () => outputTokensFor(name) };
  await (await recordedModel(model, name, context, watch)).doGenerate(options);
  return seen[0] as ObservedCall;
}
