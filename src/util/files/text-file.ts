/**
 * Decodes the user's text files, as saved by editors, Windows programs and spreadsheets. All code that reads
 * such files uses this module:
 *
 * - Documents ({@link decodeText}): any common encoding. If the file does not declare its encoding, it is
 *   detected. The result contains its name.
 * - Plans, sagas and settings ({@link readTextFile}, {@link unicodeText}): UTF-8 or UTF-16. Other encodings
 *   are refused, because a wrongly detected encoding could change a name that is then acted on.
 *
 * Line ends become `\n`, and a byte-order mark is removed. To edit a file, use `encoded-text.ts`, which keeps both.
 */
import { TextDecoder } from 'node:util';
import type * as jschardet from 'jschardet';
import { parseWithPosition } from './json-syntax';
import { readLimitedFile } from './read-limited';

export type DecodedText =
  | {
      readonly kind: 'text';
      readonly text: string;
      /** Common name of the encoding, such as `Windows-1252`. */
      readonly encoding: string;
      /** Number of characters that could not be decoded. They are U+FFFD in `text`. */
      readonly unreadable: number;
    }
  | { readonly kind: 'binary' };

/** Size limit of an input, a plan, a saga or a file with settings. */
const TEXT_MAXIMUM_MIB = 16;

const UTF_8 = 'UTF-8';
const UTF_16 = 'UTF-16';
const WINDOWS_1252 = 'Windows-1252';

/** Encodings that can be detected, with their names in `jschardet`, in `TextDecoder` and in messages. */
const DETECTED: readonly (readonly [detected: string, label: string, name: string])[] = [
  ['utf-16-le', 'utf-16le', UTF_16],
  ['utf-16-be', 'utf-16be', UTF_16],
  ['windows-1250', 'windows-1250', 'Windows-1250'],
  ['windows-1251', 'windows-1251', 'Windows-1251'],
  ['windows-1252', 'windows-1252', WINDOWS_1252],
  ['windows-1253', 'windows-1253', 'Windows-1253'],
  ['windows-1254', 'windows-1254', 'Windows-1254'],
  ['windows-1255', 'windows-1255', 'Windows-1255'],
  ['windows-1256', 'windows-1256', 'Windows-1256'],
  ['windows-1257', 'windows-1257', 'Windows-1257'],
  ['cp1258', 'windows-1258', 'Windows-1258'],
  ['cp874', 'windows-874', 'Windows-874'],
  ['koi8-r', 'koi8-r', 'KOI8-R'],
  ['cp932', 'shift_jis', 'Shift-JIS'],
  ['euc-jis-2004', 'euc-jp', 'EUC-JP'],
  ['gb18030', 'gb18030', 'GBK'],
  ['big5hkscs', 'big5', 'Big5'],
  ['cp949', 'euc-kr', 'EUC-KR'],
];

/** First bytes of binary formats that could be mistaken for text. */
const BINARY_MARKS = [
  '%PDF-',
  'PK\u0003\u0004',
  '\u007fELF',
  '\u0089PNG',
  '\u00ff\u00d8\u00ff',
  'GIF8',
  '\u001f\u008b',
];
/** Maximum share of control characters in a text. A file with more is binary. */
const STRANGE_MAXIMUM = 0.05;
/** Half the number of bytes that the detector examines. */
const DETECTION_BYTES = 100_000;

