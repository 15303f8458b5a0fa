/**
 * Lists, reads and writes the entries of a local folder. No function here follows a link inside that folder. The calls
 * are synchronous, with pauses, because that is several times faster for many small files.
 */
import {
  type Stats,
  closeSync,
  constants,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { codeOf } from '../../core/errors/error-code';
import { CadreError } from '../../core/errors/failures';
import { type EntryKind, type FileChange, SizeCheck, parentOf } from './entries';
import { Pauses } from '../../util/pauses';

/** A file, link or folder, without its content. */
export interface ListedFile {
  /** Relative to the top of the folder, with `/` between its parts. */
  readonly path: string;
  readonly kind: EntryKind;
  /** Size of a file or of a link's target in bytes. 0 for a folder. */
  readonly size: number;
  /** Any value that changes whenever the content does, such as a hash or the time of the last change. */
  readonly stamp: string | number;
}

export type IsIgnored = (path: string, isFolder: boolean) => boolean;

/** Returns undefined for a socket, a pipe or a device. */
export function kindOf(stats: Stats): EntryKind | undefined {
  if (stats.isFile()) return stats.mode & 0o100 ? 'executable' : 'file';
  return stats.isDirectory() ? 'folder' : stats.isSymbolicLink() ? 'link' : undefined;
}

/** Calls `onFolder` before it lists a folder. Throws InputInvalid and InputTooLarge. */
export async function listDisk(
  root: string,
  isIgnored: IsIgnored,
  onFolder?: (path: string) => void,
): Promise<ListedFile[]> {
  const listed: ListedFile[] = [];
  const [pauses, check, folders] = [new Pauses(), new SizeCheck(), ['']];
  let path = '';
  try {
    for (const folder of folders) {
      onFolder?.((path = folder));
      for (const found of readdirSync(`${root}/${folder}`, { withFileTypes: true })) {
        path = folder === '' ? found.name : `${folder}/${found.name}`;
        if (isIgnored(path, found.isDirectory())) continue;
        const stats = lstatSync(`${root}/${path}`);
        const kind = kindOf(stats);
        if (kind === undefined) continue;
        const size = kind === 'folder' ? 0 : stats.size;
        check.add(path, size);
        if (kind === 'folder') folders.push(path);
        // No program can set the time of the last change. Renaming a folder keeps it, but brings other inodes.
        listed.push({ path, kind, size, stamp: kind === 'folder' ? 0 : `${stats.ino} ${stats.ctimeMs}` });
        if (listed.length % 256 === 0) await pauses.pause();
      }
    }
  } catch (cause) {
    throw cause instanceof CadreError ? cause : unreadable(path, cause);
  }
  return listed;
}

/** Returns the content of a file, or the target of a link. Throws InputInvalid. */
export function readDisk(root: string, path: string, kind: EntryKind): Uint8Array {
  try {
    if (kind === 'link') return readlinkSync(`${root}/${path}`, 'buffer');
    const file = openSync(
      `${root}/${path}`,
      constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
    );
    try {
      return readFileSync(file);
    } finally {
      closeSync(file);
    }
  } catch (cause) {
    throw unreadable(path, cause);
  }
}

function unreadable(path: string, cause: unknown): CadreError {
  const reason = path.includes('\ufffd') ? 'its name is not UTF-8' : codeOf(cause);
  return new CadreError('InputInvalid', `Cannot read ${path || 'the folder'}: ${reason}`, { cause });
}

/** Applies changes to a folder that belongs to Cadre. It removes whatever is in their way. */
export async function writeDisk(
  root: string,
  changes: Iterable<FileChange> | AsyncIterable<FileChange>,
): Promise<void> {
  const pauses = new Pauses();
  /** Paths that are known to be real folders. */
  const folders = new Set<string>();
  const remove = async (path: string): Promise<void> => {
    await rm(`${root}/${path}`, { recursive: true });
    folders.clear();
  };
  const find = (path: string): Stats | undefined => lstatSync(`${root}/${path}`, { throwIfNoEntry: false });
  const isFolder = (path: string): boolean =>
    path === '' || folders.has(path) || (isFolder(parentOf(path)) && find(path)?.isDirectory() === true);
  const makeFolder = async (path: string): Promise<void> => {
    if (path === '' || folders.has(path)) return;
    await makeFolder(parentOf(path));
    const found = find(path);
    if (found?.isDirectory() === false) await remove(path);
    if (!found?.isDirectory()) mkdirSync(`${root}/${path}`);
    folders.add(path);
  };
  for await (const change of changes) {
    const { path } = change;
    if (change.kind === 'folder') await makeFolder(path);
    else if ('content' in change) {
      await makeFolder(parentOf(path));
      if (find(path) !== undefined) await remove(path);
      createEntry(`${root}/${path}`, change);
    } else if (isFolder(parentOf(path)) && find(path) !== undefined) await remove(path);
    await pauses.pause();
  }
}

/** Fails if `place` exists. */
export function createEntry(place: string, { kind, content }: FileChange & { content: Uint8Array }): void {
  if (kind === 'link') symlinkSync(Buffer.from(content), place);
  else writeFileSync(place, content, { flag: 'wx', mode: kind === 'executable' ? 0o777 : 0o666 });
}
