/** Decodes a file for editing. Unlike `decodeText`, it keeps the byte order mark, the line ends and invalid bytes. */
import { isUtf8 } from 'node:buffer';
import { CadreError } from '../../core/errors/failures';
import { decodeLosslessly, encodeLosslessly } from '../lossless-utf8';
import { decodeLabelled, decodeText } from './text-file';

export interface EncodedText {
  /** An invalid byte of UTF-8 is a lone surrogate, which `encode` turns back into that byte. */
  readonly text: string;
  /** Common name of the encoding, such as `Windows-1252`. */
  readonly encoding: string;
  /** Throws InputInvalid if the encoding lacks a character. */
  readonly encode: (text: string) => Buffer;
}

const SAMPLE_BYTES = 64 * 1024;
/** The one or two bytes of each character, by encoding. 0 for a missing character. */
const CODE_TABLES = new Map<string, Uint16Array>();

/** Returns undefined for binary content. */
export function openText(content: Uint8Array): EncodedText | undefined {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
  if (bytes.includes(0) || /^(fffe|feff)$/.test(bytes.toString('hex', 0, 2))) return openUtf16(bytes);
  if (isUtf8(bytes))
    return { text: bytes.toString(), encoding: 'UTF-8', encode: (text) => Buffer.from(text) };
  const detected = decodeText(takeSample(bytes));
  if (detected.kind === 'binary' || detected.encoding === 'UTF-16') return undefined;
  const { encoding } = detected;
  if (encoding === 'UTF-8') return { text: decodeLosslessly(bytes), encoding, encode: encodeLosslessly };
  return { text: decodeLabelled(bytes, encoding), encoding, encode: (text) => encodeLegacy(text, encoding) };
}

/** Returns the start, which may declare the encoding, and the first part that is not ASCII. */
function takeSample(bytes: Buffer): Buffer {
  const first = bytes.findIndex((byte) => byte >= 0x80);
  return Buffer.concat([
    bytes.subarray(0, Math.min(first, 1024)),
    bytes.subarray(first, first + SAMPLE_BYTES),
  ]);
}

function openUtf16(bytes: Buffer): EncodedText | undefined {
  if (bytes.length % 2 === 1) return undefined;
  for (const order of [(one: Buffer) => one, (one: Buffer) => Buffer.from(one).swap16()]) {
    const start = order(bytes.subarray(0, SAMPLE_BYTES)).toString('utf16le');
    const isLikely = start.startsWith('\ufeff') || start.replace(/[^\s!-~]/g, '').length > start.length / 2;
    // oxlint-disable-next-line no-control-regex -- control characters identify binary content.
    if (!isLikely || /[\0-\x06]/.test(start)) continue;
    const encode = (text: string): Buffer => order(Buffer.from(text, 'utf16le'));
    return { text: order(bytes).toString('utf16le'), encoding: 'UTF-16', encode };
  }
  return undefined;
}

function encodeLegacy(text: string, encoding: string): Buffer {
  const codes = CODE_TABLES.get(encoding) ?? buildCodeTable(encoding);
  CODE_TABLES.set(encoding, codes);
  const bytes = Buffer.allocUnsafe(2 * text.length);
  let length = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = codes[text.charCodeAt(at)];
    if (!code) {
      const character = JSON.stringify(String.fromCodePoint(text.codePointAt(at) as number));
      throw new CadreError(
        'InputInvalid',
        `The file is in ${encoding}, in which ${character} cannot be written. Use another character or an escape sequence. To change to UTF-8, remove the file and write it again`,
      );
    }
    if (code > 0xff) bytes[length++] = code >> 8;
    bytes[length++] = code & 0xff;
  }
  return bytes.subarray(0, length);
}

/** Inverts the decoder, because Node has no encoders for older encodings. */
function buildCodeTable(encoding: string): Uint16Array {
  const codes = new Uint16Array(0x10000);
  const add = (code: number): boolean => {
    const character = decodeLabelled(
      code > 0xff ? Buffer.of(code >> 8, code & 0xff) : Buffer.of(code),
      encoding,
    );
    const isValid = character.length === 1 && character !== '\ufffd';
    if (isValid) codes[character.charCodeAt(0)] ||= code;
    return isValid;
  };
  for (let first = 1; first <= 0xff; first += 1)
    if (!add(first)) for (let second = 0x40; second < 0xff; second += 1) add(first * 0x100 + second);
  return codes;
}
