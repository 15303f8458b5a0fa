/** Reads the service tier from requests and answers. Tiers have the names `standard`, `flex`, `priority` and `ultrafast`. */
import type { MetadataExtractor } from '@ai-sdk/openai-compatible';
import type { SharedV3ProviderMetadata, SharedV3ProviderOptions } from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';

export const SERVICE_TIERS = ['flex', 'priority', 'ultrafast'] as const;
export type ServiceTier = (typeof SERVICE_TIERS)[number] | 'standard';

/** Keys of the options that a provider reads in addition to its own. */
const OPTION_KEYS: Readonly<Record<string, readonly string[]>> = {
  azure: ['openai'],
  gateway: ['openai', 'anthropic', 'google', 'vertex'],
  google: ['vertex'],
  vertex: ['anthropic', 'google'],
  googleVertex: ['anthropic', 'vertex', 'google'],
  bedrock: ['anthropic'],
  'amazon-bedrock': ['amazonBedrock', 'bedrock'],
  'bedrock-mantle': ['openai', 'anthropic'],
};

/** Returns the tier that `options` request for the model `name` (`provider/model`). */
export function requestedTier(name: string, options: SharedV3ProviderOptions = {}): ServiceTier {
  const provider = name.slice(0, name.indexOf('/'));
  const tiers = [provider, ...(OPTION_KEYS[provider] ?? [])].map((key) => {
    const { serviceTier, service_tier, sharedRequestType, speed } = options[key] ?? {};
    return tierOf(serviceTier ?? service_tier ?? sharedRequestType ?? speed);
  });
  return tiers.find((tier) => tier !== undefined) ?? 'standard';
}

/** Returns the tier that served an answer, or undefined if the provider does not report it. */
export function reportedTier(metadata: SharedV3ProviderMetadata = {}): ServiceTier | undefined {
  const tiers = Object.values(metadata).map((fields) => {
    const tier = valueAt(fields, ['serviceTier']);
    // Anthropic's `serviceTier` is prepaid capacity, so only its speed counts.
    if (valueAt(fields, ['usage', 'output_tokens']) !== undefined)
      return tierOf(valueAt(fields, ['usage', 'speed']));
    // In order: Bedrock, OpenAI and Gemini, Vertex.
    return tierOf(valueAt(tier, ['type']) ?? tier ?? valueAt(fields, ['usageMetadata', 'trafficType']));
  });
  return tiers.find((tier) => tier !== undefined);
}

/** Adds the tier of Chat Completions answers, which the AI SDK drops, to the metadata that `extractor` reads. */
export function withReportedTier(extractor: MetadataExtractor, provider: string): MetadataExtractor {
  const addTier = (metadata: SharedV3ProviderMetadata | undefined, serviceTier: unknown) =>
    typeof serviceTier === 'string' ? { ...metadata, [provider]: { serviceTier } } : metadata;
  return {
    extractMetadata: async (answer) =>
      addTier(await extractor.extractMetadata(answer), valueAt(answer.parsedBody, ['service_tier'])),
    createStreamExtractor: () => {
      const stream = extractor.createStreamExtractor();
      let tier: unknown;
      return {
        processChunk: (chunk) => {
          tier = valueAt(chunk, ['service_tier']) ?? tier;
          stream.processChunk(chunk);
        },
        buildMetadata: () => addTier(stream.buildMetadata(), tier),
      };
    },
  };
}

function tierOf(value: unknown): ServiceTier | undefined {
  if (typeof value !== 'string') return undefined;
  const name = value.toLowerCase().replace(/^on_demand_/, '');
  return name === 'fast' ? 'priority' : (SERVICE_TIERS.find((tier) => tier === name) ?? 'standard');
}
