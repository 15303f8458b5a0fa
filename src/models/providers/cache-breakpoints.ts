/** Writes cache breakpoints in the form that each maker, host and package of the AI SDK expects. */
import type {
  JSONObject,
  LanguageModelV3CallOptions,
  LanguageModelV3Message,
  SharedV3ProviderOptions,
} from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import { baseModel } from './base-model';
import { mergeProviderOptions } from './provider-options';

type Request = LanguageModelV3CallOptions;
type Fields = Record<string, unknown>;

/** Claude models that support caching on all hosts. */
const CLAUDE = /^anthropic\/claude-(?!instant|v?2|3)/;
/** GPT-5.6 and later. Earlier models cache without breakpoints, and refuse them. */
const GPT = /^openai\/gpt-(?:5\.(?:[6-9]|\d\d)|[6-9]|[12]\d)/;

/** Names of Claude's cache option in the packages of Anthropic, OpenRouter and Bedrock. */
const CLAUDE_OPTIONS = ['cacheControl', 'cache_control', 'cachePoint'] as const;
/** Names of OpenAI's cache options. Compatible servers get them as they are written. */
const GPT_OPTIONS = ['promptCacheOptions', 'prompt_cache_options'] as const;
const GPT_BREAKPOINTS = ['promptCacheBreakpoint', 'prompt_cache_breakpoint'] as const;

const EPHEMERAL = { type: 'ephemeral' } as const;
const EXPLICIT = { mode: 'explicit' } as const;

/** The way to request caching from one host. */
export interface CacheFormat {
  /** The request without the option that the breakpoints replace. */
  readonly request: Request;
  /** True if the user has asked for caching, by setting its lifetime. */
  readonly isRequested: boolean;
  /** The options of a message that ends the instructions. */
  readonly instructionOptions: SharedV3ProviderOptions;
  /** The options of a message that ends a prefix of the conversation. Absent if the host places those breakpoints. */
  readonly messageOptions?: SharedV3ProviderOptions;
  /** The options of a request that a later one continues. */
  readonly continuedOptions?: SharedV3ProviderOptions;
  /** The options of any other request. */
  readonly finalOptions?: SharedV3ProviderOptions;
}

/**
 * Returns undefined if the model takes no breakpoints, or if the user places them. `provider` is the provider id of the
 * AI SDK, and `name` is `provider/model`.
 */
export function findCacheFormat(request: Request, provider: string, name: string): CacheFormat | undefined {
  const [host = ''] = provider.split('.');
  const model = baseModel(name).name;
  if (host === 'gateway' && request.providerOptions?.['gateway']?.['caching'] !== undefined) return undefined;
  if (GPT.test(model)) return findGptFormat(request, host);
  if (!CLAUDE.test(model)) return undefined;
  return findClaudeFormat(request, provider.endsWith('.messages') ? 'anthropic' : host);
}

/** Returns true if the model `provider/model` takes breakpoints. Its provider charges extra for a write to the cache. */
export function takesBreakpoints(name: string): boolean {
  const model = baseModel(name).name;
  return CLAUDE.test(model) || GPT.test(model);
}

export function withoutCacheControl(request: Request): Request {
  const { cacheControl, ...anthropic } = request.providerOptions?.['anthropic'] ?? {};
  if (cacheControl === undefined) return request;
  return { ...request, providerOptions: { ...request.providerOptions, anthropic } };
}

/** Returns true if the request asks for the long cache, which has a higher price: 1 hour for Claude, 12 at OpenAI. */
export function cachesForAnHour(request: Request): boolean {
  return listOptions(request, [...CLAUDE_OPTIONS, ...GPT_OPTIONS, ...GPT_BREAKPOINTS]).some(
    (option) => isRecord(option) && (option['ttl'] === '1h' || option['ttl'] === '12h'),
  );
}

