import type { LanguageModelV3CallOptions, SharedV3ProviderOptions } from '@ai-sdk/provider';
import { mergeProviderOptions } from './provider-options';

export const REASONING_EFFORTS = ['none', 'minimal', 'low', 'medium', 'high', 'xhigh', 'max'] as const;

/**
 * Amount of reasoning before a model answers. A model gets the nearest value that Cadre's table of models lists for it,
 * also for an effort in `providerOptions`. If two are equally near, it gets the one nearer to `medium`.
 *
 * - A model that always thinks gets its lowest effort instead of `none`. A model that takes no effort gets none.
 * - Gemini gets at most `high`.
 * - If the table lists no efforts for a model, the value is not corrected. Bedrock, Vertex and Azure's Chat Completions
 *   then get no `reasoningEffort`, so set the effort in `providerOptions`.
 * - From GPT-5.4 on, Chat Completions refuses an effort together with tools, so Azure gets none. Use its Responses API.
 */
export type ReasoningEffort = (typeof REASONING_EFFORTS)[number];

/**
 * Returns the provider options that set `effort` for `model` (`provider/model`). `byName`: true if the model
 * was given by name and not as an object. The result is part of the key of a recorded call, so it must not change.
 * `withSupportedEffort` fits it to the model.
 */
export function effortOptions(
  model: string,
  effort: ReasoningEffort,
  byName: boolean,
): SharedV3ProviderOptions {
  const provider = model.slice(0, model.indexOf('/'));
  switch (provider) {
    case 'anthropic':
      if (effort === 'none') return { anthropic: { thinking: { type: 'disabled' } } };
      return { anthropic: { effort: effort === 'minimal' ? 'low' : effort } };
    case 'google':
      if (byName) {
        const highest = effort === 'xhigh' || effort === 'max';
        return { openaiCompatible: { reasoningEffort: highest ? 'high' : effort } };
      }
      if (effort === 'none') return { google: { thinkingConfig: { thinkingBudget: 0 } } };
      return {
        google: {
          thinkingConfig: { thinkingLevel: effort === 'xhigh' || effort === 'max' ? 'high' : effort },
        },
      };
    case 'openai':
    case 'azure':
      return { [provider]: { reasoningEffort: effort } };
    default:
      return { openaiCompatible: { reasoningEffort: effort } };
  }
}

/** Translates the option `reasoning` of AI SDK 7 for a model that is given by its name. Provider options win over it. */
export function withReasoningOption(
  request: LanguageModelV3CallOptions,
  model: string,
): LanguageModelV3CallOptions {
  const effort = REASONING_EFFORTS.find((one) => one === Reflect.get(request, 'reasoning'));
  if (effort === undefined) return request;
  const providerOptions = mergeProviderOptions(effortOptions(model, effort, true), request.providerOptions);
  return { ...request, providerOptions: providerOptions ?? {} };
}
