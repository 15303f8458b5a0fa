/**
 * Leaves earlier reasoning out of the requests to a host that refuses its field, as Groq, Cerebras and Mistral do.
 * Unlike the repairs in `history-repairs.ts`, this marks no answer: the next model of the conversation may require the field.
 */
import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { withoutReasoning } from '../../storage/transcript/reasoning';
import type { Ask } from '../output/answer-tool';
import { ADD_REASONING, readErrorText } from './history-repairs';

/** A message's field. The request's own `reasoning` sets the effort. */
const FIELD = String.raw`(?:reasoning_content|reasoning_details|messages\W+\d.{0,60}\breasoning\b)`;
const REFUSED = '(?:unsupported|unknown|unrecognized|unexpected|not (?:supported|permitted|allowed))';
const REFUSAL = new RegExp(`${FIELD}.{0,60}${REFUSED}|${REFUSED}.{0,60}${FIELD}`, 'i');

/** Opened models that have refused the field. The same name at another address is another model. */
const refusing = new WeakSet<LanguageModelV3>();

/** Wraps `ask`: repeats a refused request without reasoning. If that works, later requests have none either. */
export function withoutRefusedReasoning(model: LanguageModelV3, ask: Ask): Ask {
  return async (params) => {
    const omits = refusing.has(model);
    try {
      return await ask(omits ? removeReasoning(params) : params);
    } catch (error) {
      const text = readErrorText(error);
      // A gateway may have moved the model to a host that requires the field.
      if (omits && ADD_REASONING.refusal.test(text)) {
        refusing.delete(model);
        return ask(params);
      }
      // A cassette may replay this refusal even for a request without reasoning.
      if (!REFUSAL.test(text)) throw error;
      const answer = await ask(removeReasoning(params));
      refusing.add(model);
      return answer;
    }
  };
}

function removeReasoning(params: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  return { ...params, prompt: params.prompt.flatMap(withoutReasoning) };
}
