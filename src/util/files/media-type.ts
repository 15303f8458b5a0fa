import { extname } from 'node:path';
import { decodeBytes } from './decode-text';
import { findOfficeFormat } from './office/office-parts';

/** The first bytes of the formats that models read, as Latin-1 text. */
const SIGNATURES: readonly (readonly [string, RegExp])[] = [
  ['image/png', /^\x89PNG\r\n/],
  ['image/jpeg', /^\xff\xd8\xff/],
  ['image/gif', /^GIF8[79]a/],
  ['image/webp', /^RIFF.{4}WEBP/s],
  // Some programs write a byte order mark or empty lines first.
  ['application/pdf', /^(?:\xef\xbb\xbf)?\s*%PDF-/],
];
const SIGNATURE_BYTES = 64;
const TEXT_SAMPLE_BYTES = 64 * 1024;
const UNKNOWN = 'application/octet-stream';

const BY_EXTENSION: Readonly<Record<string, string>> = {
  '.txt': 'text/plain',
  '.md': 'text/markdown',
  '.csv': 'text/csv',
  '.html': 'text/html',
  '.json': 'application/json',
  '.heic': 'image/heic',
  '.tif': 'image/tiff',
  '.tiff': 'image/tiff',
  '.svg': 'image/svg+xml',
  '.mp3': 'audio/mpeg',
  '.wav': 'audio/wav',
  '.mp4': 'video/mp4',
  '.docx': 'application/vnd.openxmlformats-officedocument.wordprocessingml.document',
  '.xlsx': 'application/vnd.openxmlformats-officedocument.spreadsheetml.sheet',
};

/** Returns the media type of a file. Only its content makes it an image or a PDF that models read. */
export function mediaTypeOf(content: Buffer, name: string, declared: string): string {
  const start = content.toString('latin1', 0, SIGNATURE_BYTES);
  const [found] = SIGNATURES.find(([, signature]) => signature.test(start)) ?? [];
  if (found !== undefined) return found;
  const named = BY_EXTENSION[extname(name).toLowerCase()];
  if (named !== undefined) return named;
  const type = declared.replace(/\s*;.*/s, '');
  const isUnknown = type === '' || type === UNKNOWN || SIGNATURES.some(([known]) => known === type);
  if (isUnknown) return BY_EXTENSION[findOfficeFormat(content) ?? ''] ?? UNKNOWN;
  // Browsers derive the type from the name, so they declare TypeScript as video/mp2t.
  const isMedia = /^(audio|video|image)\/(?!svg)/.test(type);
  return isMedia && isText(content) ? 'text/plain' : type;
}

/** Text in a legacy encoding counts too. It cannot be decoded, but has no zero bytes. */
function isText(content: Buffer): boolean {
  const sample = content.subarray(0, TEXT_SAMPLE_BYTES);
  const { kind } = decodeBytes(sample, { isCut: sample.length < content.length });
  return kind === 'text' || (kind === 'invalid' && !sample.includes(0));
}
