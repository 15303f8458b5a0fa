import { randomUUID } from 'node:crypto';
import { closeSync, fsync, open, writeFile } from 'node:fs';
import { mkdir, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';

// A file descriptor costs less CPU than a `FileHandle`.
const openFile = promisify(open);
const write = promisify(writeFile);
const sync = promisify(fsync);

interface Written<Result> {
  /** The result of `place`. */
  readonly placed: Result;
  /** The highest folder that had to be created, if any. */
  readonly made: string | undefined;
}

/**
 * Writes a file atomically, and creates missing folders. The content is written and synced to a temporary file next to
 * `path`. Then `place` moves it there.
 */
export async function writeDurably<Result>(
  path: string,
  content: Uint8Array,
  place: (from: string, to: string) => Promise<Result>,
): Promise<Written<Result>> {
  const temporary = `${path}.${randomUUID()}.part`;
  let made: string | undefined;
  const file = await openFile(temporary, 'wx').catch(async () => {
    made = await mkdir(dirname(path), { recursive: true });
    return openFile(temporary, 'wx');
  });
  try {
    try {
      await write(file, content);
      await sync(file);
    } finally {
      // Closing a synced file does not wait for the disk.
      closeSync(file);
    }
    return { placed: await place(temporary, path), made };
  } finally {
    await unlink(temporary).catch(() => undefined);
  }
}
