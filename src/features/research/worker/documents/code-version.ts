import { createHash } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { builtFunction } from '../../../../util/built-function';
import { CODE } from '../../../../util/package-folders';

/** Folders whose code determines the content of the index. */
const FOLDERS = [__dirname, join(__dirname, '..', 'text')];
/** Path of the text decoder, without its extension. */
const DECODER = join(CODE, 'util', 'files', 'decode-text');
const PACKAGES = ['htmlparser2', 'iconv-lite', 'mammoth', 'unpdf'];

let known: string | undefined;

/**
 * Returns a hash of everything that affects an index entry, except the file itself: our code, the versions of
 * the parsers, and Node's Unicode data. Index entries of other versions are ignored.
 */
export function codeVersion(): string {
  known ??= makeVersion();
  return known;
}

function makeVersion(): string {
  const hash = createHash('sha256');
  if (builtFunction !== undefined) return hash.update(builtFunction.build).digest('hex');
  for (const folder of FOLDERS) {
    for (const file of readdirSync(folder).sort()) {
      if (/(?<!\.d)\.[jt]s$/.test(file)) hash.update(file).update(readFileSync(join(folder, file)));
    }
  }
  hash.update(readFileSync(require.resolve(DECODER)));
  for (const name of PACKAGES) hash.update(`${name} ${packageVersion(name)}\n`);
  return hash.update(`${process.versions['icu']} ${process.versions['unicode']}`).digest('hex');
}

/** Returns the version of an installed package, or an empty string. */
function packageVersion(name: string): string {
  for (const folder of module.paths) {
    try {
      const text = readFileSync(join(folder, name, 'package.json'), 'utf8');
      return (JSON.parse(text) as { version: string }).version;
    } catch {
      // The package may be in a parent folder.
    }
  }
  return '';
}
