/**
 * Adapts OpenAI models. They use the Responses API, or Chat Completions if a server at another address does
 * not support the Responses API.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3Prompt,
  LanguageModelV3StreamPart,
} from '@ai-sdk/provider';
import { isRecord, valueAt } from '../../core/values/json';
import { strictSchema } from '../output/strict-schema';
import { isLlamaServer } from './local-server';
import { generateWithDefaults } from './missing-fields';

/** Options with which the caller decides what OpenAI stores. */
const STORAGE_OPTIONS = ['store', 'previousResponseId', 'conversation'] as const;
/** OpenAI's tools whose results the AI SDK can send back only as references to stored answers. */
const STORED_TOOLS = /^openai\.(?:mcp|code_interpreter|file_search|image_generation)$/;
/** The providers of the classes in OpenAI's package. Azure, Bedrock and `createOpenAI` give them other names. */
const WRAPS_ERRORS = /\.(?:responses|chat)$/;

/**
 * Returns `model` of the Responses API with requests that do not depend on stored answers, so that a conversation
 * can continue at any time. Reasoning then comes encrypted, and is sent back with the tool results.
 * `needsStorage`: returns true for a request that is left unchanged.
 */
export function withoutStorage(
  model: LanguageModelV3,
  needsStorage: (options: LanguageModelV3CallOptions) => boolean = () => false,
): LanguageModelV3 {
  const name = model.provider.includes('azure') ? 'azure' : 'openai';
  return withRequests(model, (options) => {
    const given = { ...options.providerOptions?.['openai'], ...options.providerOptions?.[name] };
    const isDecided = STORAGE_OPTIONS.some((option) => (given[option] ?? undefined) !== undefined);
    return isDecided || needsStorage(options) || hasApprovals(options)
      ? options
      : withOptions(options, { store: false }, name);
  });
}

/** Returns true if OpenAI may ask for an approval, or gets one. An approval refers to a stored request. */
function hasApprovals({ tools = [], prompt }: LanguageModelV3CallOptions): boolean {
  return (
    tools.some(
      (tool) =>
        tool.type === 'provider' &&
        tool.id === 'openai.mcp' &&
        (tool.args['requireApproval'] ?? 'never') !== 'never',
    ) ||
    prompt.some(
      ({ role, content }) => role === 'tool' && content.some(({ type }) => type === 'tool-approval-response'),
    )
  );
}

export function hasStoredTools({ tools = [] }: LanguageModelV3CallOptions): boolean {
  return tools.some((tool) => tool.type === 'provider' && STORED_TOOLS.test(tool.id));
}

/**
 * Returns the model with JSON schemas that OpenAI accepts. The AI SDK marks all schemas as strict, but OpenAI
 * refuses those that do not fit its strict mode. Such schemas are sent as not strict. Anthropic models need
 * no change.
 */
export function withStrictSchemas(model: LanguageModelV3): LanguageModelV3 {
  const { provider } = model;
  if (/\banthropic\b/.test(provider)) return model;
  return withRequests(model, (options) => {
    const { responseFormat } = options;
    const changed = provider.endsWith('.responses') ? withLooseTools(options) : options;
    if (responseFormat?.type !== 'json' || responseFormat.schema === undefined) return changed;
    const schema = strictSchema(responseFormat.schema);
    if (schema !== undefined) return { ...changed, responseFormat: { ...responseFormat, schema } };
    const [name = ''] = provider.split('.');
    return withOptions(changed, { strictJsonSchema: false }, name);
  });
}

/** Marks tools as not strict by default. Otherwise the Responses API requires all fields of their input. */
function withLooseTools(options: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  if (options.tools === undefined) return options;
  const tools = options.tools.map((tool) => (tool.type === 'function' ? { strict: false, ...tool } : tool));
  return { ...options, tools };
}

/** Sends the errors of tools as text. OpenAI's package would wrap them in JSON, which escapes the marks of untrusted text. */
export function withErrorsAsText(prompt: LanguageModelV3Prompt, provider: string): LanguageModelV3Prompt {
  if (!WRAPS_ERRORS.test(provider)) return prompt;
  return prompt.map((message) => {
    if (message.role !== 'tool') return message;
    const content = message.content.map((part) =>
      part.type === 'tool-result' && part.output.type === 'error-text'
        ? { ...part, output: { ...part.output, type: 'text' as const } }
        : part,
    );
    return { ...message, content };
  });
}

/** Asks for a summary of the reasoning only if the caller does. OpenAI's package would ask whenever an effort is set. */
export function withoutSummaries(model: LanguageModelV3): LanguageModelV3 {
  return withRequests(model, (options) => withOptions(options, { reasoningSummary: null }, 'openai'));
}

type OpenaiOptions = Record<string, boolean | null>;

