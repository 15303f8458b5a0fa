import type { LanguageModelV3CallOptions, SharedV3Warning } from '@ai-sdk/provider';

/** The settings that Cadre adds to requests, as warnings and requests spell them. */
const ADDED: readonly RegExp[] = [
  /max.?(?:output.?)?tokens/i,
  /cache.?(?:control|point|breakpoint)/i,
  /\bstore\b/,
  /\bstrict/,
  /toolStreaming/,
  /includeRawChunks/,
];
/** Maximum number of recorded warnings per call. Some providers report one per message. */
const WARNINGS_MAXIMUM = 20;

/** Removes the provider's warnings about settings that Cadre has added to `request`. */
export function filterWarnings<Warned extends { readonly warnings: SharedV3Warning[] }>(
  warned: Warned,
  { maxOutputTokens, providerOptions, tools = [], prompt }: LanguageModelV3CallOptions,
): Warned {
  if (!warned.warnings?.length) return { ...warned, warnings: [] };
  const given = JSON.stringify([
    { maxOutputTokens },
    providerOptions,
    tools.map((tool) => tool.type === 'function' && [{ strict: tool.strict }, tool.providerOptions]),
    prompt.map((message) => message.providerOptions),
  ]);
  const added = ADDED.filter((setting) => !setting.test(given));
  const warnings = warned.warnings.filter((warning) => {
    const subject = 'feature' in warning ? warning.feature : JSON.stringify(warning);
    return !added.some((setting) => setting.test(subject));
  });
  return { ...warned, warnings: warnings.slice(0, WARNINGS_MAXIMUM) };
}
