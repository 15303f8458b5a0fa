import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf } from '../../src/core/errors/error-code';
import { type Keyring, openKeyring } from '../../src/storage/encryption/keyring';

const MAX_SCANS = 20;

const key = (id: string, fill: number): string => `${id}:${Buffer.alloc(32, fill).toString('base64')}`;

export const OLD_KEY = key('old', 1);
export const NEW_KEY = key('new', 2);
/** Has the id of {@link OLD_KEY} and another value. */
export const WRONG_KEY = key('old', 3);

export function keyringOf(...keys: string[]): Keyring {
  return openKeyring(keys.join(',')) as Keyring;
}

/** Repeats a scan during which a running worker has renamed or removed a file or a folder. */
function scanWhole<Result>(scan: () => Result): Result {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return scan();
    } catch (error) {
      if (codeOf(error) !== 'ENOENT' || attempt === MAX_SCANS) throw error;
    }
  }
}

export function filesIn(folder: string): string[] {
  return scanWhole(() => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

/** Returns the files below `folder` that contain `text`. */
export function findFiles(folder: string, text: string): string[] {
  return scanWhole(() => filesIn(folder).filter((file) => readFileSync(file).includes(text)));
}

/** Returns the names and contents of all files below `folder`, followed by their decoded base64. */
export function storedText(folder: string): string {
  const texts = scanWhole(() => filesIn(folder).map((file) => `${file}\n${readFileSync(file, 'latin1')}`));
  return withBase64(texts.join('\n'));
}

export function withBase64(text: string): string {
  const encoded = text.match(/[A-Za-z0-9+/]{24,}/g) ?? [];
  return [text, ...encoded.map((one) => Buffer.from(one, 'base64').toString('latin1'))].join('\n');
}
