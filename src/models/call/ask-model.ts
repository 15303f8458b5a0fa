/**
 * Requests one answer from a model, whole or as a stream. Contains the workarounds for single providers, so
 * that callers and records see the same format for all of them.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  LanguageModelV3Message,
} from '@ai-sdk/provider';
import type { AgentLog } from '../../activities/agent-log';
import { isRecord, parseJson } from '../../core/values/json';
import { hashJson } from '../../util/hash-json';
import { noteStatedCost } from '../cost/stated-cost';
import { type Ask, withAnswerTool } from '../output/answer-tool';
import { finished } from '../output/finish-reason';
import { withGrammarSchemas } from '../output/grammar-schema';
import { withValidReasoning } from '../providers/bound-reasoning';
import { type PromptReuse, withPromptCaching } from '../providers/prompt-caching';
import { restoreDetails, withDetails } from '../providers/reasoning-details';
import { withoutRefusedReasoning } from '../providers/refused-reasoning';
import { withToolsAsText } from '../providers/tools-as-text';
import { wellFormed } from '../providers/well-formed';
import { refusalIn, refusalAnswer } from '../output/refusal';
import { type OnPiece, isNotStreamed, refusesToStream, streamed } from '../streams/streamed';
import { withWholeSchemas } from '../tools/tool-schema';
import { flushWordings } from '../../util/wording';

/**
 * Returns a function that sends requests to `model`. `name` is its `provider/model`. With `onPiece`, answers
 * are streamed if the model supports it. With `ifRequired`, they are streamed if it supports nothing else. The
 * function throws the provider's error, and an error with `statusCode` 200 if the answer is incomplete.
 */
export function createAsk(
  model: LanguageModelV3,
  name: string,
  onPiece?: OnPiece | 'ifRequired',
  log?: Pick<AgentLog, 'warn'>,
  reuse?: PromptReuse,
): Ask {
  const ask =
    onPiece === 'ifRequired'
      ? preferringWhole(model)
      : onPiece === undefined
        ? wholeAnswers(model)
        : streaming(model, name, onPiece, log);
  const caching = withPromptCaching(model, name, ask, reuse);
  const complete: Ask = async (params) => {
    const readable = withToolsAsText({ ...params, prompt: wellFormed(params.prompt) }, model.provider);
    const request = withReasoning(withGrammarSchemas(withWholeSchemas(readable), model.provider));
    await flushWordings();
    const answer = await caching(request);
    return noteStatedCost(withDetails(withInputs(finished(answer, params.maxOutputTokens))), name);
  };
  const repairing = withValidReasoning(withoutRefusedReasoning(model, complete));
  return withAnswerTool(model.provider, withFormats(name, repairing));
}

/** Gives `{}` to the tool calls without arguments, unless the output limit may have cut them off. */
function withInputs(answer: LanguageModelV3GenerateResult): LanguageModelV3GenerateResult {
  if (answer.finishReason.unified === 'length') return answer;
  const content = answer.content.map((part) =>
    part.type === 'tool-call' && !part.input ? { ...part, input: '{}' } : part,
  );
  return { ...answer, content };
}

/** Requests answers without streaming. */
function wholeAnswers(model: LanguageModelV3): Ask {
  return async (params) => {
    try {
      const answer = await model.doGenerate(params);
      const refusal = refusalIn(answer.response?.body);
      return refusal === '' ? answer : refusalAnswer(refusal, answer);
    } catch (error) {
      const refusal = readRefusal(error);
      if (refusal === undefined) throw error;
      return refusal;
    }
  };
}

/** Returns the refusal in an error of the Responses API, which the AI SDK cannot parse. */
function readRefusal(error: unknown): LanguageModelV3GenerateResult | undefined {
  if (!isRecord(error) || typeof error['responseBody'] !== 'string') return undefined;
  const body = parseJson(error['responseBody']);
  const refusal = refusalIn(body);
  if (refusal === '' || !isRecord(body)) return undefined;
  const usage = isRecord(body['usage']) ? body['usage'] : {};
  const tokens = (name: string): number | undefined => {
    const { [name]: value } = usage;
    return typeof value === 'number' ? value : undefined;
  };
  return refusalAnswer(refusal, {
    usage: {
      inputTokens: {
        total: tokens('input_tokens'),
        noCache: undefined,
        cacheRead: undefined,
        cacheWrite: undefined,
      },
      outputTokens: { total: tokens('output_tokens'), text: undefined, reasoning: undefined },
    },
    warnings: [],
  });
}

/** Time in ms for which a model gets requests for whole answers. It doubles with each failed stream in a row. */
const STREAM_PAUSE = 60_000;
const STREAM_PAUSE_MAXIMUM = 30 * 60_000;

interface StreamHealth {
  /** Number of answers in a row without token counts. */
  uncounted: number;
  pauses: number;
  pausedUntil: number;
}

/** The models whose last stream has failed or lacked token counts, by name. */
const unhealthy = new Map<string, StreamHealth>();

