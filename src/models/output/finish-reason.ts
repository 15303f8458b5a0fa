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
  // Gemini's filters.
  model_armor: 'content-filter',
  blocklist: 'content-filter',
  prohibited_content: 'content-filter',
  spii: 'content-filter',
  recitation: 'content-filter',
  image_safety: 'content-filter',
  image_prohibited_content: 'content-filter',
  image_recitation: 'content-filter',
};

/**
 * Returns `answer` with a finish reason that the AI SDK knows. Throws if the answer ended with an error or
 * for an unknown reason, since it may be incomplete. `limit`: the output limit of the request.
 */
export function finished(
  answer: LanguageModelV3GenerateResult,
  limit = Infinity,
): LanguageModelV3GenerateResult {
  const { unified, raw } = answer.finishReason;
  if (unified !== 'other' && unified !== 'error') return answer;
  // Older models do not pass on the provider's reason, and Snowflake sends an empty one.
  if (unified === 'other' && !raw)
    return { ...answer, finishReason: { unified: inferReason(answer, limit), raw: undefined } };
  const reason = findDocumented(raw ?? '');
  if (reason !== undefined) return { ...answer, finishReason: { unified: reason, raw } };
  const why = raw === undefined ? 'with an error' : `with the finish reason "${raw}"`;
  // Status 200, because the provider started to answer and may have charged for the call.
  throw Object.assign(new Error(`the answer is not complete: it ended ${why}`), { statusCode: 200 });
}

export function isFilterReason(raw: string): boolean {
  return findDocumented(raw) === 'content-filter';
}

function findDocumented(raw: string): LanguageModelV3FinishReason['unified'] | undefined {
  return Object.entries(DOCUMENTED).find(([name]) => raw.toLowerCase().startsWith(name))?.[1];
}

/** With the reason `other`, the AI SDK would run no tool, and a cut-off text would count as whole. */
function inferReason(
  { content, usage }: LanguageModelV3GenerateResult,
  limit: number,
): LanguageModelV3FinishReason['unified'] {
  if ((usage.outputTokens.total ?? 0) >= limit) return 'length';
  return content.some((part) => part.type === 'tool-call' && !part.providerExecuted) ? 'tool-calls' : 'other';
}
