import type { SharedV3ProviderOptions } from '@ai-sdk/provider';
import { CadreError } from '../../core/errors/failures';
import { isRecord, shownJson } from '../../core/values/json';

/**
 * Options that the AI SDK passes to providers, by provider: `{ openai: { serviceTier: 'flex' } }`.
 *
 * OpenAI's Responses API gets `store: false`, so that a conversation does not depend on answers that expire.
 * - To store answers, set `openai.store` to true here. A default in the middleware of a model has no effect.
 * - OpenAI's default applies with `previousResponseId` or `conversation`, and if a model object uses OpenAI's MCP, code
 *   interpreter, file search or image tool.
 * - If a stored answer has expired, Cadre sends the messages in full. The model then lacks the earlier reasoning, and
 *   the results of OpenAI's own tools.
 *
 * Claude refuses its earlier reasoning if the instructions, tools or messages before it have changed. Cadre then sends
 * the request without that reasoning. To fail instead, set `anthropic.thinking.blockBinding.prefixMismatchBehavior`
 * to `'error'`.
 */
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
