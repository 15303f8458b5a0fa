import { type BigIntStats, closeSync, constants, fstatSync, lstatSync, openSync, readSync } from 'node:fs';
import { codeOf } from '../../../../core/errors/error-code';

/** Content of a file, or the reason why it cannot be read. */
export type Content =
  | {
      readonly kind: 'content';
      readonly bytes: Buffer;
      /**
       * Value from the file's status (size, times, inode) that changes when the content changes. Undefined if
       * a later change may go unnoticed, because the file was written during the read or just before it.
       */
      readonly fingerprint: string | undefined;
    }
  | { readonly kind: 'unreadable'; readonly problem: string };

const MEGABYTE = 1024 * 1024;
/** Age after which a file's timestamp is reliable. The coarsest file system clocks tick every two seconds. */
const SETTLED_AFTER_MILLISECONDS = 2000;
/** Number of attempts to read a file that changes during the read. */
const READS_MAXIMUM = 3;

/**
 * Reads a file of up to `maximum` bytes synchronously. Does not follow links, since the file may have been
 * replaced since it was listed. If the file keeps changing, returns the content of the last attempt. `now`
 * returns the time in ms since 1970.
 */
export function readContent(path: string, maximum: number, now: () => number = Date.now): Content {
  let file: number;
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    const code = codeOf(error);
    return unreadable(code === 'ENOENT' ? 'was deleted before it was read' : `cannot be read (${code})`);
  }
  try {
    return readOpen(file, maximum, now);
  } catch (error) {
    return unreadable(`cannot be read (${codeOf(error)})`);
  } finally {
    closeSync(file);
  }
}

/**
 * Returns the current {@link Content} fingerprint of the file at `path`, or undefined if it does not exist.
 */
export function fingerprintOf(path: string): string | undefined {
  try {
    const status = lstatSync(path, { bigint: true });
    return status.isFile() ? fingerprint(status) : undefined;
  } catch {
    return undefined;
  }
}

function readOpen(file: number, maximum: number, now: () => number): Content {
  for (let read = 1; ; read++) {
    const began = now();
    const before = fstatSync(file, { bigint: true });
    if (!before.isFile()) return unreadable('is not a file');
    const size = Number(before.size);
    if (size > maximum) return unreadable(tooLarge(size, maximum));
    const bytes = readUpTo(file, size);
    const after = fstatSync(file, { bigint: true });
    const still = fingerprint(before) === fingerprint(after) && bytes.byteLength === size;
    if (!still && read < READS_MAXIMUM) continue;
    const settled = still && lastChange(after) < began - SETTLED_AFTER_MILLISECONDS;
    return { kind: 'content', bytes, fingerprint: settled ? fingerprint(after) : undefined };
  }
}

function fingerprint(status: BigIntStats): string {
  return [status.dev, status.ino, status.size, status.mtimeNs, status.ctimeNs].join(':');
}

/** Returns the time of the last change in ms since 1970. */
function lastChange(status: BigIntStats): number {
  return Math.max(Number(status.mtimeMs), Number(status.ctimeMs));
}

/** Reads at most `size` bytes, even if the file has grown since. */
function readUpTo(file: number, size: number): Buffer {
  const content = Buffer.allocUnsafe(size);
  let length = 0;
  while (length < size) {
    const read = readSync(file, content, length, size - length, length);
    if (read === 0) break;
    length += read;
  }
  return content.subarray(0, length);
}

function tooLarge(bytes: number, maximum: number): string {
  const megabytes = (bytes / MEGABYTE).toFixed(1);
  return `is ${megabytes} MB; files over ${maximum / MEGABYTE} MB are not read`;
}

function unreadable(problem: string): Content {
  return { kind: 'unreadable', problem };
}
