/** Reads the images and documents in a message, and refuses those that the providers refuse. */
import { isRecord, valueAt } from '../../core/values/json';
import { imageHeader } from '../../models/file-tokens/image-header';
import { BadRequest, type ScriptedFile, given, listOf, textOf } from './request';

type Fields = Readonly<Record<string, unknown>>;

const PDF = 'application/pdf';
/** Anthropic's limit for the base64 of an image. */
const IMAGE_MAXIMUM_LENGTH = 10 * 1024 * 1024;
/** Default tokens of a document, and the maximum for an image. */
const FILE_TOKENS = 1000;
const PIXELS_PER_TOKEN = 1024;

/** Returns the files in the content of a message in any format, as a field of `ScriptedMessage`. */
export function filesIn(content: unknown): { readonly files?: readonly ScriptedFile[] } {
  const files = listOf(content)
    .filter(isRecord)
    .flatMap((part) => fileOf(part) ?? []);
  return files.length === 0 ? {} : { files };
}

/** Returns the default input tokens of JSON with this size and these files. Base64 does not count as text. */
export function inputTokensOf(bytes: number, files: readonly ScriptedFile[]): number {
  const base64 = files.reduce((sum, { data }) => sum + Math.ceil((data?.length ?? 0) / 3) * 4, 0);
  return files.reduce((sum, file) => sum + tokensOf(file), Math.ceil(Math.max(0, bytes - base64) / 4));
}

function tokensOf({ data }: ScriptedFile): number {
  const image = data && imageHeader(Buffer.from(data.buffer, data.byteOffset, data.length));
  return Math.min(FILE_TOKENS, image ? Math.ceil((image.width * image.height) / PIXELS_PER_TOKEN) : Infinity);
}

function fileOf(part: Fields): ScriptedFile | undefined {
  const { type, source, title, image_url: image, file } = part;
  switch (type) {
    case 'image':
    case 'document':
      return { ...anthropicFile(type, isRecord(source) ? source : {}), ...given('name', title as string) };
    case 'image_url':
    case 'input_image':
      return pdfAsImage(part) ?? openaiImage(textOf(isRecord(image) ? image['url'] : image));
    case 'file':
    case 'input_file':
      return openaiDocument(isRecord(file) ? file : part);
    default:
      return undefined;
  }
}

/** Returns the PDF in an `image_url` part of Chat Completions. Only Gemini accepts it there. */
export function pdfAsImage(part: Fields): ScriptedFile | undefined {
  const inline = dataUrl(textOf(valueAt(part, ['image_url', 'url'])));
  return inline?.mediaType === PDF ? pdf(PDF, inline.base64) : undefined;
}

function anthropicFile(kind: 'image' | 'document', source: Fields): ScriptedFile {
  const { type, url, media_type: mediaType } = source;
  const data = textOf(source['data']);
  if (type === 'url') return linked(kind === 'image' ? 'image/*' : PDF, textOf(url));
  if (type === 'text') return { mediaType: 'text/plain', data: Buffer.from(data) };
  if (kind === 'document') return pdf(textOf(mediaType), data);
  if (data.length > IMAGE_MAXIMUM_LENGTH) throw new BadRequest('image exceeds 10 MB maximum');
  const image = inlineImage(data);
  if (image.mediaType === mediaType) return image;
  throw new BadRequest(`Image does not match the provided media type ${textOf(mediaType)}`);
}

function openaiImage(url: string): ScriptedFile {
  const inline = dataUrl(url);
  return inline === undefined ? linked('image/*', url) : inlineImage(inline.base64);
}

function openaiDocument({ file_url: url, file_data: data, filename }: Fields): ScriptedFile {
  if (url !== undefined) return linked(PDF, textOf(url));
  const inline = dataUrl(textOf(data));
  if (inline === undefined) throw new BadRequest("Invalid 'file_data': expected a base64-encoded data URL");
  if (textOf(filename) === '') throw new BadRequest("Missing required parameter: 'filename'");
  return { ...pdf(inline.mediaType, inline.base64), name: textOf(filename) };
}

function dataUrl(url: string): { readonly mediaType: string; readonly base64: string } | undefined {
  const [start, mediaType = ''] = /^data:([^;,]+);base64,/.exec(url) ?? [];
  return start === undefined ? undefined : { mediaType, base64: url.slice(start.length) };
}

function linked(mediaType: string, url: string): ScriptedFile {
  if (!/^https?:\/\//.test(url)) throw new BadRequest('Invalid file URL: expected http or https');
  return { mediaType, url };
}

function inlineImage(base64: string): ScriptedFile {
  const data = Buffer.from(base64, 'base64');
  const header = imageHeader(data);
  if (header === undefined) throw new BadRequest('Could not process image: expected PNG, JPEG, GIF or WebP');
  return { mediaType: header.mediaType, data };
}

function pdf(mediaType: string, base64: string): ScriptedFile {
  const data = Buffer.from(base64, 'base64');
  if (mediaType !== PDF || !data.subarray(0, 1024).includes('%PDF-')) {
    throw new BadRequest('The PDF specified was not valid');
  }
  return { mediaType, data };
}
