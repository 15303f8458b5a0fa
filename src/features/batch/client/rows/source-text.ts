/** Decodes a source in bounded memory. Line ends stay as they are, and invalid bytes are refused. */
import { isAscii, isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { CadreError, inputInvalid } from '../../../../core/errors/failures';
import { decodeLabelled, decodeText } from '../../../../util/files/text-file';
import { ROW_TEXT_MAXIMUM, type Source, rowTooLarge } from './source';

export interface Line {
  /** Starts at 1. */
  readonly number: number;
  readonly text: string;
  readonly end: string;
}

const LINE_END = /\r\n?|\n/g;
const CARRIAGE_RETURN = 0x0d;
/** Smaller bytes are never part of a multi-byte character, except in UTF-16. */
const TRAIL_BYTE_MINIMUM = 0x30;

/** Yields the text in pieces, without a byte-order mark. A piece never ends between CR and LF. */
export async function* textOf(source: Source): AsyncGenerator<string> {
  let encoding: string | undefined;
  for await (const [piece, line, isFirst] of piecesOf(source)) {
    if (!isAscii(piece)) encoding ??= encodingOf(piece, source);
    if (encoding === undefined || (encoding === 'UTF-8' && isUtf8(piece))) {
      yield isFirst ? piece.toString().replace(/^\uFEFF+/, '') : piece.toString();
      continue;
    }
    const wrong = wrongLine(piece, encoding);
    if (wrong !== -1) {
      const message = `Line ${line + wrong} of ${source.name} is not in ${encoding} like the other lines: correct it and save the file as UTF-8`;
      throw new CadreError('InputInvalid', message);
    }
    yield decodeLabelled(piece, encoding);
  }
}

/** Yields the lines of each piece of text. */
export async function* linesOf(source: Source): AsyncGenerator<Line[]> {
  let number = 1;
  let rest = '';
  for await (const piece of textOf(source)) {
    const lines: Line[] = [];
    let from = 0;
    for (const { 0: end, index } of piece.matchAll(LINE_END)) {
      lines.push({ number: number++, text: rest + piece.slice(from, index), end });
      rest = '';
      from = index + end.length;
    }
    rest += piece.slice(from);
    if (rest.length > ROW_TEXT_MAXIMUM) throw rowTooLarge(`Line ${number} of ${source.name}`);
    yield lines;
  }
  // DOS programs end a file with Ctrl-Z.
  if (rest !== '' && rest !== '\x1a') yield [{ number, text: rest, end: '' }];
}

function encodingOf(piece: Buffer, { name, warn }: Source): string {
  if (isUtf8(piece)) return 'UTF-8';
  const decoded = decodeText(piece);
  if (decoded.kind === 'binary') return 'UTF-8';
  const [example] = /\p{L}{0,20}\P{ASCII}\p{L}{0,20}/u.exec(decoded.text) ?? [];
  warn(`${name} is read as ${decoded.encoding}. If "${example}" is wrong, save the file as UTF-8`);
  return decoded.encoding;
}

/** Returns the index of the first line in another encoding, or -1. */
function wrongLine(piece: Buffer, encoding: string): number {
  return piece
    .toString('latin1')
    .split(LINE_END)
    .findIndex((line) => {
      if (!/[\x80-\xff]/.test(line)) return false;
      const bytes = Buffer.from(line, 'latin1');
      if (encoding === 'UTF-8') return !isUtf8(bytes);
      // In other encodings, a short text can be valid UTF-8 by chance.
      return encoding === 'Windows-1252' ? isUtf8(bytes) : decodeLabelled(bytes, encoding).includes('\uFFFD');
    });
}

/** Cuts the bytes between characters, so that each piece can be decoded separately. */
async function* piecesOf(source: Source): AsyncGenerator<[piece: Buffer, line: number, isFirst: boolean]> {
  let rest: Buffer = Buffer.alloc(0);
  let line = 1;
  let isFirst = true;
  for await (const chunk of asciiCompatible(source)) {
    const cut =
      rest.findLastIndex(
        (byte, index) => byte < TRAIL_BYTE_MINIMUM && (byte !== CARRIAGE_RETURN || index < rest.length - 1),
      ) + 1;
    if (cut > 0) {
      yield [rest.subarray(0, cut), line, isFirst];
      line += rest.toString('latin1', 0, cut).match(LINE_END)?.length ?? 0;
      isFirst = false;
    }
    if (rest.length - cut > ROW_TEXT_MAXIMUM) throw rowTooLarge(`Line ${line} of ${source.name}`);
    rest = Buffer.concat([rest.subarray(cut), chunk]);
  }
  yield [rest, line, isFirst];
}

/** Converts UTF-16 to UTF-8, and refuses binary files. */
async function* asciiCompatible({ name, bytes }: Source): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | undefined;
  let isFirst = true;
  const converted = (chunk: Buffer, stream: boolean): Buffer => {
    try {
      return decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream }));
    } catch (cause) {
      throw new CadreError('InputInvalid', `${name} is not valid UTF-16: save it as UTF-8`, { cause });
    }
  };
  for await (const chunk of bytes()) {
    if (isFirst && (chunk.includes(0) || !isUtf8(chunk))) {
      const decoded = decodeText(chunk);
      if (decoded.kind === 'binary') throw inputInvalid(name, 'a text file', 'a binary file');
      const isBigEndian = chunk[0] === 0xfe || (chunk[0] !== 0xff && chunk.indexOf(0) % 2 === 0);
      if (decoded.encoding === 'UTF-16')
        decoder = new TextDecoder(isBigEndian ? 'utf-16be' : 'utf-16le', { fatal: true });
    }
    isFirst = false;
    yield converted(chunk, true);
  }
  converted(Buffer.alloc(0), false);
}
