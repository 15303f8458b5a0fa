import type { LanguageModelV3CallOptions, SharedV3ProviderOptions } from '@ai-sdk/provider';
import { mergeProviderOptions } from './provider-options';

/**
 * Amount of reasoning before a model answers. If a model does not support a value, it gets the nearest
 * one.
 */
export const REASONING_EFFORTS = ['none', 'minimal', 'low', 'medium', 'high', 'xhigh', 'max'] as const;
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
