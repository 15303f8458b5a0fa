/** Finds the output limit of a model's middleware. Cadre cannot read it in advance, but an answer that is cut off shows it. */
import type { LanguageModelV3GenerateResult as Answer } from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';

/** The limit in the request bodies of providers. */
const LIMIT = /"max_?(?:output|completion)?_?tokens":\s*(\d+)/i;

/** Notes the limit in the answer to a request without one. If the provider got none either, its default has applied. */
export function noteMiddlewareLimit(answer: Answer): Answer {
  if (answer.finishReason.unified !== 'length') return answer;
  const { body } = answer.request ?? {};
  const limit =
    body === undefined
      ? answer.usage.outputTokens.total
      : LIMIT.exec(typeof body === 'string' ? body : JSON.stringify(body))?.[1];
  if (limit === undefined) return answer;
  const cadre = { ...answer.providerMetadata?.['cadre'], limit: Number(limit) };
  return { ...answer, providerMetadata: { ...answer.providerMetadata, cadre } };
}

export function readMiddlewareLimit({ providerMetadata }: Answer): number | undefined {
  return valueAt(providerMetadata, ['cadre', 'limit']) as number | undefined;
}
