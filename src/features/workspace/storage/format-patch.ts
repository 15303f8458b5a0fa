/** Writes the difference between two versions in the format of `git diff --binary`. */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { deflate } from 'node:zlib';
import { listDifferences } from '../../../storage/folder/entries';
import { decodeUtf8 } from '../../../storage/folder/open-folder';
import type { FolderVersion } from '../../../storage/folder/version';
import { formatHunks } from './format-hunks';
import { Pauses } from '../../../util/pauses';

/** A file or link, as git sees it. */
interface GitBlob {
  readonly mode: string;
  readonly content: Uint8Array;
}

const MODES = { file: '100644', executable: '100755', link: '120000' } as const;
const EMPTY = new Uint8Array();
const BASE_85 = Buffer.from(
  '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~',
);
/** The letter that starts a binary line gives its number of bytes, from 1. */
const LENGTH_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** Yields the patch of each changed file. Git has no empty folders, so they are left out. Throws ArtifactMissing. */
export async function* formatPatch(base: FolderVersion, version: FolderVersion): AsyncGenerator<string> {
  const pauses = new Pauses();
  // Git reads paths from the top of the repository, and silently skips those outside the current folder.
  const { prefix } = base.rules.list;
  for (const path of listDifferences(base.entries, version.entries)) {
    const [old, now] = [await readBlob(base, path), await readBlob(version, path)];
    if (old && now && (old.mode === MODES.link) !== (now.mode === MODES.link)) {
      yield await formatFile(prefix + path, old, undefined);
      yield await formatFile(prefix + path, undefined, now);
    } else if (old ?? now) yield await formatFile(prefix + path, old, now);
    await pauses.pause();
  }
}

async function readBlob(version: FolderVersion, path: string): Promise<GitBlob | undefined> {
  const entry = version.entries.get(path);
  if (entry === undefined || entry.kind === 'folder') return undefined;
  return { mode: MODES[entry.kind], content: await version.read(entry) };
}

async function formatFile(path: string, old: GitBlob | undefined, now: GitBlob | undefined): Promise<string> {
  const [from, to] = [quoteForGit(`a/${path}`), quoteForGit(`b/${path}`)];
  const [oldHash, newHash] = [hashBlob(old), hashBlob(now)];
  let header = `diff --git ${from} ${to}\n`;
  if (old === undefined) header += `new file mode ${now?.mode}\n`;
  else if (now === undefined) header += `deleted file mode ${old.mode}\n`;
  else if (old.mode !== now.mode) header += `old mode ${old.mode}\nnew mode ${now.mode}\n`;
  if (oldHash === newHash) return header;
  header += `index ${oldHash}..${newHash}${old?.mode === now?.mode ? ` ${old?.mode}` : ''}\n`;

  const [before, after] = [old?.content ?? EMPTY, now?.content ?? EMPTY];
  const [oldText, newText] = [decodeUtf8(before), decodeUtf8(after)];
  if (oldText === undefined || newText === undefined)
    return `${header}GIT binary patch\n${await formatLiteral(after)}${await formatLiteral(before)}`;
  const hunks = await formatHunks(oldText, newText);
  if (hunks === '') return header;
  return `${header}--- ${old ? from : '/dev/null'}\n+++ ${now ? to : '/dev/null'}\n${hunks}`;
}

/** Git checks these hashes before and after it applies a binary patch. */
function hashBlob(blob: GitBlob | undefined): string {
  if (blob === undefined) return '0'.repeat(40);
  return createHash('sha1').update(`blob ${blob.content.byteLength}\0`).update(blob.content).digest('hex');
}

/** Quotes a name as a string of C, with octal codes for its bytes. */
function quoteForGit(name: string): string {
  if (!/[^!-~]|["\\]/.test(name)) return name;
  const escaped = Buffer.from(name)
    .toString('latin1')
    .replace(/["\\]/g, '\\$&')
    .replace(/[^ -~]/g, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, '0')}`);
  return `"${escaped}"`;
}

/** Returns a whole content, compressed and in git's base 85. */
async function formatLiteral(content: Uint8Array): Promise<string> {
  const packed = await promisify(deflate)(content);
  const lines = [`literal ${content.byteLength}`];
  for (let start = 0; start < packed.length; start += LENGTH_LETTERS.length) {
    const bytes = packed.subarray(start, start + LENGTH_LETTERS.length);
    const digits = Buffer.allocUnsafe(Math.ceil(bytes.length / 4) * 5);
    for (let group = 0; group * 4 < bytes.length; group += 1) {
      let value = 0;
      for (let at = 0; at < 4; at += 1) value = value * 256 + (bytes[group * 4 + at] ?? 0);
      for (let at = 4; at >= 0; at -= 1, value = Math.floor(value / 85))
        digits[group * 5 + at] = BASE_85[value % 85] as number;
    }
    lines.push(`${LENGTH_LETTERS[bytes.length - 1]}${digits.toString('latin1')}`);
  }
  return `${lines.join('\n')}\n\n`;
}
