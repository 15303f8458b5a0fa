import { type Dirent, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { CadreError } from '../../../../core/errors/failures';
import { byCodeUnit } from '../../../../core/values/by-code-unit';
import { isInGit } from '../../../../storage/folder/entries';
import { isSecret } from '../../../../storage/folder/secret-files';
import type { ListedDocument, Note } from './document';
import { extensionOf } from './locator';
import { isReadable } from './readers';
import { type Shard, isInShard, mayHoldShard } from './shards';
import { codeOf } from '../../../../core/errors/error-code';

/** Content of a folder. All lists are sorted by path, by code unit. */
export interface Listing {
  /** Real path of the folder. */
  readonly root: string;
  readonly documents: readonly ListedDocument[];
  /** Files in unsupported formats. */
  readonly others: readonly string[];
  readonly notes: readonly Note[];
}

/** Maximum number of entries. A larger folder was probably chosen by mistake, such as a home folder. */
const ENTRIES_MAXIMUM = 100_000;
const SKIPPED_FOLDERS = new Set(['node_modules']);
const WITHHELD = 'is withheld, because it may have secrets';

/**
 * Lists the documents in a folder, or in one shard of it, without opening them. Skips hidden files and
 * folders and `node_modules`. Does not follow links. Secret files and links to a place outside the folder
 * get a note. Runs synchronously, so use it only in worker threads.
 *
 * `folder` may also be a single document. Throws CadreError DocumentsUnreadable if it cannot be read or is
 * far too large.
 */
export function listDocuments(folder: string, shard: Shard = WHOLE): Listing {
  const { root, file: single } = openRoot(folder);
  const found: Found = { root, documents: [], others: [], notes: [], entries: 0 };
  if (single !== undefined && isInShard(single, shard))
    addEntry(found, lstatSync(join(root, single)), single);
  const open = single === undefined ? [''] : [];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    for (const entry of readFolder(found, path)) {
      const inside = path === '' ? entry.name : `${path}/${entry.name}`;
      const isWithheld = isSecret(inside, entry.isDirectory());
      if (isWithheld && !isInGit(inside)) found.notes.push({ file: inside, problem: WITHHELD });
      if (isWithheld || entry.name.startsWith('.')) continue;
      if (++found.entries > ENTRIES_MAXIMUM) throw tooLarge(folder);
      if (!entry.isDirectory()) {
        if (isInShard(inside, shard)) addEntry(found, entry, inside);
      } else if (!SKIPPED_FOLDERS.has(entry.name) && mayHoldShard(inside, shard)) open.push(inside);
    }
  }
  return {
    root,
    documents: found.documents.sort((left, right) => byCodeUnit(left.file, right.file)),
    others: found.others.sort(byCodeUnit),
    notes: found.notes
      .filter(({ file }) => isInShard(file, shard))
      .sort((left, right) => byCodeUnit(left.file, right.file)),
  };
}

const WHOLE: Shard = { index: 0, of: 1 };

interface Found {
  readonly root: string;
  readonly documents: ListedDocument[];
  readonly others: string[];
  readonly notes: Note[];
  entries: number;
}

/**
 * Returns the real path of the folder `docs`. If `docs` is a single document, returns its folder and its
 * name.
 */
export function documentsRoot(docs: string): { readonly root: string; readonly file?: string } {
  const path = realpathSync(resolve(docs));
  return statSync(path).isFile() ? { root: dirname(path), file: basename(path) } : { root: path };
}

function openRoot(folder: string): ReturnType<typeof documentsRoot> {
  const path = resolve(folder);
  try {
    const found = documentsRoot(path);
    if (found.file === undefined) readdirSync(path);
    return found;
  } catch (cause) {
    const missing = codeOf(cause) === 'ENOENT';
    const message = missing
      ? `The folder ${path} does not exist`
      : `The folder ${path} cannot be read (${codeOf(cause)})`;
    throw new CadreError('DocumentsUnreadable', message, { cause });
  }
}

function readFolder(found: Found, path: string): Dirent[] {
  try {
    return readdirSync(join(found.root, path), { withFileTypes: true });
  } catch (error) {
    const gone = codeOf(error) === 'ENOENT' && path !== '';
    const problem = gone ? 'was deleted before it was read' : `folder cannot be read (${codeOf(error)})`;
    found.notes.push({ file: path === '' ? '.' : path, problem });
    return [];
  }
}

function addEntry(found: Found, entry: Pick<Dirent, 'isFile' | 'isSymbolicLink'>, path: string): void {
  if (entry.isSymbolicLink()) {
    const problem = linkProblem(found.root, path);
    if (problem !== undefined) found.notes.push({ file: path, problem });
  } else if (entry.isFile() && isReadable(path)) {
    try {
      found.documents.push({ file: path, bytes: lstatSync(join(found.root, path)).size });
    } catch (error) {
      const gone = codeOf(error) === 'ENOENT';
      const problem = gone ? 'was deleted before it was read' : `cannot be read (${codeOf(error)})`;
      found.notes.push({ file: path, problem });
    }
  } else if (entry.isFile() && extensionOf(path) !== '') found.others.push(path);
}

function linkProblem(root: string, path: string): string | undefined {
  try {
    const target = relative(root, realpathSync(join(root, path)));
    const inside = target !== '..' && !target.startsWith(`..${sep}`);
    return inside ? undefined : 'is a link that leads out of the folder';
  } catch {
    return 'is a broken link';
  }
}

function tooLarge(folder: string): CadreError {
  return new CadreError(
    'DocumentsUnreadable',
    `${resolve(folder)} contains more than ${ENTRIES_MAXIMUM} files and folders: choose one of its subfolders`,
  );
}
