/**
 * Records output that the server could not parse, in a conversation without a transcript. A retry then finds the
 * repaired answer. Without the record it would send the first request again, and could get another result.
 */
import type { LanguageModelV3GenerateResult as Answer } from '@ai-sdk/provider';
import { CadreError } from '../../core/errors/failures';
import { isUnparsable } from './model-failure';

/** Returns an empty answer that holds the message of `error`. Throws errors with other causes. */
export function recordUnparsable(error: unknown): Answer {
  if (!isUnparsable(error)) throw error;
  return {
    content: [],
    finishReason: { unified: 'error', raw: undefined },
    usage: {
      inputTokens: { total: undefined, noCache: undefined, cacheRead: undefined, cacheWrite: undefined },
      outputTokens: { total: undefined, text: undefined, reasoning: undefined },
    },
    providerMetadata: { cadre: { unparsable: error.message } },
    warnings: [],
  };
}

/** Throws the error that {@link recordUnparsable} has stored in `answer`. Returns other answers. */
export function throwIfUnparsable(answer: Answer, model: string): Answer {
  const message = answer.providerMetadata?.['cadre']?.['unparsable'];
  if (typeof message !== 'string') return answer;
  throw new CadreError('ModelOutputInvalid', message, { details: { model } });
}
