/**
 * Requests an answer as a stream and joins its parts to one answer.
 *
 * 1. If the stream ends before the answer is complete, the call fails.
 * 2. The answer is the same as without streaming.
 */
import type {
  JSONObject,
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  LanguageModelV3StreamPart,
} from '@ai-sdk/provider';
import { isRecord, valueAt } from '../../core/values/json';
import { answerToolOf } from '../output/answer-tool';
import { refusalIn, refusalAnswer } from '../output/refusal';
import { readStatus } from '../providers/error-body';
import { isProviderPart, pickCitations } from '../providers/provider-parts';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Receives a part of an answer's stream. */
export type OnPiece = (part: LanguageModelV3StreamPart) => void;

/**
 * Returns the answer of `model`, and calls `onPiece` with each piece. Throws the provider's error.
 * If the error comes in the middle of the answer, it has `statusCode` 200.
 */
export async function streamed(
  model: LanguageModelV3,
  options: LanguageModelV3CallOptions,
  onPiece: OnPiece,
): Promise<LanguageModelV3GenerateResult> {
  const asked = { ...withWholeInputs(model, options), includeRawChunks: true };
  const { stream, request, response } = await model.doStream(asked);
  if (response?.headers?.['content-type']?.startsWith('application/json') === true) {
    await stream.cancel();
    throw new NotStreamedError();
  }
  const answer = new Answer();
  const answerTool = answerToolOf(options);
  let answerId: string | undefined;
  for await (const part of stream) {
    answer.add(part);
    // The input of the answer tool is the text of the answer.
    if (part.type === 'tool-input-start' && part.toolName === answerTool) answerId = part.id;
    else if (part.type === 'tool-input-delta' && part.id === answerId)
      onPiece({ ...part, type: 'text-delta' });
    else if (part.type !== 'tool-call' || part.toolName !== answerTool) onPiece(part);
  }
  const whole = answer.whole();
  const metadata = { ...whole.response, ...omitUndefined({ headers: response?.headers }) };
  return { ...whole, response: metadata, ...omitUndefined({ request }) };
}

/** Returns true if `part` adds to the answer. Keep-alives, empty pieces and metadata do not. */
export function isContent(part: LanguageModelV3StreamPart): boolean {
  return 'delta' in part ? part.delta !== '' : WHOLE_PARTS.includes(part.type) || isProviderPart(part);
}

const WHOLE_PARTS: readonly LanguageModelV3StreamPart['type'][] = [
  'tool-call',
  'tool-result',
  'file',
  'source',
];

/** Error for a server that returned JSON instead of a stream. The call may have been charged. */
class NotStreamedError extends Error {
  readonly statusCode = 200;

  constructor() {
    super('the server returned JSON instead of a stream; later requests do not ask for a stream');
  }
}

/** Returns true if the server ignored the request for a stream. */
export function isNotStreamed(error: unknown): boolean {
  return error instanceof NotStreamedError;
}

/** Returns true if the provider does not support streaming, or not for this account. */
export function refusesToStream(error: unknown): boolean {
  if (!isRecord(error)) return false;
  const { statusCode, message, responseBody } = error;
  if (!REFUSING.some((status) => status === statusCode)) return false;
  // Gateways repeat the provider's message in the body.
  return [message, responseBody].some((text) => /\bstream/i.test(String(text)));
}

const REFUSING = [400, 403, 422, 501] as const;

/**
 * Turns off streaming of tool inputs for Anthropic models. Their provider would otherwise stream inputs that
 * may not be valid JSON.
 */
function withWholeInputs(
  { provider }: LanguageModelV3,
  options: LanguageModelV3CallOptions,
): LanguageModelV3CallOptions {
  if (!/\banthropic\.messages$/.test(provider)) return options;
  const { providerOptions } = options;
  const anthropic = { toolStreaming: false, ...providerOptions?.['anthropic'] };
  return { ...options, providerOptions: { ...providerOptions, anthropic } };
}

type Content = LanguageModelV3GenerateResult['content'][number];
type Piece = Extract<Content, { readonly type: 'text' | 'reasoning' }>;
type Finish = Extract<LanguageModelV3StreamPart, { readonly type: 'finish' }>;

class Answer {
  private readonly content: Content[] = [];
  /** Incomplete parts of the answer, by type and id. */
  private readonly open = new Map<string, Piece>();
  private response: NonNullable<LanguageModelV3GenerateResult['response']> = {};
  private finish: Finish | undefined;
  private refusal = '';
  /** The latest event, as the provider has sent it. */
  private lastEvent: unknown;
  private events = 0;
  /** True if the AI SDK has reported a complete stream as an error, because it has no finish reason. */
  private lacksReason = false;
  /** True if the latest choice had `finish_reason: null`. Such a host ends a complete answer with a reason. */
  private awaitsReason = false;

  add(part: LanguageModelV3StreamPart): void {
    if (isProviderPart(part)) return void this.content.push(part as Content);
    switch (part.type) {
      case 'text-start':
      case 'reasoning-start':
        this.open.delete(makePartKey(part));
        this.piece(part);
        return;
      case 'text-delta':
      case 'reasoning-delta':
        this.piece(part).text += part.delta;
        return;
      case 'text-end':
      case 'reasoning-end':
        Object.assign(this.piece(part), pickCitations(part));
        this.open.delete(makePartKey(part));
        return;
      case 'tool-result':
        // Skip preliminary results, since a later result replaces them.
        if (part.preliminary !== true) this.content.push(part);
        return;
      case 'tool-call':
      case 'tool-approval-request':
      case 'file':
      case 'source':
        this.content.push(part);
        return;
      case 'response-metadata': {
        const { type: _type, ...metadata } = part;
        this.response = metadata;
        return;
      }
      case 'finish':
        this.finish = part;
        return;
      case 'error':
        this.lacksReason = isMissingReason(part.error) && isClosingEvent(this.lastEvent);
        if (this.lacksReason) return;
        // If the answer had started, the call may have been charged, whatever the status of the error.
        if (this.events !== 1) throw findFailure(part.error, this.content.length > 0);
        throw withStatedStatus(findFailure(part.error, false), this.lastEvent);
      // Tool calls contain the whole input, and warnings are not recorded.
      case 'tool-input-start':
      case 'tool-input-delta':
      case 'tool-input-end':
      case 'stream-start':
        return;
      case 'raw':
        this.noteEvent(part.rawValue);
        this.refusal += refusalIn(part.rawValue);
    }
  }

