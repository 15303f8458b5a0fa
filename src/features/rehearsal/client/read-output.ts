import { parseJson } from '../../../core/values/json';
import { removeFence } from '../../../core/text/remove-fence';
import type { CallAnswer } from '../call/types';

/** The first key of each field of a structured output. */
export const OUTPUT = 'output';

/** Returns the structured output of an answer, or undefined if it has tool calls or a plain text. */
export function readOutput({ text, toolCalls }: CallAnswer): object | undefined {
  const value = toolCalls.length === 0 ? parseJson(removeFence(text)) : undefined;
  return typeof value === 'object' && value !== null ? value : undefined;
}