export function addOptions<Holder extends Request | LanguageModelV3Message>(
  holder: Holder,
  options: SharedV3ProviderOptions | undefined,
): Holder {
  if (options === undefined) return holder;
  return { ...holder, providerOptions: mergeProviderOptions(holder.providerOptions, options) };
}

/**
 * Corrects the body of a request to Chat Completions. The package for compatible servers knows no cache options. It
 * copies them to the request and to the message, but a breakpoint belongs to a part.
 */
export function withChatBreakpoints({ promptCacheOptions, ...body }: Fields): Fields {
  const messages = (body['messages'] as readonly Fields[]).map((message) => {
    const { cache_control, prompt_cache_breakpoint, content: text, ...rest } = message;
    if (rest['role'] !== 'system' || (cache_control ?? prompt_cache_breakpoint) === undefined) return message;
    return {
      ...rest,
      content: [{ type: 'text', text, ...omitUndefined({ cache_control, prompt_cache_breakpoint }) }],
    };
  });
  return { ...omitUndefined({ prompt_cache_options: promptCacheOptions }), ...body, messages };
}

function findClaudeFormat(given: Request, host: string): CacheFormat | undefined {
  const own = given.providerOptions?.['anthropic']?.['cacheControl'];
  const request = withoutCacheControl(given);
  if (listOptions(request, CLAUDE_OPTIONS).length > 0) return undefined;
  const isRequested = isRecord(own);
  const control = isRequested ? (own as JSONObject) : EPHEMERAL;
  const markWith = (messageOptions: SharedV3ProviderOptions): CacheFormat => ({
    request,
    isRequested,
    instructionOptions: messageOptions,
    messageOptions,
  });
  switch (host) {
    case 'anthropic':
    case 'gateway':
      return markWith({ anthropic: { cacheControl: control } });
    case 'amazon-bedrock':
      return markWith({ bedrock: { cachePoint: { ...control, type: 'default' } } });
    case 'openrouter':
      return {
        request,
        isRequested,
        instructionOptions: {
          openrouter: { cacheControl: control },
          openaiCompatible: { cache_control: control },
        },
        continuedOptions: { openrouter: { cache_control: control } },
      };
    default:
      return undefined;
  }
}

/** OpenAI also writes the whole prompt to the cache, for a surcharge, unless the mode is explicit. */
function findGptFormat(request: Request, host: string): CacheFormat | undefined {
  if (!['openai', 'azure', 'gateway', 'openrouter'].includes(host)) return undefined;
  const own = listOptions(request, GPT_OPTIONS).filter(isRecord);
  if (own.some(({ mode, prewarm }) => mode !== undefined || prewarm === true)) return undefined;
  if (listOptions(request, [...GPT_BREAKPOINTS, 'cache_control']).length > 0) return undefined;
  // Azure's package reads the options for OpenAI only if it has none under its own name.
  const key = host === 'azure' && request.providerOptions?.['azure'] !== undefined ? 'azure' : 'openai';
  const hasRetention = listOptions(request, ['promptCacheRetention', 'prompt_cache_retention']).length > 0;
  const finalOptions =
    host === 'openrouter'
      ? { openrouter: { prompt_cache_options: EXPLICIT } }
      : { [key]: { promptCacheOptions: EXPLICIT } };
  return {
    request,
    isRequested: own.some(({ ttl }) => ttl !== undefined),
    instructionOptions: {
      // OpenRouter's package has only Claude's option, which OpenRouter translates.
      ...(host === 'openrouter'
        ? { openrouter: { cacheControl: EPHEMERAL } }
        : { [key]: { promptCacheBreakpoint: EXPLICIT } }),
      ...(host !== 'gateway' && { openaiCompatible: { prompt_cache_breakpoint: EXPLICIT } }),
    },
    // The earlier option for the lifetime may be refused together with the new options.
    ...(!hasRetention && { finalOptions }),
  };
}

/** Returns the values of these options in the request and in its tools, messages and parts. */
function listOptions(request: Request, names: readonly string[]): unknown[] {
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
