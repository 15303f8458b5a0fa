/** Writes the line in `.npmrc` with which Jest can load ES modules. */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { JEST_FLAG, JEST_NPMRC_LINE } from '../util/jest-flag';

export const NPMRC_FILE = '.npmrc';

/** The setting up to the start of its value, and that value. */
const NODE_OPTIONS = /^([^\S\r\n]*node-options[ \t]*=[ \t]*["']?)(.*)/gm;

/** Creates or extends the `.npmrc` in `folder`. Returns false if it already has the flag. */
export async function writeJestNpmrc(folder: string): Promise<boolean> {
  const file = join(folder, NPMRC_FILE);
  const before = existsSync(file) ? await readFile(file, 'utf8') : '';
  const after = addJestFlag(before);
  if (after !== before) await writeFile(file, after);
  return after !== before;
}

/** npm uses only the last `node-options`, so a second line would discard the user's options. */
export function addJestFlag(npmrc: string): string {
  const last = npmrc.matchAll(NODE_OPTIONS).toArray().at(-1);
  if (last === undefined) {
    const lineEnd = npmrc.includes('\r\n') ? '\r\n' : '\n';
    return `${npmrc}${/[^\n]$/.test(npmrc) ? lineEnd : ''}${JEST_NPMRC_LINE}${lineEnd}`;
  }
  const [, start = '', value = ''] = last;
  if (value.replace(/[#;].*/, '').includes(JEST_FLAG)) return npmrc;
  const at = last.index + start.length;
  return `${npmrc.slice(0, at)}${JEST_FLAG}${value === '' ? '' : ' '}${npmrc.slice(at)}`;
}
