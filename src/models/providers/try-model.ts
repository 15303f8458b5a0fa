import type {
  JSONSchema7,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  LanguageModelV3Prompt,
  LanguageModelV3ReasoningPart,
  LanguageModelV3TextPart,
  LanguageModelV3ToolCallPart,
} from '@ai-sdk/provider';
import { failureInfo } from '../../core/errors/failure-info';
import { isRecord, parseJson } from '../../core/values/json';
import { createAsk } from '../call/ask-model';
import { billedUsage } from '../cost/billed-usage';
import { modelFailure } from '../call/model-failure';
import { readAnswerText } from '../output/answer-text';
import { openModel } from './providers';
import type { Tokens } from '../cost/prices';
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
  readonly answer: LanguageModelV3GenerateResult;
}

/**
 * Requests one word from `name` (`provider/model`). The call is not part of a task and is not recorded, but
 * the provider charges for its few tokens. Throws ModelRefused, ModelUnavailable, ModelUnknown,
 * ModelKeyMissing.
 */
export function tryModel(name: string): Promise<Trial> {
  return asked(name, 'Answer with the word "ok".', { maxOutputTokens: OUTPUT_TOKENS });
}

/** Features that agents need from a model, besides text. */
export type Ability = 'tools' | 'schema';

const CITY: JSONSchema7 = {
  type: 'object',
  properties: { city: { type: 'string' } },
  required: ['city'],
  additionalProperties: false,
};

/**
 * Tests whether `name` can call a tool, or answer with JSON that matches a schema. Works like
 * {@link tryModel}, but never throws. Returns the problem, if there is one.
 */
export async function tryAbility(name: string, ability: Ability): Promise<string | undefined> {
  try {
    return await (ability === 'tools' ? tryTools(name) : trySchema(name));
  } catch (error) {
    return failureInfo(error).message;
  }
}

/** Requests a tool call, and sends its result back. Some hosts refuse only that second request. */
async function tryTools(name: string): Promise<string | undefined> {
  const question = 'What is the weather in Oslo? Call the tool "weather" to find out.';
  const options: Partial<LanguageModelV3CallOptions> = {
    tools: [{ type: 'function', name: 'weather', description: 'The weather of a city', inputSchema: CITY }],
  };
  const { answer } = await asked(name, question, options);
  const problem = toolProblem(answer);
  if (problem !== undefined) return problem;
  try {
    await asked(name, question, options, answerCalls(answer));
    return undefined;
  } catch (error) {
    return `the request with the tool's result failed: ${failureInfo(error).message}`;
  }
}

type AnswerPart = LanguageModelV3TextPart | LanguageModelV3ReasoningPart | LanguageModelV3ToolCallPart;

/** Returns the messages that an agent would add: the answer with its reasoning, and a result for each call. */
function answerCalls({ content }: LanguageModelV3GenerateResult): LanguageModelV3Prompt {
  const parts = content.flatMap(({ providerMetadata, ...part }): AnswerPart[] => {
    const options = omitUndefined({ providerOptions: providerMetadata });
    if (part.type === 'tool-call') return [{ ...part, ...options, input: parseJson(part.input, {}) }];
    return part.type === 'reasoning' || (part.type === 'text' && part.text !== '')
      ? [{ ...part, ...options }]
      : [];
  });
  const output = { type: 'text', value: 'Sunny' } as const;
  const results = parts
    .filter((part) => part.type === 'tool-call')
    .map(({ toolCallId, toolName }) => ({ type: 'tool-result' as const, toolCallId, toolName, output }));
  return [
    { role: 'assistant', content: parts },
    { role: 'tool', content: results },
  ];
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

async function trySchema(name: string): Promise<string | undefined> {
  const { answer } = await asked(
    name,
    'Which city is the capital of Norway? Answer with JSON: {"city": "..."}',
    {
      responseFormat: { type: 'json', name: 'answer', schema: CITY },
    },
  );
  return hasCity(readAnswerText(answer.content)) ? undefined : 'its answer does not match the schema';
}

function hasCity(json: string): boolean {
  const value = parseJson(json);
  return isRecord(value) && typeof value['city'] === 'string';
}

async function asked(
  name: string,
  text: string,
  options: Partial<LanguageModelV3CallOptions>,
  later: LanguageModelV3Prompt = [],
): Promise<Trial> {
  const model = await openModel(name);
  const began = performance.now();
  try {
    const answer = await createAsk(
      model,
      name,
    )({
      prompt: [{ role: 'user', content: [{ type: 'text', text }] }, ...later],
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
