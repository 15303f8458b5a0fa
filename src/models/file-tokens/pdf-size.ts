/** Measures a PDF without interpreting it. A PDF parser is an optional dependency and takes seconds. */
import { Buffer } from 'node:buffer';
import { constants, inflateSync } from 'node:zlib';

export interface PdfSize {
  readonly pages: number;
  /** Length of all strings that the pages draw. */
  readonly textBytes: number;
}

/** Limit for all decompressed streams together. */
const INFLATED_MAXIMUM_BYTES = 64 * 1024 * 1024;
/** Dictionaries of streams that contain neither pages nor text: images, fonts, indexes and attachments. */
const SKIPPED =
  /\/Subtype\s*\/(?:Image|Type1C|CIDFontType0C|OpenType)\b|\/Length1\b|\/Type\s*\/(?:XRef|EmbeddedFile)\b/;

/** Returns undefined if the PDF is encrypted, damaged, too large, or uses an unsupported compression. */
export function pdfSize(bytes: Buffer): PdfSize | undefined {
  try {
    const { objects, textBytes } = scan(bytes.toString('latin1'));
    const pages = pagesIn(objects);
    return pages === 0 || /\/Encrypt\b/.test(objects) ? undefined : { pages, textBytes };
  } catch {
    return undefined;
  }
}

/** Returns the source of all objects without their streams, and the length of the text in the streams. */
function scan(file: string): { readonly objects: string; readonly textBytes: number } {
  const objects: string[] = [];
  const starts = />>\s{0,16}stream(?:\r\n|\r|\n)/g;
  let left = INFLATED_MAXIMUM_BYTES;
  let textBytes = 0;
  let at = 0;
  while (starts.test(file)) {
    const before = file.slice(at, starts.lastIndex);
    at = file.indexOf('endstream', starts.lastIndex);
    if (at < 0) throw new Error('A stream has no end');
    const stream = file.slice(starts.lastIndex, at);
    starts.lastIndex = at;
    objects.push(before);
    const dictionary = before.slice(Math.max(0, before.lastIndexOf('endobj')));
    if (SKIPPED.test(dictionary)) continue;
    const content = decoded(stream, dictionary, left);
    left -= content.length;
    if (/\/Type\s*\/ObjStm\b/.test(dictionary)) objects.push(content);
    else if (/\bBT\b/.test(content)) textBytes += stringBytes(content);
  }
  return { objects: [...objects, file.slice(at)].join('\n'), textBytes };
}

function decoded(stream: string, dictionary: string, maxOutputLength: number): string {
  let bytes: Buffer = Buffer.from(stream, 'latin1');
  for (const [, filter] of dictionary.matchAll(/\/(\w{1,16})Decode\b/g)) {
    if (filter === 'ASCII85') bytes = fromAscii85(bytes);
    else if (filter === 'Flate') {
      bytes = inflateSync(bytes, { maxOutputLength, finishFlush: constants.Z_SYNC_FLUSH });
    } else throw new Error(`Unsupported filter ${filter}`);
  }
  return bytes.toString('latin1');
}

function fromAscii85(encoded: Buffer): Buffer {
  const [data = ''] = encoded.toString('latin1').split('~');
  const digits = data.replace(/\s/g, '').replaceAll('z', '!!!!!');
  const bytes = Buffer.alloc(Math.ceil(digits.length / 5) * 4);
  for (let group = 0; group * 5 < digits.length; group += 1) {
    const five = digits.slice(group * 5, group * 5 + 5).padEnd(5, 'u');
    let value = 0;
    for (let index = 0; index < 5; index += 1) value = value * 85 + five.charCodeAt(index) - 33;
    bytes.writeUInt32BE(value >>> 0, group * 4);
  }
  return bytes;
}

/** Returns the number of page objects, or the count of the page tree if that is higher. */
function pagesIn(objects: string): number {
  return objects
    .split(/<<|>>/)
    .filter((entries) => entries.includes('/Kids'))
    .map((entries) => Number(/\/Count\s+(\d+)(?![\d\s]*R)/.exec(entries)?.[1] ?? 0))
    .reduce((most, count) => Math.max(most, count), objects.match(/\/Type\s*\/Page\b/g)?.length ?? 0);
}

/** Returns the length of the `(literal)` and `<hexadecimal>` strings, with one separator for each. */
function stringBytes(content: string): number {
  let bytes = 0;
  let depth = 0;
  let isHexadecimal = false;
  for (let at = 0; at < content.length; at += 1) {
    const character = content[at];
    if (depth > 0) {
      bytes += 1;
      if (character === '\\') at += 1;
      else if (character === '(') depth += 1;
      else if (character === ')') depth -= 1;
    } else if (isHexadecimal) {
      bytes += 0.5;
      isHexadecimal = character !== '>';
    } else if (character === '(') depth = 1;
    else if (character === '<' && content[at + 1] === '<') at += 1;
    else isHexadecimal = character === '<';
  }
  return Math.ceil(bytes);
}
