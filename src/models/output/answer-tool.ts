/**
 * Lets a model use tools and answer with JSON on servers that do not support both in one request. Most
 * servers force the output to match the schema from the first token, so the model cannot call a tool and
 * invents the facts. Here the JSON answer is requested as the input of an additional tool.
 */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3FunctionTool,
  LanguageModelV3GenerateResult,
  LanguageModelV3Prompt,
} from '@ai-sdk/provider';
import { fixedWording, wording } from '../../util/wording';

/** Asks a model for one answer. */
export type Ask = (params: LanguageModelV3CallOptions) => PromiseLike<LanguageModelV3GenerateResult>;

export const ANSWER_DESCRIPTION = fixedWording(
  'Gives your answer. Call it last and alone, when you need no other tool any more.',
);

/** Providers that support a schema and tools in one request. */
const TAKES_BOTH = /^(openai|azure|gateway)\b|\banthropic\b/;

/**
 * Wraps `ask`: if a request has both tools and a JSON schema, the model gives the JSON as the input of an
 * additional tool.
 */
export function withAnswerTool(provider: string, ask: Ask): Ask {
  if (TAKES_BOTH.test(provider)) return ask;
  return async (params) => {
    const { responseFormat, tools = [], ...rest } = params;
    if (responseFormat?.type !== 'json' || tools.length === 0) return ask(params);
    const names = new Set(tools.map((tool) => tool.name));
    let name = 'answer';
    while (names.has(name)) name += '_';
    const answer = await ask({
      ...rest,
      prompt: withRule(rest.prompt, name),
      tools: [...tools, answerTool(name, responseFormat.schema)],
    });
    return asText(answer, name);
  };
}

/** Returns the name of the tool that takes the answer, or undefined if the request has none. */
export function answerToolOf({ tools = [] }: LanguageModelV3CallOptions): string | undefined {
  return tools.find((tool) => tool.type === 'function' && tool.providerOptions?.['cadre'] !== undefined)
    ?.name;
}

function answerTool(
  name: string,
  schema: LanguageModelV3FunctionTool['inputSchema'] = { type: 'object' },
): LanguageModelV3FunctionTool {
  return {
    type: 'function',
    name,
    description: ANSWER_DESCRIPTION,
    inputSchema: schema,
    providerOptions: { cadre: { answer: true } },
  };
}

function withRule(prompt: LanguageModelV3Prompt, name: string): LanguageModelV3Prompt {
  const rule = wording(
    `Use the other tools first for what you do not know. Then give the JSON as the input of the tool "${name}".`,
  );
  const [first, ...others] = prompt;
  if (first?.role !== 'system') return [{ role: 'system', content: rule }, ...prompt];
  return [{ ...first, content: `${first.content}\n\n${rule}` }, ...others];
}

/**
 * Turns the input of the answer tool into the text of the answer. If the model called other tools at the same
 * time, the answer is dropped, since it cannot contain their results.
 */
function asText(answer: LanguageModelV3GenerateResult, name: string): LanguageModelV3GenerateResult {
  const { content, finishReason } = answer;
  const others = content.filter((part) => part.type !== 'tool-call' || part.toolName !== name);
  if (others.length === content.length) return answer;
  if (others.some((part) => part.type === 'tool-call' && part.providerExecuted !== true))
    return { ...answer, content: others };
  const given = content.find((part) => part.type === 'tool-call' && part.toolName === name);
  const text = given?.type === 'tool-call' ? given.input : '';
  return {
    ...answer,
    content: [...others.filter(({ type }) => type !== 'text'), { type: 'text', text }],
    finishReason: finishReason.unified === 'tool-calls' ? { ...finishReason, unified: 'stop' } : finishReason,
  };
}
