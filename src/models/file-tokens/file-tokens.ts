import { Buffer } from 'node:buffer';
import { modelFacts } from '../model-facts';
import { type ImageSize, base64ImageHeader, imageHeader } from './image-header';
import { imageTokens } from './image-tokens';
import { pdfSize } from './pdf-size';
import type { PromptFile } from './split-files';

/** The largest context window of the listed models. Providers refuse longer prompts without a charge. */
const CONTEXT_WINDOW_TOKENS = 1_050_000;
/** An A4 page at 200 dpi. Providers give the model an image of each page in addition to its text. */
const PAGE: ImageSize = { width: 1654, height: 2339 };
/** Minimum text tokens per page, since a provider may recognize text in a scanned page. */
const PAGE_TEXT_TOKENS = 1500;
/** Hosts that always get the files in a tool result as files. Another model object may send their base64 as text. */
const FILES_IN_TOOL_RESULTS = /^(?:anthropic|amazon-bedrock|bedrock|vertex)\//;

/** Returns the maximum number of input tokens that `model` (`provider/model`) counts for `file`. */
export function fileTokens(model: string, { mediaType, data, inToolResult }: PromptFile): number {
  const asText = Math.ceil(Buffer.byteLength(data ?? '', 'base64') / 3) * 4;
  const least = inToolResult && !FILES_IN_TOOL_RESULTS.test(model) ? asText : 0;
  if (mediaType.startsWith('image')) {
    const header = typeof data === 'string' ? base64ImageHeader(data) : data && imageHeader(bytesOf(data));
    const asPicture = imageTokens(model, header);
    return modelFacts(model)?.inputs?.includes('image') ? asPicture : Math.max(least, asPicture);
  }
  if (data === undefined) return CONTEXT_WINDOW_TOKENS;
  return mediaType === 'application/pdf' ? Math.max(least, pdfTokens(model, bytesOf(data))) : asText;
}

function pdfTokens(model: string, bytes: Buffer): number {
  const size = pdfSize(bytes);
  if (size === undefined) return CONTEXT_WINDOW_TOKENS;
  const { pages, textBytes } = size;
  const tokens = pages * imageTokens(model, PAGE) + Math.max(textBytes, pages * PAGE_TEXT_TOKENS);
  return Math.min(tokens, CONTEXT_WINDOW_TOKENS);
}

function bytesOf(data: Uint8Array | string): Buffer {
  return typeof data === 'string'
    ? Buffer.from(data, 'base64')
    : Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}
