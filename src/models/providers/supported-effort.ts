/**
 * Corrects the reasoning effort of a request when it is sent. `effortOptions` cannot do this, because its result
 * is part of the key of a recorded call, and must not change with the table of models.
 */
import type { JSONObject, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { type ModelFacts, modelFacts } from '../model-facts';
import { baseModel, cloudOf } from './base-model';
import { type ProviderOptions, mergeProviderOptions } from './provider-options';
import { REASONING_EFFORTS, type ReasoningEffort, effortOptions } from './reasoning-effort';

/**
 * Returns `options` with the nearest effort that the model `name` (`provider/model`) supports, in the option that
 * its host reads. Changes nothing if its efforts are unknown. `provider` is the id of the AI SDK's provider.
 */
export function withSupportedEffort(
  options: LanguageModelV3CallOptions,
  name: string,
  provider = '',
): LanguageModelV3CallOptions {
  const facts = modelFacts(name);
  const { providerOptions: given } = options;
  if (given === undefined || facts?.efforts === undefined) return options;
  const supported: Supported = (effort) => supportedEffort(name, effort);
  const forHost = hostOptions(options, name, provider, supported);
  const corrected = Object.entries(mergeProviderOptions(forHost, given) ?? {}).map(([key, fields]) => [
    key,
    key === 'anthropic'
      ? correctClaude(fields, facts, supported)
      : correctField(correctGemini(fields, name, supported), 'reasoningEffort', supported),
  ]);
  return { ...options, providerOptions: Object.fromEntries(corrected) };
}

/** Returns the effort to send in place of `effort`, or undefined if the model takes none. */
type Supported = (effort: ReasoningEffort) => ReasoningEffort | undefined;

/**
 * Returns the nearest effort that the model `name` supports, or undefined if it takes none. If two are equally
 * near, returns the one that is nearer to `medium`.
 */
export function supportedEffort(name: string, effort: ReasoningEffort): ReasoningEffort | undefined {
  const efforts = modelFacts(name)?.efforts;
  // OpenRouter turns an effort into a thinking budget for the models that take no effort.
  if (efforts === undefined || (efforts.length === 0 && name.startsWith('openrouter/'))) return effort;
  const distance = (one: ReasoningEffort, other: ReasoningEffort): number =>
    Math.abs(REASONING_EFFORTS.indexOf(one) - REASONING_EFFORTS.indexOf(other));
  return efforts.toSorted(
    (a, b) => distance(a, effort) - distance(b, effort) || distance(a, 'medium') - distance(b, 'medium'),
  )[0];
}

export function asEffort(value: unknown): ReasoningEffort | undefined {
  return REASONING_EFFORTS.find((effort) => effort === value);
}

function correctField(fields: JSONObject, field: string, supported: Supported): JSONObject {
  const { [field]: value, ...others } = fields;
  const asked = asEffort(value);
  if (asked === undefined) return fields;
  const effort = supported(asked);
  return effort === undefined ? others : { ...fields, [field]: effort };
}

function correctClaude(fields: JSONObject, facts: ModelFacts, supported: Supported): JSONObject {
  const { thinking, ...others } = fields;
  const lowest = supported('none') ?? 'none';
  // The AI SDK replaces `disabled` by `between_tools` for the models that have it.
  const mustThink = lowest !== 'none' && !facts.thinksBetweenTools;
  const isRefused = mustThink && isRecord(thinking) && thinking['type'] === 'disabled';
  return correctField(isRefused ? { effort: lowest, ...others } : fields, 'effort', supported);
}

/** Gemini 2.5 takes only budgets. These are the ones that Google's Chat Completions API uses for efforts. */
const GEMINI_BUDGETS: Partial<Record<ReasoningEffort, number>> = {
  none: 0,
  minimal: 1024,
  low: 1024,
  medium: 8192,
  high: 24_576,
};

function correctGemini(fields: JSONObject, name: string, supported: Supported): JSONObject {
  const { thinkingConfig } = fields;
  if (!isRecord(thinkingConfig)) return fields;
  const { thinkingLevel, thinkingBudget, ...others } = thinkingConfig;
  const asked = thinkingBudget === 0 ? 'none' : asEffort(thinkingLevel);
  const effort = asked && supported(asked);
  if (effort === undefined) return fields;
  const thinking =
    thinkingBudget || name.includes('gemini-2.5')
      ? { thinkingBudget: thinkingBudget || GEMINI_BUDGETS[effort] }
      : { thinkingLevel: effort };
  return { ...fields, thinkingConfig: { ...others, ...thinking } };
}

/** Models that refuse tools together with an effort in Chat Completions. */
const REFUSES_TOOLS_WITH_EFFORT = /\/gpt-(?:5\.[4-9]|[6-9])/;

/** Returns the effort in the option that a host's provider reads. `effortOptions` knows only the makers' options. */
function hostOptions(
  { providerOptions: given = {}, tools = [] }: LanguageModelV3CallOptions,
  name: string,
  provider: string,
  supported: Supported,
): ProviderOptions | undefined {
  const base = baseModel(name).name;
  // The providers of Vertex ignore `google` if there are options for `vertex`.
  const thinkingConfig = given['google']?.['thinkingConfig'];
  if (thinkingConfig !== undefined && given['vertex'] !== undefined) return { vertex: { thinkingConfig } };
  const asked = asEffort((given['openaiCompatible'] ?? given['azure'])?.['reasoningEffort']);
  if (asked === undefined) return undefined;
  const effort = supported(asked);
  // `openrouter` is OpenRouter's own provider. Models that are opened by name have `openrouter.chat`.
  if (provider === 'openrouter') {
    return given['openrouter']?.['reasoning'] === undefined
      ? { openrouter: { reasoning: { effort } } }
      : undefined;
  }
  if (effort === undefined || (cloudOf(name) === undefined && provider !== 'gateway')) return undefined;
  if (name.startsWith('amazon-bedrock/')) return converseOptions(given, base, effort);
  const isRefused = provider.endsWith('.chat') && tools.length > 0 && REFUSES_TOOLS_WITH_EFFORT.test(base);
  if (isRefused && effort !== 'none') return undefined;
  const atMaker = effortOptions(base, effort, false);
  // The AI SDK sends no effort for Bedrock's names of OpenAI models, which it does not know as reasoning models.
  const isRenamed = provider === 'bedrock-mantle.responses';
  return isRenamed ? mergeProviderOptions(atMaker, { openai: { forceReasoning: true } }) : atMaker;
}

/** Returns the effort for Bedrock's Converse API, whose option in the AI SDK starts at `low`. */
function converseOptions(
  given: ProviderOptions,
  base: string,
  effort: ReasoningEffort,
): ProviderOptions | undefined {
  const key = given['amazonBedrock'] === undefined ? 'bedrock' : 'amazonBedrock';
  const { reasoningConfig } = given[key] ?? {};
  if (isRecord(reasoningConfig) && reasoningConfig['maxReasoningEffort'] !== undefined) return undefined;
  if (effort !== 'none' && effort !== 'minimal')
    return { [key]: { reasoningConfig: { maxReasoningEffort: effort } } };
  const fields = base.startsWith('anthropic/')
    ? { thinking: { type: 'disabled' } }
    : { reasoning: { effort } };
  return { [key]: { additionalModelRequestFields: fields } };
}
