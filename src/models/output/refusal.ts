import type { LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';

/** Finish reason of an answer in which the model refuses. The text gives the reason. */
export const REFUSAL = 'refusal';

/**
 * Returns the text of a refusal in a response or stream event of OpenAI's APIs, which the AI SDK drops or
 * reports as filtered content. Returns an empty string if there is none.
 */
export function refusalIn(sent: unknown): string {
  if (!isRecord(sent)) return '';
  const { type, delta, choices, output } = sent;
  if (type === 'response.refusal.delta') return textOf(delta);
  // Plain loops, because this runs for each piece of each answer.
  let text = '';
  for (const choice of recordsOf(choices)) text += refusalOf(choice['delta']) + refusalOf(choice['message']);
  for (const { content } of recordsOf(output)) for (const part of recordsOf(content)) text += refusalOf(part);
  return text;
}

function refusalOf(said: unknown): string {
  return isRecord(said) ? textOf(said['refusal']) : '';
}

function recordsOf(value: unknown): Record<string, unknown>[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}

/** Returns an answer with the text of a refusal. */
export function refusalAnswer(
  refusal: string,
  answer: Omit<LanguageModelV3GenerateResult, 'content' | 'finishReason'>,
): LanguageModelV3GenerateResult {
  return {
    ...answer,
    content: [{ type: 'text', text: refusal }],
    finishReason: { unified: 'content-filter', raw: REFUSAL },
  };
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
