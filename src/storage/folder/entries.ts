/** The entries of a folder, their paths and their limits. A path is relative, with `/` between its parts. */
import { createHash } from 'node:crypto';
import { CadreError } from '../../core/errors/failures';
import type { ArtifactReference } from '../../core/values/stored';

export type EntryKind = 'file' | 'executable' | 'link' | 'folder';

/** The content of a link is its target. A folder has no content. */
export interface Entry {
  readonly kind: EntryKind;
  readonly hash: string;
  readonly size: number;
  /** Absent if the content is empty. */
  readonly pack?: ArtifactReference | undefined;
  readonly offset: number;
}

export type Entries = ReadonlyMap<string, Entry>;

/** A change of one path. Removing or replacing a folder also removes everything in it. */
export type FileChange =
  | { readonly path: string; readonly kind: 'removed' | 'folder' }
  | { readonly path: string; readonly kind: 'file' | 'executable' | 'link'; readonly content: Uint8Array };

export const FOLDER_ENTRY: Entry = { kind: 'folder', hash: '', size: 0, offset: 0 };

const MIB = 1024 * 1024;
export const ENTRIES_MAXIMUM = 50_000;
export const FOLDER_MAXIMUM_BYTES = 256 * MIB;
export const ENTRY_MAXIMUM_BYTES = 64 * MIB;
/** Linux allows 255 bytes for a name and 4,096 for a path, which includes the place of the folder. */
const NAME_MAXIMUM_BYTES = 255;
const PATH_MAXIMUM_BYTES = 1024;

/** Returns 132 bits of the content's SHA-256. */
export function hashContent(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('base64url').slice(0, 22);
}

export function isSame(one: Entry | undefined, other: Entry | undefined): boolean {
  return one?.kind === other?.kind && one?.hash === other?.hash;
}

/** Returns the path of the folder that contains `path`, which is empty at the top. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** Returns the paths whose entries differ, sorted. */
export function listDifferences(before: Entries, after: Entries): string[] {
  if (before === after) return [];
  const paths: string[] = [];
  for (const [path, entry] of after) if (!isSame(before.get(path), entry)) paths.push(path);
  for (const path of before.keys()) if (!after.has(path)) paths.push(path);
  return paths.sort();
}

/** Also matches the spellings that macOS and Windows take for `.git`. */
export function isInGit(path: string): boolean {
  return /(^|\/)(\.git[. ]*|git~1)(\/|$)/i.test(
    path.replace(/[\u200c-\u200f\u202a-\u202e\u206a-\u206f\ufeff]/g, ''),
  );
}

/** Throws InputInvalid unless `path` stays inside a folder and outside `.git`. */
export function checkPath(path: string): void {
  const isLong =
    path.length * 3 > NAME_MAXIMUM_BYTES &&
    (Buffer.byteLength(path) > PATH_MAXIMUM_BYTES ||
      path.split('/').some((name) => Buffer.byteLength(name) > NAME_MAXIMUM_BYTES));
  const isBroken = /(^|\/)\.{0,2}(\/|$)|\p{Surrogate}/u.test(path) || path.includes('\0');
  if (!isLong && !isBroken && !isInGit(path)) return;
  const expected = isLong
    ? `of at most ${PATH_MAXIMUM_BYTES} bytes, with names of at most ${NAME_MAXIMUM_BYTES}`
    : 'inside the folder and outside .git';
  throw new CadreError(
    'InputInvalid',
    `Expected a path ${expected}, got ${JSON.stringify(path.slice(0, 200))}`,
  );
}

/** Counts the entries of a folder, and throws InputTooLarge as soon as they exceed a limit. */
export class SizeCheck {
  private entries = 0;
  private bytes = 0;

  add(path: string, size: number): void {
    this.entries += 1;
    this.bytes += size;
    if (size > ENTRY_MAXIMUM_BYTES)
      throw tooLarge(`The file ${path} has ${size} bytes; the limit is ${ENTRY_MAXIMUM_BYTES / MIB} MiB`);
    if (this.entries > ENTRIES_MAXIMUM)
      throw tooLarge(`The folder has more than ${ENTRIES_MAXIMUM} files and folders, for example ${path}`);
    if (this.bytes > FOLDER_MAXIMUM_BYTES)
      throw tooLarge(`The folder has more than ${FOLDER_MAXIMUM_BYTES / MIB} MiB, for example in ${path}`);
  }
}

function tooLarge(problem: string): CadreError {
  return new CadreError(
    'InputTooLarge',
    `${problem}. Files that .gitignore lists at the upload do not count`,
  );
}
