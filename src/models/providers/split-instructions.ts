/** Separates the instructions that many requests share from the paragraphs that Cadre adds for one user or one call. */
import type { LanguageModelV3Prompt } from '@ai-sdk/provider';
import { LAST_CALL_RULE } from '../loop/instructions';
import { MEMORY_RULE } from '../memory/memory-paragraph';

/** The starts of the changing paragraphs, in their order in the instructions. */
const CHANGING = [MEMORY_RULE, LAST_CALL_RULE] as const;
const SEPARATOR = '\n\n';

export interface SplitInstructions {
  /** The prompt with a separate system message for the changing paragraphs. No text is added or removed. */
  readonly prompt: LanguageModelV3Prompt;
  /** The texts of the first messages, which have the shared instructions. */
  readonly shared: readonly string[];
}

/** With `keepsMessages`, a message with changing paragraphs stays whole, and counts as shared. */
export function splitInstructions(prompt: LanguageModelV3Prompt, keepsMessages = false): SplitInstructions {
  const shared: string[] = [];
  for (const [index, message] of prompt.entries()) {
    if (message.role !== 'system' || CHANGING.some((start) => message.content.startsWith(start))) break;
    const { content } = message;
    const end = CHANGING.map((start) => content.indexOf(SEPARATOR + start)).find((found) => found > 0);
    shared.push(content.slice(0, end));
    if (end === undefined || keepsMessages) continue;
    const halves = [content.slice(0, end), content.slice(end)].map((half) => ({ ...message, content: half }));
    return { prompt: prompt.toSpliced(index, 1, ...halves), shared };
  }
  return { prompt, shared };
}