/**
 * Adds default options for OpenAI, and for the provider `name` if it reads its own key. Options of the caller
 * take precedence.
 */
function withOptions(
  options: LanguageModelV3CallOptions,
  defaults: OpenaiOptions,
  name: string,
): LanguageModelV3CallOptions {
  const { providerOptions = {} } = options;
  // Azure's package reads the options for OpenAI only if it has none under its own name.
  const names = name === 'azure' && providerOptions[name] === undefined ? ['openai'] : ['openai', name];
  const changed = names.map((one) => [one, { ...defaults, ...providerOptions[one] }]);
  return { ...options, providerOptions: { ...providerOptions, ...Object.fromEntries(changed) } };
}

/** Addresses of servers that do not support the Responses API. */
const WITHOUT_RESPONSES = new Set<string>();

/** Error for a server whose Responses API differs from OpenAI's. */
class UnusableResponses extends Error {}

/** Uses `responses`, and switches to `chat` if the server at `address` supports only Chat Completions. */
export function withChatFallback(
  responses: LanguageModelV3,
  chat: LanguageModelV3,
  address: string,
): LanguageModelV3 {
  const asked = async <Result>(ask: (model: LanguageModelV3) => PromiseLike<Result>): Promise<Result> => {
    if (WITHOUT_RESPONSES.has(address)) return ask(chat);
    try {
      return await ask(responses);
    } catch (error) {
      if (!lacksResponses(error)) throw error;
      const answer = await ask(chat);
      WITHOUT_RESPONSES.add(address);
      return answer;
    }
  };
  return {
    specificationVersion: 'v3',
    provider: responses.provider,
    modelId: responses.modelId,
    supportedUrls: responses.supportedUrls,
    doGenerate: (options) =>
      asked(async (model) => {
        const answer = await model.doGenerate(options);
        // llama-server reports a cut-off answer of this API as complete.
        if (model !== chat && isLlamaServer(answer.response?.headers)) throw new UnusableResponses();
        return answer;
      }),
    doStream: (options) =>
      asked(async (model) => {
        const answer = await model.doStream(options);
        return model === chat ? answer : { ...answer, stream: await afterFirstEvent(answer.stream) };
      }),
  };
}

/**
 * Waits for the first event and returns the whole stream. Throws if the server answered with Chat
 * Completions, or if the event lacks fields, as those of llama-server do.
 */
async function afterFirstEvent(
  parts: ReadableStream<LanguageModelV3StreamPart>,
): Promise<ReadableStream<LanguageModelV3StreamPart>> {
  const reader = parts.getReader();
  const first: LanguageModelV3StreamPart[] = [];
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    if (value.type === 'error' && (lacksResponses(value.error) || isInvalidStart(value.error))) {
      await reader.cancel();
      throw new UnusableResponses();
    }
    first.push(value);
    if (value.type !== 'stream-start' && value.type !== 'raw') break;
  }
  return new ReadableStream<LanguageModelV3StreamPart>({
    start: (controller) => first.forEach((part) => controller.enqueue(part)),
    pull: async (controller) => {
      const { done, value } = await reader.read();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: (reason) => reader.cancel(reason),
  });
}

function isInvalidStart(error: unknown): boolean {
  const isInvalid = valueAt(error, ['name']) === 'AI_TypeValidationError';
  return isInvalid && valueAt(error, ['value', 'type']) === 'response.created';
}

/**
 * Matches a Chat Completions response to a Responses API request. Some servers answer all paths in the same
 * way.
 */
const CHAT = /Chat Completions stream|"object":\s*"chat\.completion/;

/**
 * Returns true if the server does not have the Responses API. An unknown model also returns 404, but with an
 * error type or code.
 */
function lacksResponses(error: unknown): boolean {
  if (error instanceof UnusableResponses) return true;
  if (!isRecord(error)) return false;
  const { statusCode, message, data, responseBody } = error;
  if (CHAT.test(`${String(message)} ${String(responseBody)}`)) return true;
  if (statusCode === 405 || statusCode === 501) return true;
  if (statusCode !== 404) return false;
  const { type, code } = isRecord(data) && isRecord(data['error']) ? data['error'] : {};
  return (!type && !code) || /\/responses|\burl\b|endpoint|route/i.test(String(message));
}

/** Returns the same model, with `change` applied to each request before it is sent. */
export function withRequests(
  model: LanguageModelV3,
  change: (options: LanguageModelV3CallOptions) => LanguageModelV3CallOptions,
): LanguageModelV3 {
  return {
    specificationVersion: 'v3',
    provider: model.provider,
    modelId: model.modelId,
    supportedUrls: model.supportedUrls,
    doGenerate: (options) => generateWithDefaults(model, change(options)),
    doStream: (options) => model.doStream(change(options)),
  };
}