/** Decodes a text in any common encoding. */
export function decodeText(bytes: Uint8Array): DecodedText {
  const marked = markedEncoding(bytes);
  if (marked !== undefined) return decodeAs(bytes, marked === 'utf-8' ? UTF_8 : UTF_16, marked);
  const start = latin1(bytes.subarray(0, 8));
  if (BINARY_MARKS.some((mark) => start.startsWith(mark))) return { kind: 'binary' };
  const hasZeros = bytes.includes(0);
  const text = new TextDecoder().decode(bytes);
  const unreadable = count(text, /\uFFFD/g);
  // A few invalid bytes do not rule out UTF-8: the file may be truncated or badly edited. It counts as UTF-8
  // if most of its non-ASCII characters are valid.
  if (unreadable === 0 || count(text, /[^\0-\x7f\uFFFD]/g) > unreadable) {
    const decoded = checked(text, UTF_8);
    if (decoded.kind === 'text' || !hasZeros) return decoded;
  }
  const declared = hasZeros ? undefined : declaredEncoding(bytes);
  if (declared !== undefined) return decodeAs(bytes, nameOf(declared), declared);
  const [, label, name] = detect(bytes) ?? [];
  // Text in older encodings contains no zero bytes.
  if (label === undefined || name === undefined || (hasZeros && name !== UTF_16)) return { kind: 'binary' };
  return decodeAs(bytes, name, label);
}

/**
 * Decodes UTF-8 and UTF-16. Throws an Error for any other encoding, with its probable name. The message is
 * worded to follow the name of the file.
 */
export function unicodeText(bytes: Uint8Array): string {
  const decoded = decodeText(bytes);
  if (decoded.kind === 'binary') throw new Error('expected a text in UTF-8');
  const { text, encoding, unreadable } = decoded;
  if (!encoding.startsWith('UTF-')) {
    throw new Error(`expected a text in UTF-8, but this seems to be ${encoding}: save it as UTF-8`);
  }
  if (unreadable > 0) {
    const line = text.slice(0, text.indexOf('\uFFFD')).split('\n').length;
    throw new Error(`expected a text in UTF-8, but line ${line} has invalid bytes: save it as UTF-8`);
  }
  return text;
}

/**
 * Returns the text of a file in UTF-8 or UTF-16. Throws the errors of the file system and of
 * {@link unicodeText}, and RangeError for a file above 16 MiB.
 */
export function readTextFile(path: string): string {
  return unicodeText(readLimitedFile(path, TEXT_MAXIMUM_MIB));
}

/** Parses a JSON file. Throws the errors of {@link readTextFile} and {@link parseJson}. */
export function readJsonFile(path: string): unknown {
  return parseJson(readTextFile(path), parseWithPosition);
}

/**
 * Parses JSON. Accepts no-break and other special spaces between values, which text from web pages often has.
 * Throws SyntaxError, also for an integer that would lose digits.
 */
export function parseJson(text: string, parse: (text: string) => unknown = JSON.parse): unknown {
  const value: unknown = parseSpaced(text, parse);
  for (const [part] of text.matchAll(TEXT_OR_WHOLE_NUMBER)) {
    if (!part.startsWith('"') && !Number.isSafeInteger(Number(part)))
      throw new SyntaxError(`${part} has too many digits for a number: write "${part}" in quotes`);
  }
  return value;
}

const TEXT_OR_WHOLE_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/**
 * Parses `text`. If `parse` throws, replaces special spaces outside of quotation marks with normal ones and
 * tries again.
 */
export function parseSpaced<Value>(text: string, parse: (text: string) => Value): Value {
  try {
    return parse(text);
  } catch (error) {
    const spaced = text.replace(/"[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*'|[\p{Zs}\u200b\ufeff]/gu, (part) =>
      /^["']/.test(part) ? part : ' ',
    );
    if (spaced === text) throw error;
    return parse(spaced);
  }
}

/**
 * Converts the chunks of a file to UTF-8 without a byte-order mark. The file must be UTF-8, or UTF-16 with a
 * byte-order mark.
 */
export async function* toUtf8(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | undefined;
  let isFirst = true;
  for await (const chunk of chunks) {
    const marked = isFirst ? markedEncoding(chunk) : undefined;
    isFirst = false;
    if (marked === 'utf-8') yield chunk.subarray(3);
    else {
      if (marked !== undefined) decoder = new TextDecoder(marked);
      yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }));
    }
  }
}

/**
 * Decodes bytes with a known encoding, such as that of an HTTP header. Throws RangeError for an unknown
 * `label`.
 */
