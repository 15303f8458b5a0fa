import { createReadStream } from 'node:fs';
import { codeOf } from '../../../../core/errors/error-code';
import { CadreError } from '../../../../core/errors/failures';
import { MEGABYTE, type Source, type SourceSettings, readWhole } from './source';

/** Standard input can be read only once, but a batch is read for validation and again for its start. */
let piped: Promise<Buffer> | undefined;

export function fileSource(path: string, settings: SourceSettings): Source {
  async function* bytes(): AsyncGenerator<Buffer> {
    try {
      yield* createReadStream(path, { highWaterMark: MEGABYTE / 2 });
    } catch (cause) {
      throw cannotRead(path, cause);
    }
  }
  return { ...settings, name: path, bytes };
}

export async function standardInput(settings: SourceSettings): Promise<Source> {
  const name = 'standard input';
  if (process.stdin.isTTY)
    throw new CadreError('InputInvalid', 'Standard input is a terminal: pipe the rows in, or name a file');
  piped ??= readWhole(process.stdin, name, 'save the rows in a file').then((chunks) => Buffer.concat(chunks));
  const content = await piped;
  function* bytes(): Generator<Buffer> {
    for (let at = 0; at < content.length; at += MEGABYTE) yield content.subarray(at, at + MEGABYTE);
  }
  return { ...settings, name, bytes };
}

export function cannotRead(path: string, cause: unknown): CadreError {
  return new CadreError('InputInvalid', `Cannot read ${path}: ${codeOf(cause)}`, { cause });
}
