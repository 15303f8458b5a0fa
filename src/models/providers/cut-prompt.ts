/**
 * Detects a prompt that Ollama has cut without an error. Since 0.32, it keeps half of its window.
 * A whole prompt can have that size too, so the text must also be too long for the reported tokens.
 */
import type { LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { withoutReasoning } from '../../storage/transcript/reasoning';
import { splitFiles } from '../file-tokens/split-files';

/** Upper bound for characters per token. Text has about 4 and rarely more than 6. */
export const CHARACTERS_PER_TOKEN_MAXIMUM = 8;
/** Ollama also keeps the first tokens of the prompt (`num_keep`), which adds up to this number. */
const KEPT_TOKENS = 16;
/** Common windows and their halves are multiples of this number. */
const WINDOW_STEP = 1024;
/** Matches a piece of text that needs about one token or more. */
const TOKEN = /[a-z]{1,14}|\p{sc=Han}{1,2}|[\p{L}\p{M}]{1,5}|\p{N}{1,3}|[^\s\p{L}\p{N}]{1,16}/giu;
/** Allows for tokenizers that join some of these pieces. */
const MARGIN = 1.25;

/** `read`: the input tokens that the server has reported. `window`: undefined if it is unknown, as with a model object. */
export function isCutPrompt(
  { prompt, tools = [] }: LanguageModelV3CallOptions,
  read: number,
  window: number | undefined,
): boolean {
  // Older versions keep the whole window, or one token less.
  const excess = window === undefined ? (read + 1) % WINDOW_STEP : read - window / 2;
  const hasCutSize = excess <= KEPT_TOKENS;
  if (window === undefined ? !hasCutSize || read + 1 < WINDOW_STEP : excess < 0) return false;
  const text = listTexts([splitFiles(prompt.flatMap(withoutReasoning)).text, tools]).join(' ');
  if (!hasCutSize && text.length < read * CHARACTERS_PER_TOKEN_MAXIMUM) return false;
  return (text.match(TOKEN)?.length ?? 0) > read * MARGIN;
}

/** Fields that a model's template does not show. */
const HIDDEN_FIELDS: readonly string[] = ['type', 'toolCallId', 'providerOptions', '$schema', 'pattern'];

function listTexts(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([field, one]) =>
    HIDDEN_FIELDS.includes(field) ? [] : listTexts(one),
  );
}
