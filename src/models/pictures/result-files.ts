/** Reads the files that a tool's result has as base64. */
import type { LanguageModelV3Message } from '@ai-sdk/provider';
import type { ModelMessage } from 'ai';
import { isRecord, valueAt } from '../../core/values/json';
import type { Path } from '../../storage/transcript/packed';

/** A message of the transcript or of a request. */
export type AnyMessage = ModelMessage | LanguageModelV3Message;

/** Provider options that mark the picture of an MCP tool. Stored data. */
export const FROM_MCP = { cadre: { fromMcp: true } } as const;

export function isFromMcp(part: unknown): boolean {
  return valueAt(part, ['providerOptions', 'cadre', 'fromMcp']) === true;
}

/** Returns the base64 of a picture in a tool's result, in the form of AI SDK 6 or 7. Undefined for other values. */
export function readPictureData(part: unknown): string | undefined {
  if (!isRecord(part) || !String(part['mediaType']).startsWith('image')) return undefined;
  const { type, data } = part;
  const hasPlainData = type === 'image-data' || type === 'file-data' || type === 'media';
  const base64 = hasPlainData ? data : valueAt(data, ['data']);
  return typeof base64 === 'string' ? base64 : undefined;
}

/** Changes the `data` of each picture in the results of tools. A message without a change stays the same object. */
export function mapPictures<Message extends AnyMessage>(
  messages: readonly Message[],
  change: (data: string, path: Path) => string,
): Message[] {
  return messages.map((message, index) => {
    if (message.role !== 'tool') return message;
    let isChanged = false;
    const content = message.content.map((result, resultIndex) => {
      if (result.type !== 'tool-result' || result.output.type !== 'content') return result;
      const value = result.output.value.map((part, partIndex) => {
        if (!isPlainPicture(part)) return part;
        const data = change(part.data, [index, 'content', resultIndex, 'output', 'value', partIndex, 'data']);
        isChanged ||= data !== part.data;
        return { ...part, data };
      });
      return { ...result, output: { ...result.output, value } };
    });
    return isChanged ? { ...message, content } : message;
  });
}

/** The media type `image` does not count, because a request completes it from the content. */
function isPlainPicture(part: object): part is { readonly data: string } {
  const mediaType = valueAt(part, ['mediaType']);
  return typeof valueAt(part, ['data']) === 'string' && String(mediaType).startsWith('image/');
}
