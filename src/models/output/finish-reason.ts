import type { LanguageModelV3FinishReason, LanguageModelV3GenerateResult } from '@ai-sdk/provider';

/** Documented finish reasons that the AI SDK does not know, by the beginning of their name. */
const DOCUMENTED: Readonly<Record<string, LanguageModelV3FinishReason['unified']>> = {
  eos: 'stop',
  end_turn: 'stop',
  stop_sequence: 'stop',
  compaction: 'stop',
  pause_turn: 'stop',
  model_length: 'length',
  max_tokens: 'length',
  content_filter: 'content-filter',
  safety: 'content-filter',
  sensitive: 'content-filter',
};

/**
 * Returns `answer` with a finish reason that the AI SDK knows. Throws if the answer ended with an error or
 * for an unknown reason, since it may be incomplete.
 */
export function finished(answer: LanguageModelV3GenerateResult): LanguageModelV3GenerateResult {
  const { unified, raw } = answer.finishReason;
  if (unified !== 'other' && unified !== 'error') return answer;
  // Older models do not pass on the provider's reason.
  if (unified === 'other' && raw === undefined) return answer;
  const known = Object.keys(DOCUMENTED).find((reason) => raw?.toLowerCase().startsWith(reason));
  const reason = known === undefined ? undefined : DOCUMENTED[known];
  if (reason !== undefined) return { ...answer, finishReason: { unified: reason, raw } };
  const why = raw === undefined ? 'with an error' : `with the finish reason "${raw}"`;
  // Status 200, because the provider started to answer and may have charged for the call.
  throw Object.assign(new Error(`the answer is not complete: it ended ${why}`), { statusCode: 200 });
}
