/** A delegate may write its report next to a tool call, and end with a few words. Its caller then needs both texts. */
import type { StepTranscript } from '../loop/transcript';
import { readAnswerText } from '../output/answer-text';

/** Returns `last` after the longer texts that the model has written next to its tool calls. */
export function addEarlierTexts({ messages, view, state }: StepTranscript, last: string): string {
  // A later attempt lacks the messages that a summary has replaced.
  const start = Math.max(view.opening, view.summary?.until ?? 0, state.rejectedAt ?? 0);
  const texts = messages.slice(start).flatMap(({ role, content }) => {
    if (role !== 'assistant' || typeof content === 'string') return [];
    const hasCall = content.some((part) => part.type === 'tool-call' && !part.providerExecuted);
    return hasCall ? readAnswerText(content).trim() : [];
  });
  const longer = [...new Set(texts)].filter(({ length }) => length > last.trim().length);
  return longer.length === 0 ? last : [...longer, last].join('\n\n').trim();
}
