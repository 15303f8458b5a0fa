/** Decodes a source in bounded memory. Line ends stay as they are, and invalid bytes are refused. */
import { CadreError } from '../../../../core/errors/failures';
import {
  LINE_END,
  START_BYTES,
  type Undecodable,
  countLineEnds,
  decodeBytes,
} from '../../../../util/files/decode-text';
import { ROW_TEXT_MAXIMUM, type Source, rowTooLarge } from './source';

export interface Line {
  /** Starts at 1. */
  readonly number: number;
  readonly text: string;
  readonly end: string;
}

/** Yields the text in pieces, without a byte-order mark. A piece never ends between CR and LF. */
export async function* textOf(source: Source): AsyncGenerator<string> {
  let start: Buffer | undefined;
  let rest: Buffer = Buffer.alloc(0);
  let firstLine = 1;
  let isFirst = true;
  const takePiece = (isCut: boolean): string => {
    start ??= rest.subarray(0, START_BYTES);
    const decoded = decodeBytes(rest, { encoding: source.encoding, start, firstLine, isCut });
    if (decoded.kind !== 'text') throw refuseText(source, decoded);
    const holdsReturn = isCut && decoded.text.endsWith('\r');
    const returnBytes = decoded.encoding.startsWith('UTF-16') ? 2 : 1;
    rest = rest.subarray(decoded.length - (holdsReturn ? returnBytes : 0));
    const text = holdsReturn ? decoded.text.slice(0, -1) : decoded.text;
    const piece = isFirst ? text.replace(/^\uFEFF+/, '') : text;
    firstLine += countLineEnds(piece);
    isFirst = false;
    return piece;
  };
  for await (const chunk of source.bytes()) {
    if (rest.length >= START_BYTES) yield takePiece(true);
    rest = Buffer.concat([rest, chunk]);
  }
  yield takePiece(false);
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

function refuseText({ name, encoding }: Source, { kind, problem }: Undecodable): CadreError {
  const remedy =
    kind === 'binary'
      ? 'if it is text in UTF-16, save it as UTF-8'
      : encoding === undefined
        ? "save it as UTF-8, or state its encoding, such as --encoding windows-1252 for Excel's plain CSV (`encoding` in code)"
        : 'save all text as UTF-8, and leave out --encoding (`encoding` in code)';
  return new CadreError('InputInvalid', `${name} ${problem}: ${remedy}`);
}
