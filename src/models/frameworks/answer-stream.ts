import type {
  LanguageModelV3GenerateResult,
  LanguageModelV3StreamPart,
  LanguageModelV3StreamResult,
} from '@ai-sdk/provider';
import { omitUndefined } from '../../core/values/omit-undefined';
import { pickCitations } from '../providers/provider-parts';

/** Returns a complete answer as the result of `doStream`. */
export function toStreamResult(answer: LanguageModelV3GenerateResult): LanguageModelV3StreamResult {
  const headers = answer.response?.headers;
  return { stream: answerStream(answer), ...(headers && { response: { headers } }) };
}

/** Returns a complete answer as a stream, with one delta per text. */
export function answerStream(
  answer: LanguageModelV3GenerateResult,
): ReadableStream<LanguageModelV3StreamPart> {
  const { content, warnings, response, finishReason, usage, providerMetadata } = answer;
  const parts: LanguageModelV3StreamPart[] = [
    { type: 'stream-start', warnings },
    toMetadataPart(response),
    ...content.flatMap(toStreamParts),
    { type: 'finish', finishReason, usage, ...omitUndefined({ providerMetadata }) },
  ];
  return new ReadableStream({
    start(controller) {
      for (const part of parts) controller.enqueue(part);
      controller.close();
    },
  });
}

export function toMetadataPart({
  headers: _headers,
  ...metadata
}: NonNullable<LanguageModelV3GenerateResult['response']> = {}): LanguageModelV3StreamPart {
  return { type: 'response-metadata', ...metadata };
}

export function toStreamParts(
  part: LanguageModelV3GenerateResult['content'][number],
  index: number,
): LanguageModelV3StreamPart[] {
  if (part.type !== 'text' && part.type !== 'reasoning') return [part];
  const { type, text, providerMetadata } = part;
  const common = { id: String(index), ...omitUndefined({ providerMetadata }) };
  return [
    { type: `${type}-start`, ...common },
    { type: `${type}-delta`, id: common.id, delta: text },
    { type: `${type}-end`, ...common, ...pickCitations(part) },
  ];
}
