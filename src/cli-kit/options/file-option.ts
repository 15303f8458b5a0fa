import { createReadStream } from 'node:fs';
import { CadreError } from '../../core/errors/failures';
import { readLimitedStream } from '../../util/files/read-limited';
import { unicodeText } from '../../util/files/text-file';

/** Imported messages may contain their attachments. */
const MAXIMUM_MIB = 64;

/** Reads the text file of an option, or standard input for `-`. Throws InputInvalid with the cause. */
export async function readFileOption(option: string, path: string): Promise<string> {
  try {
    const stream = path === '-' ? process.stdin : createReadStream(path);
    return unicodeText(await readLimitedStream(stream, MAXIMUM_MIB));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError(
      'InputInvalid',
      `Expected ${option} to be the path of a readable text file, got "${path}": ${reason}`,
      { cause },
    );
  }
}
