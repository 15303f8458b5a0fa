import type { SharedV3ProviderOptions } from '@ai-sdk/provider';
import { CadreError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';

/** Options that the AI SDK passes to providers, by provider: `{ openai: { serviceTier: 'flex' } }`. */
export type ProviderOptions = SharedV3ProviderOptions;

/** Throws ConfigInvalid unless `options` is undefined or has one object per provider. */
export function checkProviderOptions(owner: string, options: unknown): void {
  if (options === undefined || (isRecord(options) && Object.values(options).every(isRecord))) return;
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`providerOptions\` of ${owner} to have one object per provider, such as { openai: { serviceTier: 'flex' } }, got ${shownJson(options)}`,
  );
}

/** Merges options at every depth. Values of `overrides` win. */
export function mergeProviderOptions(
  base: ProviderOptions | undefined,
  overrides: ProviderOptions | undefined,
): ProviderOptions | undefined {
  return merge(base, overrides) as ProviderOptions | undefined;
}

function merge(base: unknown, override: unknown): unknown {
  if (override === undefined) return base;
  if (!isRecord(base) || !isRecord(override)) return override;
  const merged = Object.entries(override).map(([key, value]) => [key, merge(base[key], value)]);
  return { ...base, ...Object.fromEntries(merged) };
}
