import { isUtf8 } from 'node:buffer';

/** Matches a UTF-8 character outside ASCII, or else one invalid byte, in a string with one character per byte. */
export const SEQUENCE =
  /(?:[\xc2-\xdf]|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|(?:[\xe1-\xec\xee\xef]|\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]|[\x80-\xff]/g;
const ESCAPE_BASE = 0xdc00;
const ESCAPES = /[\udc80-\udcff]/gu;

/** Decodes UTF-8. Each invalid byte becomes a lone surrogate, as with Python's `surrogateescape`. */
export function decodeLosslessly(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  const text = Buffer.allocUnsafe(2 * bytes.length);
  const raw = bytes.toString('latin1');
  let [read, written] = [0, 0];
  for (const { 0: found, index } of raw.matchAll(SEQUENCE)) {
    if (found.length > 1) continue;
    if (index > read) written += text.write(bytes.toString('utf8', read, index), written, 'utf16le');
    written = text.writeUInt16LE(ESCAPE_BASE + found.charCodeAt(0), written);
    read = index + 1;
  }
  return text.toString('utf16le', 0, written) + bytes.toString('utf8', read);
}

/** Reverses {@link decodeLosslessly}. */
export function encodeLosslessly(text: string): Buffer {
  const bytes = Buffer.allocUnsafe(Buffer.byteLength(text));
  let [read, written] = [0, 0];
  for (const { index } of text.matchAll(ESCAPES)) {
    written += bytes.write(text.slice(read, index), written);
    written = bytes.writeUInt8(text.charCodeAt(index) - ESCAPE_BASE, written);
    read = index + 1;
  }
  return bytes.subarray(0, written + bytes.write(text.slice(read), written));
}