/** Streams the answers of `model`, except for a while after it has shown that it does not support that. */
function streaming(
  model: LanguageModelV3,
  name: string,
  onPiece: OnPiece,
  log?: Pick<AgentLog, 'warn'>,
): Ask {
  const whole = wholeAnswers(model);
  const readHealth = (): StreamHealth => {
    const health = unhealthy.get(name) ?? { uncounted: 0, pauses: 0, pausedUntil: 0 };
    unhealthy.set(name, health);
    return health;
  };
  const isPaused = (): boolean => performance.now() < (unhealthy.get(name)?.pausedUntil ?? 0);
  const pause = (reason: string): void => {
    // Concurrent calls report the same trouble.
    if (isPaused()) return;
    const health = readHealth();
    const time = Math.min(STREAM_PAUSE * 2 ** health.pauses++, STREAM_PAUSE_MAXIMUM);
    health.pausedUntil = performance.now() + time;
    log?.warn(
      `Live output of ${name} is off for ${time / 60_000} min, because ${reason}. If it cannot stream, set \`stream: false\` on its agents`,
    );
  };
  return async (params) => {
    if (isPaused()) return whole(params);
    try {
      const answer = await streamed(model, params, onPiece);
      if (answer.usage.outputTokens.total !== undefined) unhealthy.delete(name);
      // One stream may have been cut off. Some servers count tokens only in whole answers.
      else if (++readHealth().uncounted > 1)
        pause('its streams have no token counts, so each is charged at its maximum');
      return answer;
    } catch (error) {
      if (isNotStreamed(error)) pause('it sent JSON instead of a stream');
      if (!refusesToStream(error)) throw error;
      const answer = await whole(params);
      pause('its provider refuses to stream');
      return answer;
    }
  };
}

/** Models that answer only as a stream. The same name at another address, such as a cassette's, is another model. */
const onlyStreams = new WeakSet<LanguageModelV3>();

/** Requests whole answers, unless the provider has refused that. */
function preferringWhole(model: LanguageModelV3): Ask {
  const asStream: Ask = (params) => streamed(model, params, () => undefined);
  return async (params) => {
    if (onlyStreams.has(model)) return asStream(params);
    try {
      return await wholeAnswers(model)(params);
    } catch (error) {
      // Both refusals are recognised by the word "stream".
      if (!refusesToStream(error)) throw error;
      const answer = await asStream(params);
      onlyStreams.add(model);
      return answer;
    }
  };
}

/** Ways to request JSON: with its schema, as any JSON, and only in the prompt. */
const FORMATS: readonly ((format: JsonFormat) => LanguageModelV3CallOptions['responseFormat'])[] = [
  (format) => format,
  () => ({ type: 'json' }),
  () => undefined,
];

type JsonFormat = Extract<LanguageModelV3CallOptions['responseFormat'], { readonly type: 'json' }>;

/**
 * Index in {@link FORMATS} of the first format that the server accepts, by model name and schema. A server that
 * rejects one schema may accept others.
 */
const formats = new Map<string, number>();
/** Agents may build a new schema for each call. */
const FORMATS_KEPT = 10_000;

/**
 * Wraps `ask`: requests JSON in the first format that the server accepts. The prompt always contains the
 * schema.
 */
function withFormats(name: string, ask: Ask): Ask {
  return async (params) => {
    const { responseFormat, ...rest } = params;
    if (responseFormat?.type !== 'json') return ask(params);
    const key = `${name} ${hashJson(responseFormat)}`;
    let isCassette = false;
    for (let format = formats.get(key) ?? 0; ; format += 1) {
      const asked = FORMATS[format]?.(responseFormat);
      try {
        const answer = await ask(asked === undefined ? rest : { ...rest, responseFormat: asked });
        if (formats.size >= FORMATS_KEPT) formats.clear();
        if (format > 0 && !isCassette) formats.set(key, format);
        return answer;
      } catch (error) {
        if (format === FORMATS.length - 1 || !refusesFormat(error)) throw error;
        // A cassette of 0.1.0 refuses schemas, but the next cassette of this process may need them.
        isCassette = isRecord(error) && String(error['responseBody']).includes('cassette_miss');
      }
    }
  };
}

/**
 * Returns true if the server reports that it does not support the response format. The packages for Claude on
 * Bedrock and Vertex request a schema as a forced tool call, which newer models refuse.
 */
function refusesFormat(error: unknown): boolean {
  if (!isRecord(error)) return false;
  const { statusCode, message, responseBody } = error;
  if (statusCode !== 400 && statusCode !== 422 && statusCode !== 501) return false;
  return /response.?format|json.?(schema|object)|structured.?output|tool_choice: type .* not supported/i.test(
    `${String(message)} ${String(responseBody)}`,
  );
}

/** Sends the model's reasoning back together with its tool calls, in the format that the provider expects. */
function withReasoning(params: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  return { ...params, prompt: params.prompt.map((message) => restoreDetails(withSignatures(message))) };
}

/** Copies Gemini's thought signatures to `google`, the only key from which the AI SDK sends them. */
function withSignatures(message: LanguageModelV3Message): LanguageModelV3Message {
  if (message.role !== 'assistant') return message;
  const content = message.content.map((part) => {
    const { providerOptions = {} } = part;
    const signatures = Object.values(providerOptions).map((one) => one['thoughtSignature']);
    const thoughtSignature = signatures.find((signature) => signature !== undefined);
    if (part.type !== 'tool-call' || thoughtSignature === undefined) return part;
    return { ...part, providerOptions: { google: { thoughtSignature }, ...providerOptions } };
  });
  return { ...message, content };
}
