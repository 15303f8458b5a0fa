/** Replies of a script, and their default values. */
import { withoutBreakpoints } from '../without-breakpoints';
import { inputTokensOf } from './files';
import { type CacheUsage, NO_CACHE, type PromptCache } from './prompt-cache';
import type { ScriptedRequest, ScriptedToolCall } from './request';
import type { BoundThinking } from './strict/bound-thinking';

/** Token usage that a reply reports. */
export interface ScriptedUsage {
  /**
   * All input tokens, including cached ones. Default: a quarter of the request's bytes without files and
   * cache breakpoints, and up to 1,000 per file.
   */
  readonly inputTokens?: number;
  /**
   * Input tokens that were read from a cache. Default 0. If neither this nor `inputTokens` is set, the prompt
   * caches of Claude and of OpenAI's models are simulated by their documented rules.
   */
  readonly cachedTokens?: number;
  /** Output tokens. Default: a quarter of the reply's characters. */
  readonly outputTokens?: number;
}

/** Interrupts a reply. */
export interface Cut {
  /** Number of bytes of the body to send. */
  readonly after: number;
  /**
   * `reset` closes the connection with an error. `end` ends the body as if it was complete. `hang` keeps the
   * connection open without sending more. Default `reset`.
   */
  readonly how?: 'reset' | 'end' | 'hang';
}

export interface ScriptedAnswer {
  readonly kind: 'answer';
  /** Text of the answer. Default: none. */
  readonly text?: string;
  /** A message before the final answer. Only OpenAI's Responses API sends it, so use `openai/NAME`. Default: none. */
  readonly commentary?: string;
  /** Reasoning before the answer. Default: none. */
  readonly reasoning?: string;
  /** Text of a refusal. For Anthropic, it is sent as text with the stop reason `refusal`. Default: none. */
  readonly refusal?: string;
  /**
   * Structured output, sent in the form that the request asks for: as text, or as the input of a forced tool.
   */
  readonly output?: unknown;
  /** Tool calls. Default: none. */
  readonly toolCalls?: readonly ScriptedToolCall[];
  /** Finish reason. Default: `tool-calls` if there are any, otherwise `stop`. */
  readonly finish?: 'stop' | 'length' | 'tool-calls' | 'content-filter';
  /**
   * Replaces `finish` with a host's own value, such as `''` or Gemini's filter `MODEL_ARMOR`. Needs Chat Completions, as
   * with `compatible/NAME` or `openrouter/NAME`.
   */
  readonly rawFinish?: string;
  readonly usage?: ScriptedUsage;
  /**
   * Adds or replaces fields of the usage in Chat Completions.
   *
   * - OpenRouter's cost: `{ cost: 0.002 }`
   * - Mistral's cached tokens: `{ num_cached_tokens: 800 }`
   * - a prompt that Ollama has cut to half of 4,096 tokens: `{ prompt_tokens: 2050 }`
   */
  readonly rawUsage?: Readonly<Record<string, unknown>>;
  /** Delay before the reply in ms. Default 0. */
  readonly latency?: number;
  /** Delay between stream events in ms. Default 0. */
  readonly pace?: number;
  readonly cut?: Cut;
}

export type ScriptedReply =
  /** An answer with this text. */
  | string
  | ScriptedAnswer
  /** An error in the provider's format. */
  | {
      readonly kind: 'error';
      /** HTTP status, 400 to 599. */
      readonly status: number;
      readonly message?: string;
      /** Value of the `retry-after` header: seconds or an HTTP date. Default: no header. */
      readonly retryAfter?: number | string;
    }
  /** A reply with exactly this body. Default: status 200, JSON. */
  | { readonly kind: 'raw'; readonly body: string; readonly status?: number; readonly contentType?: string }
  /** No reply. The connection stays open until the client disconnects. */
  | { readonly kind: 'hang' }
  /** Closes the connection with an error and without a reply. */
  | { readonly kind: 'reset' };

export type Script = (request: ScriptedRequest) => ScriptedReply | Promise<ScriptedReply>;

/** An answer with all defaults applied. */
export interface WholeAnswer {
  readonly id: string;
  readonly model: string;
  readonly text: string;
  readonly commentary: string;
  readonly reasoning: string;
  /** Signature that binds the reasoning to the conversation. With it, empty reasoning is also sent. */
  readonly signature: string | undefined;
  readonly droppedThinking: BoundThinking['dropped'];
  readonly refusal: string;
  readonly toolCalls: readonly Required<ScriptedToolCall>[];
  readonly finish: NonNullable<ScriptedAnswer['finish']>;
  readonly rawFinish: ScriptedAnswer['rawFinish'];
  readonly usage: Required<ScriptedUsage>;
  readonly rawUsage: ScriptedAnswer['rawUsage'];
  readonly cacheWrites: CacheUsage['written'];
}

export const CHARACTERS_A_TOKEN = 4;

export function wholeAnswer(
  answer: ScriptedAnswer,
  request: ScriptedRequest,
  cache: PromptCache,
  { sign, dropped }: BoundThinking,
): WholeAnswer {
  const isScripted = (answer.usage?.inputTokens ?? answer.usage?.cachedTokens) !== undefined;
  const { read, written } = isScripted ? NO_CACHE : cache.use(request.body);
  const cacheTokens = Object.values(written).reduce((sum, tokens) => sum + tokens, read);
  const { text, toolCalls } = said(answer, request);
  const called = toolCalls.map((one, index) => ({ id: `call_${request.call}_${index + 1}`, ...one }));
  const { commentary = '', reasoning = '', refusal = '', rawFinish, rawUsage } = answer;
  const length =
    commentary.length +
    reasoning.length +
    refusal.length +
    text.length +
    (called.length === 0 ? 0 : JSON.stringify(called).length);
  return {
    id: `scripted_${request.call}`,
    model: request.model,
    text,
    commentary,
    reasoning,
    signature: sign?.(reasoning),
    droppedThinking: dropped,
    refusal,
    toolCalls: called,
    finish: answer.finish ?? (called.length === 0 ? 'stop' : 'tool-calls'),
    rawFinish,
    rawUsage,
    usage: {
      inputTokens: Math.max(countInputTokens(request), cacheTokens),
      cachedTokens: read,
      outputTokens: Math.ceil(length / CHARACTERS_A_TOKEN),
      ...answer.usage,
    },
    cacheWrites: written,
  };
}

/** Breakpoints are not part of the prompt, so they cost no tokens. */
function countInputTokens({ bytes, body, messages }: ScriptedRequest): number {
  const markerBytes = JSON.stringify(body).length - JSON.stringify(withoutBreakpoints(body)).length;
  const files = messages.flatMap((message) => message.files ?? []);
  return inputTokensOf(bytes - markerBytes, files);
}

function said(
  { text = '', toolCalls = [], output }: ScriptedAnswer,
  { mustCall }: ScriptedRequest,
): { readonly text: string; readonly toolCalls: readonly ScriptedToolCall[] } {
  if (output === undefined) return { text, toolCalls };
  if (mustCall !== undefined) return { text, toolCalls: [...toolCalls, { name: mustCall, input: output }] };
  return { text: text + JSON.stringify(output), toolCalls };
}

/** Splits text into words with the space after them, as models stream it. */
export function piecesOf(text: string): readonly string[] {
  return text.match(/\s*\S+\s*|\s+/g) ?? [];
}
