/** Reads files and streams up to a size, so that a huge one cannot exhaust the memory. */
import { closeSync, openSync, readSync } from 'node:fs';

const MIB = 1024 * 1024;

/** Returns the bytes of a file, which may be a pipe. Throws RangeError if it has more than `mebibytes`. */
export function readLimitedFile(path: string, mebibytes: number): Buffer {
  const file = openSync(path, 'r');
  try {
    const chunks: Buffer[] = [];
    for (let size = 0; size <= mebibytes * MIB;) {
      const chunk = Buffer.allocUnsafe(64 * 1024);
      const length = readSync(file, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, length));
      size += length;
    }
    throw tooLarge(mebibytes);
  } finally {
    closeSync(file);
  }
}

/** Returns the bytes of a stream. Throws RangeError if it has more than `mebibytes`. */
export async function readLimitedStream(stream: AsyncIterable<Buffer>, mebibytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream) {
    size += chunk.length;
    if (size > mebibytes * MIB) throw tooLarge(mebibytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function tooLarge(mebibytes: number): RangeError {
  return new RangeError(`it is too large: the limit is ${mebibytes} MiB`);
}
