/**
 * Converts files of AI SDK 7 to the forms that version 6 and its providers read. Version 7 wraps the data of a file in an
 * object with its type, has no separate parts for pictures, and accepts `image` as a media type.
 */
import { isArrayBuffer } from 'node:util/types';
import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import { isRecord } from '../../core/values/json';
import { holdsUntrusted } from '../../util/untrusted';
import { aiSdk } from '../ai-sdk';
import { imageHeader } from '../file-tokens/image-header';
import { isAdapter, isPictureUrl } from './model-object';

type Part = Record<string, unknown>;
type Bytes = string | Uint8Array | ArrayBuffer;

/** The content of a file. A reference has the id of an uploaded file for each provider. */
type FileData =
  | { readonly type: 'data'; readonly data: Bytes }
  | { readonly type: 'url'; readonly url: URL | string; readonly originalUrl?: string }
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'reference'; readonly reference: Readonly<Record<string, unknown>> };

const PICTURE_PARTS: Readonly<Record<string, string>> = {
  'file-data': 'image-data',
  'file-url': 'image-url',
  'file-id': 'image-file-id',
};

/** Returns a message in a form that both versions accept. References stay, because version 6 has no form for them. */
export function convertMessageFiles(message: unknown): unknown {
  if (!isRecord(message) || !Array.isArray(message['content'])) return message;
  return { ...message, content: message['content'].map(convertPart) };
}

/** Returns true for a part that only the loop of version 7 accepts, even after {@link convertMessageFiles}. */
export function needsVersion7(part: unknown): boolean {
  if (!isRecord(part)) return false;
  return (
    part['type'] === 'custom' || part['type'] === 'reasoning-file' || readData(part)?.type === 'reference'
  );
}

/** Returns the request as `model` reads it. Throws if it has a reference that the provider's package cannot send. */
export function convertRequestFiles(
  request: LanguageModelV3CallOptions,
  model: LanguageModelV3,
): LanguageModelV3CallOptions {
  if (isAdapter(model)) return request;
  const prompt = request.prompt.map((message) => {
    if (message.role === 'system') return message;
    const content = message.content.map((part) => resolveReference(convertPart(part), model.provider));
    return content.every((part, index) => part === message.content[index])
      ? message
      : ({ ...message, content } as typeof message);
  });
  return { ...request, prompt };
}

/** Converts one part of a tool's result. Providers of version 6 drop or misread a picture in a part for files. */
export function convertResultPart(given: object): object {
  const part = unwrapResultPart(given as Part);
  const { type, mediaType, url } = part;
  const isPicture = typeof mediaType === 'string' ? mediaType.startsWith('image') : isPictureUrl(url);
  const pictureType = isPicture ? PICTURE_PARTS[String(type)] : undefined;
  return pictureType === undefined ? part : completeMediaType({ ...part, type: pictureType });
}

function unwrapResultPart(part: Part): Part {
  const { data: _wrapped, ...rest } = part;
  const file = part['type'] === 'file' ? readData(part) : undefined;
  if (file === undefined) return part;
  if (file.type === 'text') return { type: 'text', text: file.text };
  if (file.type === 'url') return { ...rest, type: 'file-url', url: file.originalUrl ?? String(file.url) };
  if (file.type === 'reference') return { ...rest, type: 'file-id', fileId: file.reference };
  return { ...rest, type: 'file-data', data: toBase64(file.data) };
}

/** Converts one part of a message. Returns invalid parts unchanged. */
export function convertPart(part: unknown): unknown {
  if (!isRecord(part)) return part;
  const { type, output } = part;
  if (type === 'tool-result' && isRecord(output) && output['type'] === 'content') {
    if (!Array.isArray(output['value']) || !output['value'].every(isRecord)) return part;
    return { ...part, output: { ...output, value: output['value'].map(convertResultPart) } };
  }
  if (type !== 'file') return part;
  const file = readData(part);
  if (file === undefined || file.type === 'reference') return completeMediaType(part);
  if (file.type === 'url') return completeMediaType({ ...part, data: file.url });
  // Base64 would hide the marks from the rule on untrusted text.
  if (file.type === 'text' && holdsUntrusted(file.text)) return { type: 'text', text: file.text };
  const data = file.type === 'text' ? Buffer.from(file.text).toString('base64') : file.data;
  return completeMediaType({ ...part, data });
}

/** Returns undefined if the part has no valid data in a form of version 7. */
function readData(part: Part): FileData | undefined {
  const data = part['type'] === 'image' ? part['image'] : part['type'] === 'file' ? part['data'] : undefined;
  if (!isRecord(data) || isBytes(data)) return undefined;
  const { type, url } = data;
  if (type === 'data') return isBytes(data['data']) ? (data as FileData) : undefined;
  if (type === 'url') return URL.canParse(String(url)) ? (data as FileData) : undefined;
  if (type === 'text') return typeof data['text'] === 'string' ? (data as FileData) : undefined;
  // A reference may also come without the wrapper.
  const reference = type === 'reference' ? data['reference'] : data;
  if (!isRecord(reference)) return undefined;
  const ids = Object.values(reference);
  const isReference = ids.length > 0 && ids.every((id) => typeof id === 'string');
  return isReference ? { type: 'reference', reference } : undefined;
}

function completeMediaType(part: Part): Part {
  const { mediaType, data } = part;
  if (mediaType === 'text') return { ...part, mediaType: 'text/plain' };
  if (mediaType !== 'image') return part;
  const header = isBytes(data) ? imageHeader(Buffer.from(toBase64(data), 'base64')) : undefined;
  return { ...part, mediaType: header?.mediaType ?? 'image/*' };
}

/** Only OpenAI's package of version 6 sends an uploaded picture or PDF. It takes the id in place of the data. */
function resolveReference(part: unknown, provider: string): unknown {
  const file = isRecord(part) ? readData(part) : undefined;
  if (file?.type !== 'reference') return part;
  const [name = ''] = provider.split('.');
  const id = file.reference[name];
  const isSupported = /^(?:image\/|application\/pdf$)/.test(String((part as Part)['mediaType']));
  if (id !== undefined && isSupported && /^(?:openai|azure)\.responses$/.test(provider))
    return { ...(part as Part), data: id };
  throw new (aiSdk().UnsupportedFunctionalityError)({
    functionality: 'file references',
    message: `Expected the data or URL of a file, got a reference to an upload at ${Object.keys(file.reference).join(', ')}. Send the data, or use a model object of AI SDK 7`,
  });
}

function isBytes(data: unknown): boolean {
  return typeof data === 'string' || ArrayBuffer.isView(data) || isArrayBuffer(data);
}

function toBase64(data: unknown): string {
  return typeof data === 'string' ? data : Buffer.from(data as Uint8Array).toString('base64');
}
