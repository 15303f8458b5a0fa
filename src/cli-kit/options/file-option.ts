import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { CadreError } from '../../core/errors/failures';
import { unicodeText } from '../../util/files/text-file';

/** Reads the text file of an option, or standard input for `-`. Throws InputInvalid with the cause. */
export async function readFileOption(option: string, path: string): Promise<string> {
  try {
    return unicodeText(await (path === '-' ? buffer(process.stdin) : readFile(path)));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError(
      'InputInvalid',
      `Expected ${option} to be the path of a readable text file, got "${path}": ${reason}`,
      { cause },
    );
  }
}