export function decodeLabelled(bytes: Uint8Array, label: string): string {
  const decoder = new TextDecoder(label);
  // Some versions of Node decode it as ISO-8859-1, which has no typographic quotation marks, dashes or euro
  // sign.
  return decoder.encoding === 'windows-1252' ? windows1252(bytes) : decoder.decode(bytes);
}

function decodeAs(bytes: Uint8Array, name: string, label: string): DecodedText {
  return checked(decodeLabelled(bytes, label), name);
}

function checked(decoded: string, encoding: string): DecodedText {
  const unreadable = count(decoded, /\uFFFD/g);
  // oxlint-disable-next-line no-control-regex -- control characters are what is counted.
  const strange = unreadable + count(decoded, /[\0-\x08\x0e-\x1a\x1c-\x1f]/g);
  if (strange > STRANGE_MAXIMUM * decoded.length) return { kind: 'binary' };
  return { kind: 'text', text: decoded.replace(/\r\n?/g, '\n'), encoding, unreadable };
}

/** Returns the encoding of a byte-order mark. */
function markedEncoding([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xef && second === 0xbb && third === 0xbf) return 'utf-8';
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined;
}

/**
 * Returns the encoding that an HTML or XML file declares, as a name for `TextDecoder`. Returns undefined for
 * UTF-8, which is recognised without a declaration.
 */
function declaredEncoding(bytes: Uint8Array): string | undefined {
  const start = latin1(bytes.subarray(0, 1024));
  const [, label] =
    /<meta\s[^>]*?charset\s*=\s*["']?\s*([\w:.-]+)/i.exec(start) ??
    /^\s*<\?xml\s[^>]*?encoding\s*=\s*["']([\w:.-]+)/i.exec(start) ??
    [];
  if (label === undefined) return undefined;
  try {
    const { encoding } = new TextDecoder(label);
    return encoding.startsWith('utf-') ? undefined : encoding;
  } catch {
    return undefined;
  }
}

function nameOf(label: string): string {
  return DETECTED.find(([, known]) => known === label)?.[2] ?? label.toUpperCase();
}

/** Returns a row of {@link DETECTED}, or undefined if the bytes are not text. */
function detect(bytes: Uint8Array): (typeof DETECTED)[number] | undefined {
  // Loading this takes 0.1 s, so do it only for files that are not UTF-8.
  const { detectAll } = require('jschardet') as typeof jschardet;
  const first = bytes.findIndex((byte) => byte === 0 || byte >= 0x80);
  const from = first > DETECTION_BYTES ? first - (first % 2) : 0;
  const found = detectAll(bytes.subarray(from, from + 2 * DETECTION_BYTES), {
    detectEncodings: DETECTED.map(([name]) => name),
    minimumThreshold: 0,
  });
  const [best] = found;
  if (best === undefined || best.encoding === null) return undefined;
  // A few accented letters are not enough to detect the language. Prefer this encoding, because it is by far
  // the most common.
  const common = found.find(({ encoding }) => encoding === WINDOWS_1252);
  const { encoding } = common !== undefined && common.confidence > (best.confidence * 2) / 3 ? common : best;
  const plain = (name: string | null): string => (name ?? '').toLowerCase().replace(/[^a-z0-9]/g, '');
  return DETECTED.find((names) => names.some((name) => plain(name) === plain(encoding)));
}

/** The characters for the bytes 0x80 to 0x9f. */
const WINDOWS_1252_PUNCTUATION = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ';

function windows1252(bytes: Uint8Array): string {
  return latin1(bytes).replace(
    /[\x80-\x9f]/g,
    (character) => WINDOWS_1252_PUNCTUATION[character.charCodeAt(0) - 0x80] ?? character,
  );
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}

function count(text: string, pattern: RegExp): number {
  let found = 0;
  for (const _ of text.matchAll(pattern)) found++;
  return found;
}