  private noteEvent(event: unknown): void {
    this.lastEvent = event;
    this.events += 1;
    const choices = valueAt(event, ['choices']);
    if (Array.isArray(choices) && choices.length > 0)
      this.awaitsReason = valueAt(choices[0], ['finish_reason']) === null;
  }

  private isCompleteWithoutReason(): boolean {
    // A gateway may add the token counts to a stream that has broken off.
    if (this.awaitsReason) return false;
    const lacksArguments = this.content.some((part) => part.type === 'tool-call' && !part.input);
    return !lacksArguments && isClosingEvent(this.lastEvent);
  }

  /** Returns the complete answer. Throws if the stream ended too early. */
  whole(): LanguageModelV3GenerateResult {
    if (this.finish === undefined) throw brokenOffError('the stream ended before the answer was complete');
    const { usage, providerMetadata } = this.finish;
    // Providers of AI SDK 7 finish a stream that has broken off, with this reason.
    const isInterrupted = this.finish.finishReason.raw === 'interrupted';
    const finishReason = this.lacksReason || isInterrupted ? NO_REASON : this.finish.finishReason;
    // The AI SDK reports this finish reason if the last event of the Responses API is missing.
    const hasNoReason = finishReason.unified === 'other' && !finishReason.raw;
    if (hasNoReason && !this.isCompleteWithoutReason() && this.refusal === '') {
      throw brokenOffError('the stream ended before the answer was complete');
    }
    const answer = {
      usage: withSentUsage(usage, this.lastEvent),
      ...omitUndefined({ providerMetadata }),
      response: this.response,
      warnings: [],
    };
    if (this.refusal !== '') return refusalAnswer(this.refusal, answer);
    return { ...answer, content: this.content, finishReason };
  }

  /** Returns the text or reasoning that `part` belongs to, with the latest provider metadata. */
  private piece(part: PiecePart): Piece {
    const key = makePartKey(part);
    const piece: Piece = this.open.get(key) ?? { type: readKind(part), text: '' };
    if (!this.open.has(key)) {
      this.open.set(key, piece);
      this.content.push(piece);
    }
    if (part.providerMetadata !== undefined) piece.providerMetadata = part.providerMetadata;
    return piece;
  }
}

const NO_REASON: Finish['finishReason'] = { unified: 'other', raw: undefined };

function isMissingReason(error: unknown): boolean {
  return isRecord(error) && String(error['message']).includes('ended without a finish reason');
}

/**
 * Returns true for the event that ends a stream of Chat Completions: it has the token counts, and no choice.
 * Snowflake sends no finish reason, so only this event tells its complete stream from a broken one.
 */
function isClosingEvent(event: unknown): boolean {
  const choices = valueAt(event, ['choices']);
  return (
    Array.isArray(choices) && choices.length === 0 && Boolean(valueAt(event, ['usage', 'completion_tokens']))
  );
}

/** Restores the fields of the usage that a provider's package has dropped, such as OpenRouter's cost. */
function withSentUsage(usage: Finish['usage'], event: unknown): Finish['usage'] {
  const sent = valueAt(event, ['usage']) ?? valueAt(event, ['response', 'usage']);
  return usage.raw && isRecord(sent) ? { ...usage, raw: { ...(sent as JSONObject), ...usage.raw } } : usage;
}

type PiecePart = Extract<
  LanguageModelV3StreamPart,
  { readonly type: `${'text' | 'reasoning'}-${'start' | 'delta' | 'end'}` }
>;

function readKind({ type }: PiecePart): Piece['type'] {
  return type.startsWith('text') ? 'text' : 'reasoning';
}

function makePartKey(part: PiecePart): string {
  return `${readKind(part)} ${part.id}`;
}

/**
 * Creates an error with status 200, since the provider started to answer and may have charged for the call.
 */
function brokenOffError(message: string, data?: unknown): Error {
  return Object.assign(new Error(message), { statusCode: 200, data });
}

/** Converts an error in a stream: a message of the provider, or a parse error of the AI SDK. */
function findFailure(error: unknown, begun: boolean): Error {
  if (error instanceof Error) {
    // Leave out the original message, since it contains the invalid data.
    if (UNREADABLE.includes(error.name)) return brokenOffError('the stream contains invalid data');
    return 'statusCode' in error && !begun ? error : brokenOffError(error.message);
  }
  const message = isRecord(error) ? error['message'] : error;
  return brokenOffError(typeof message === 'string' ? message : 'the stream ended with an error', { error });
}

/** Gives `failure` the status that the error in `event` states, which is the first of its stream. */
function withStatedStatus(failure: Error, event: unknown): Error {
  const statusCode = readStatus(event, 200);
  return statusCode === 200 ? failure : Object.assign(failure, { statusCode });
}

const UNREADABLE: readonly string[] = ['AI_JSONParseError', 'AI_TypeValidationError'];
