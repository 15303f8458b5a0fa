/** The size of a function, and the limit of AWS Lambda. */
import { readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { deflateRaw } from 'node:zlib';
import { CadreError } from '../../../core/errors/failures';

export interface FunctionSize {
  /** Size of all files. */
  readonly bytes: number;
  /** Size of the folder as a ZIP file. */
  readonly zippedBytes: number;
}

const MB = 1024 * 1024;

/** Throws ConfigInvalid if a function is too large. AWS's limit of 50 MB zipped does not apply to uploads through S3. */
export function checkSize({ bytes }: FunctionSize): void {
  if (bytes <= 250 * MB) return;
  throw new CadreError(
    'ConfigInvalid',
    `Expected a function within AWS's limit of 250 MB unzipped, got ${megabytes(bytes)}. Remove large dependencies or files, or run their agents on a worker`,
  );
}

export function megabytes(bytes: number): string {
  return `${(bytes / MB).toFixed(1)} MB`;
}

/** Overhead of a ZIP file per entry in bytes, without the name. */
const ZIP_HEADERS = 76;

export async function sizeOf(folder: string): Promise<FunctionSize> {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const size = { bytes: 0, zippedBytes: 0 };
  for (const file of files) {
    const content = await readFile(file);
    const zipped = await promisify(deflateRaw)(content);
    size.bytes += content.length;
    size.zippedBytes += zipped.length + ZIP_HEADERS + 2 * relative(folder, file).length;
  }
  return size;
}
