import { existsSync } from 'node:fs';
import { CadreError } from '../../core/errors/failures';
import { parseJson, readJsonFile } from '../../util/files/text-file';

/** Parses JSON, or a file with JSON. Files help in shells that remove quotation marks. Throws InputInvalid. */
export function parseJsonOption(option: string, text: string): unknown {
  const isFile = existsSync(text);
  try {
    return isFile ? readJsonFile(text) : parseJson(text);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const what = isFile ? `The file ${text} of ${option}` : option;
    const problem = cause instanceof RangeError ? 'cannot be read' : 'is not JSON';
    throw new CadreError('InputInvalid', `${what} ${problem}: ${reason}`, { cause });
  }
}
