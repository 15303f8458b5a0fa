import type {
  JSONSchema7,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
} from '@ai-sdk/provider';
import { isRecord, parseJson } from '../../core/values/json';
import { createAsk } from '../ask-model';
import { billedUsage } from '../cost/billed-usage';
import { modelFailure } from '../model-failure';
import { openModel } from './providers';
import type { Tokens } from '../prices';
import { countTokens } from '../call/price-call';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Time limit in ms. A local server may have to load the model first. */
const TIME_LIMIT = 60_000;
/** Output limit for one word. A reasoning model may use this much before it answers. */
const OUTPUT_TOKENS = 256;
/** Output limit for a tool call. Models reason longer before one. */
const OUTPUT_TOKENS_MORE = 4096;

const UNSAID = { inputTokens: 0, outputTokens: 0 } as const;

/** Result of {@link tryModel}. */
export interface Trial {
  readonly milliseconds: number;
  readonly tokens: Tokens;
}

/**
 * Requests one word from `name` (`provider/model`). The call is not part of a task and is not recorded, but
 * the provider charges for its few tokens. Throws ModelRefused, ModelUnavailable, ModelUnknown,
 * ModelKeyMissing.
 */
export async function tryModel(name: string): Promise<Trial> {
  const { answer: _answer, ...trial } = await asked(name, 'Answer with the word "ok".', {
    maxOutputTokens: OUTPUT_TOKENS,
  });
  return trial;
}

/** Features that agents need from a model, besides text. */
export type Ability = 'tools' | 'schema';

/** Result for one feature. `problem` is the reason if it does not work. */
export interface AbilityTrial extends Partial<Trial> {
  readonly problem?: string;
}

const CITY: JSONSchema7 = {
  type: 'object',
  properties: { city: { type: 'string' } },
  required: ['city'],
  additionalProperties: false,
};

/**
 * Tests whether `name` can call a tool, or answer with JSON that matches a schema. Works like
 * {@link tryModel}, but never throws.
 */
export async function tryAbility(name: string, ability: Ability): Promise<AbilityTrial> {
  try {
    const { answer, ...trial } = await (ability === 'tools'
      ? asked(name, 'What is the weather in Oslo? Call the tool "weather" to find out.', {
          tools: [
            { type: 'function', name: 'weather', description: 'The weather of a city', inputSchema: CITY },
          ],
        })
      : asked(name, 'Which city is the capital of Norway? Answer with JSON: {"city": "..."}', {
          responseFormat: { type: 'json', name: 'answer', schema: CITY },
        }));
    const problem = ability === 'tools' ? toolProblem(answer) : schemaProblem(answer);
    return { ...trial, ...omitUndefined({ problem }) };
  } catch (error) {
    return { problem: error instanceof Error ? error.message : String(error) };
  }
}

function toolProblem({ content, finishReason }: LanguageModelV3GenerateResult): string | undefined {
  const call = content.find((part) => part.type === 'tool-call');
  if (call === undefined) {
    return finishReason.unified === 'length'
      ? 'it was cut off before it called the tool'
      : 'it called no tool';
  }
  return call.toolName === 'weather' && hasCity(call.input)
    ? undefined
    : 'it called the tool with a wrong input';
}

function schemaProblem({ content }: LanguageModelV3GenerateResult): string | undefined {
  const text = content.map((part) => (part.type === 'text' ? part.text : '')).join('');
  return hasCity(text) ? undefined : 'its answer does not match the schema';
}

function hasCity(json: string): boolean {
  const value = parseJson(json);
  return isRecord(value) && typeof value['city'] === 'string';
}

async function asked(
  name: string,
  text: string,
  options: Partial<LanguageModelV3CallOptions>,
): Promise<Trial & { readonly answer: LanguageModelV3GenerateResult }> {
  const model = await openModel(name);
  const began = performance.now();
  try {
    const answer = await createAsk(
      model,
      name,
    )({
      prompt: [{ role: 'user', content: [{ type: 'text', text }] }],
      maxOutputTokens: OUTPUT_TOKENS_MORE,
      abortSignal: AbortSignal.timeout(TIME_LIMIT),
      ...options,
    });
    const tokens = countTokens(billedUsage(answer.usage), UNSAID);
    return { milliseconds: performance.now() - began, tokens, answer };
  } catch (error) {
    throw modelFailure(error, name);
  }
}
