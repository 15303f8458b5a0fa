/** Reads and encodes the texts of `fileTools`. Throws ModelVisibleError. */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { shownJson } from '../../core/values/json';
import {
  CHARACTER_MAXIMUM_BYTES,
  START_BYTES,
  UTF_8,
  type Undecodable,
  decodeBytes,
  encodeText,
  findStatedEncoding,
} from '../../util/files/decode-text';
import { wording } from '../../util/wording';
import { ModelVisibleError } from './model-visible-error';

export interface OpenFile {
  readonly handle: FileHandle;
  /** The path that the model has given. */
  readonly path: string;
  readonly size: number;
  /** The option `encoding`. */
  readonly encoding: string | undefined;
}

export interface TextPart {
  readonly text: string;
  readonly next?: number;
  readonly encoding?: string;
}

/** Number of bytes that are checked before a file is replaced. */
const CHECKED_MAXIMUM_BYTES = 16 * 1024 * 1024;

/** Reads the whole characters in `maxBytes` bytes from the position `from`. */
export async function readTextPart(file: OpenFile, from: number, maxBytes: number): Promise<TextPart> {
  const start = await readAt(file, 0, START_BYTES);
  const read = await readAt(file, from, Math.max(maxBytes, CHARACTER_MAXIMUM_BYTES));
  const skipped = from === 0 ? 0 : countCutBytes(read, from, findStatedEncoding(start, file.encoding));
  const isCut = read.length > 0 && from + read.length < file.size;
  const decoded = decodeBytes(read.subarray(skipped), { encoding: file.encoding, start, isCut });
  if (decoded.kind !== 'text') throw describeUndecodable(file.path, decoded, from);
  const { text, encoding, length } = decoded;
  return {
    text,
    ...(isCut && { next: from + skipped + length }),
    ...(encoding !== UTF_8 && { encoding }),
  };
}

/** Protects a file whose content the model cannot know. `path` is the name of `target` in messages. */
export async function refuseUndecodable(target: string, path: string, encoding?: string): Promise<void> {
  const handle = await open(target, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const { size } = await handle.stat();
    await readTextPart({ handle, path, size, encoding }, 0, CHECKED_MAXIMUM_BYTES);
  } finally {
    await handle.close();
  }
}

export function encodeFile(path: string, text: string, encoding = UTF_8): Buffer {
  const content = encodeText(text, encoding);
  if (!('lacks' in content)) return content;
  const message = `${shownJson(content.lacks)} cannot be written in ${encoding}, so ${shownJson(path)} is unchanged. Use another character`;
  throw new ModelVisibleError(wording(message, { lacks: content.lacks, path }));
}

function describeUndecodable(path: string, { kind, problem }: Undecodable, from: number): ModelVisibleError {
  const place = from === 0 ? '' : ` after byte ${from}`;
  const message =
    kind === 'binary'
      ? `${shownJson(path)} is not a text file`
      : `${shownJson(path)} ${problem}${place}, so it is neither read nor changed. Ask the user to save it as UTF-8, or to correct \`encoding\` of fileTools`;
  return new ModelVisibleError(wording(message, { undecodable: path }));
}

/** Returns the number of first bytes that belong to a character before `from`. A model may choose any position. */
function countCutBytes(bytes: Buffer, from: number, encoding = UTF_8): number {
  if (encoding.startsWith('UTF-16')) return from % 2;
  if (encoding !== UTF_8) return 0;
  const [continuation = ''] =
    /^[\x80-\xbf]*/.exec(bytes.toString('latin1', 0, CHARACTER_MAXIMUM_BYTES - 1)) ?? [];
  return continuation.length;
}

async function readAt({ handle, size }: OpenFile, from: number, maximum: number): Promise<Buffer> {
  const buffer = Buffer.alloc(Math.max(0, Math.min(maximum, size - from)));
  let length = 0;
  while (length < buffer.length) {
    const { bytesRead } = await handle.read(buffer, length, buffer.length - length, from + length);
    if (bytesRead === 0) break;
    length += bytesRead;
  }
  return buffer.subarray(0, length);
}
