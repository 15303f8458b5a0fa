/**
 * Requests prompt caching for Claude, which caches nothing unless a request asks for it. The request is
 * changed only when it is sent, so caching is not part of a record's key.
 */
import type {
  LanguageModelV3CallOptions,
  LanguageModelV3Prompt,
  SharedV3ProviderOptions,
} from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { baseModel } from './base-model';

type Request = LanguageModelV3CallOptions;

/** Models that support caching on all hosts. */
const CACHES = /^anthropic\/claude-(?!instant|v?2|3)/;
/** Names of the cache option in the packages of Anthropic, OpenRouter and Bedrock. */
const OPTIONS = ['cacheControl', 'cache_control', 'cachePoint'] as const;
/** Names of OpenAI's cache options. Compatible servers get them as they are written. */
const OPENAI_OPTIONS = ['promptCacheOptions', 'promptCacheBreakpoint', 'prompt_cache_options'] as const;

/**
 * Returns `request` with caching if a later call is likely to repeat its prompt. `provider` is the provider
 * id of the AI SDK, and `name` is `provider/model`. The user's own cache options take precedence, and
 * `anthropic.cacheControl: false` turns caching off.
 */
export function withPromptCaching(request: Request, provider: string, name: string): Request {
  const { cacheControl: own, ...anthropic } = request.providerOptions?.['anthropic'] ?? {};
  const plain = { ...request, providerOptions: { ...request.providerOptions, anthropic } };
  if (own === false) return plain;
  if (!CACHES.test(baseModel(name).name) || cacheOptionsOf(plain).length > 0) return request;
  if (own === undefined && !isContinued(request)) return request;
  if (provider === 'gateway' && request.providerOptions?.['gateway']?.['caching'] !== undefined)
    return request;
  if (provider.endsWith('.messages') || provider === 'gateway') {
    return own === undefined
      ? withBreakpoints(request, { anthropic: { cacheControl: { type: 'ephemeral' } } })
      : request;
  }
  // The other packages do not read Anthropic's option, so it is translated.
  const control = isRecord(own) ? own : { type: 'ephemeral' };
  if (provider === 'amazon-bedrock') {
    return withBreakpoints(plain, { bedrock: { cachePoint: { ...control, type: 'default' } } });
  }
  if (!provider.startsWith('openrouter')) return request;
  const providerOptions = merged(plain.providerOptions, { openrouter: { cache_control: control } });
  return { ...plain, providerOptions };
}

/** Returns true if the request asks for the long cache, which has a higher price: 1 hour for Claude, 12 at OpenAI. */
export function cachesForAnHour(request: Request): boolean {
  return cacheOptionsOf(request, [...OPTIONS, ...OPENAI_OPTIONS]).some(
    (option) => isRecord(option) && (option['ttl'] === '1h' || option['ttl'] === '12h'),
  );
}

/** Returns true in a tool loop or a conversation. The last call of a tool loop may have no tools. */
function isContinued({ tools = [], prompt }: Request): boolean {
  if (tools.length > 0) return true;
  return prompt.at(-1)?.role !== 'tool' && prompt.some(({ role }) => role === 'assistant');
}

/** Returns the cache options of the request and of its tools, messages and parts. */
function cacheOptionsOf(request: Request, names: readonly string[] = OPTIONS): unknown[] {
  const parts = request.prompt.flatMap(({ content }): readonly object[] =>
    typeof content === 'string' ? [] : content,
  );
  const outputs = parts.flatMap((part) => ('output' in part && isRecord(part.output) ? [part.output] : []));
  const outputParts = outputs.flatMap(({ type, value }) => (type === 'content' ? (value as object[]) : []));
  return [request, ...(request.tools ?? []), ...request.prompt, ...parts, ...outputs, ...outputParts]
    .flatMap((holder: { providerOptions?: SharedV3ProviderOptions } | object) =>
      'providerOptions' in holder ? Object.values(holder.providerOptions ?? {}) : [],
    )
    .flatMap((options) => names.map((name) => options?.[name]))
    .filter((option) => option !== undefined);
}

function withBreakpoints(request: Request, breakpoint: SharedV3ProviderOptions): Request {
  const marked = breakpointsOf(request.prompt);
  const prompt = request.prompt.map((message, index) =>
    marked.includes(index)
      ? { ...message, providerOptions: merged(message.providerOptions, breakpoint) }
      : message,
  );
  return { ...request, prompt };
}

/**
 * Returns the indexes of the messages that end a cached prefix: the instructions, which other steps share,
 * the end of the previous request, and the end of this one. Anthropic searches only 20 blocks before a
 * breakpoint, so it would miss the previous request after many parallel tool calls.
 */
function breakpointsOf(prompt: LanguageModelV3Prompt): number[] {
  return [
    prompt.findIndex(({ role }) => role !== 'system') - 1,
    prompt.findLastIndex(({ role }) => role === 'assistant') - 1,
    prompt.length - 1,
  ].filter((index) => prompt[index]?.role !== 'assistant' && prompt[index]?.content !== '');
}

function merged(
  options: SharedV3ProviderOptions | undefined,
  more: SharedV3ProviderOptions,
): SharedV3ProviderOptions {
  const added = Object.entries(more).map(([name, values]) => [name, { ...options?.[name], ...values }]);
  return { ...options, ...(Object.fromEntries(added) as SharedV3ProviderOptions) };
}
