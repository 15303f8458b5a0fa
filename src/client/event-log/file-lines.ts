/** Reads a text file line by line. Only the current line is held in memory. */
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { toUtf8 } from '../../util/files/decode-text';

export interface FileLine {
  /** Line number, from 1. */
  readonly number: number;
  /** Text without the line end. */
  readonly text: string;
  /** False for a last line without a line feed. */
  readonly ended: boolean;
  /** True if the line is not valid UTF-8. `text` then contains replacement characters. */
  readonly garbled?: true;
}

const LINE_FEED = 0x0a;
const CHUNK = 256 * 1024;

/**
 * Splits a file at line feeds only. Node's readline also splits at U+2028 and U+2029, which JSON may contain.
 * Rejects with the file system's error.
 */
export async function* fileLines(path: string): AsyncGenerator<FileLine> {
  let number = 0;
  let parts: Buffer[] = [];
  const stream = createReadStream(path, { highWaterMark: CHUNK });
  for await (const chunk of toUtf8(stream as AsyncIterable<Buffer>)) {
    let from = 0;
    for (let at = chunk.indexOf(LINE_FEED); at !== -1; at = chunk.indexOf(LINE_FEED, from)) {
      parts.push(chunk.subarray(from, at));
      number += 1;
      yield lineOf(number, parts, true);
      parts = [];
      from = at + 1;
    }
    if (from < chunk.length) parts.push(chunk.subarray(from));
  }
  if (parts.length > 0) yield lineOf(number + 1, parts, false);
}

const CARRIAGE_RETURN = 0x0d;

function lineOf(number: number, parts: readonly Buffer[], ended: boolean): FileLine {
  const line = parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts);
  const bytes = line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line;
  return { number, text: bytes.toString(), ended, ...(!isUtf8(bytes) && { garbled: true }) };
}
