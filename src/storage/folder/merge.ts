/** Three-way merge of two versions of a folder. The same versions always give the same result. */
import { type Entry, isSame, listDifferences, parentOf } from './entries';
import type { FolderVersion, VersionChange } from './version';
import { CadreError } from '../../core/errors/failures';
import { mergeLines } from './merge-lines';
import { Pauses } from '../../util/pauses';

export interface Conflict {
  readonly path: string;
  /** True if the file has both texts between conflict markers. Otherwise it has our version. */
  readonly isMarked: boolean;
}

export interface Merged {
  readonly version: FolderVersion;
  readonly conflicts: readonly Conflict[];
}

/** The merge runs in the worker's main thread, so a larger file that both sides have changed is a conflict. */
const MERGE_MAXIMUM_BYTES = 1024 * 1024;

/** Adds the changes from `base` to `theirs` to `ours`. `name` labels their side of a conflict. Throws InputInvalid. */
export async function mergeVersions(
  base: FolderVersion,
  ours: FolderVersion,
  theirs: FolderVersion,
  name: string,
): Promise<Merged> {
  // Another folder would look as if it had removed every file.
  if (theirs.origin.artifact !== base.origin.artifact)
    throw new CadreError(
      'InputInvalid',
      `The files of ${name} descend from another folder, and cannot be merged`,
    );
  const conflicts: Conflict[] = [];
  const ourFolders = listAncestors(
    listDifferences(base.entries, ours.entries).filter((one) => ours.entries.has(one)),
  );
  const blocked = new Set<string>();
  const pauses = new Pauses();
  async function* listChanges(): AsyncGenerator<VersionChange> {
    for (const path of listDifferences(base.entries, theirs.entries)) {
      const [old, our, their] = [base, ours, theirs].map(({ entries }) => entries.get(path));
      const above = [...listAncestors([path])];
      if (isSame(our, their) || above.some((one) => blocked.has(one))) continue;
      const isInFile =
        their && above.some((one) => isNoFolder(ours.entries.get(one)) && !isNoFolder(base.entries.get(one)));
      const coversOurs = isNoFolder(their) && ourFolders.has(path);
      if (isSame(our, old) && !isInFile && !coversOurs) {
        yield their === undefined ? { path, kind: 'removed' } : { path, kind: 'stored', entry: their };
        continue;
      }
      const merged =
        isFile(our) && isFile(their) ? await mergeFile(ours, { old, our, their }, name) : undefined;
      if (merged === undefined) blocked.add(path);
      else yield { path, kind: merged.kind, content: merged.content };
      if (merged?.isMarked !== false) conflicts.push({ path, isMarked: merged !== undefined });
      await pauses.pause();
    }
  }
  return { version: await ours.commit(listChanges()), conflicts };
}

function listAncestors(paths: readonly string[]): Set<string> {
  const folders = new Set<string>();
  for (const path of paths)
    for (let one = parentOf(path); one !== '' && !folders.has(one); one = parentOf(one)) folders.add(one);
  return folders;
}

function isNoFolder(entry: Entry | undefined): boolean {
  return entry !== undefined && entry.kind !== 'folder';
}

type FileEntry = Entry & { readonly kind: 'file' | 'executable' };

function isFile(entry: Entry | undefined): entry is FileEntry {
  return entry?.kind === 'file' || entry?.kind === 'executable';
}

/** Returns undefined if the contents cannot be merged by lines. */
async function mergeFile(
  version: FolderVersion,
  {
    old,
    our,
    their,
  }: { readonly old: Entry | undefined; readonly our: FileEntry; readonly their: FileEntry },
  name: string,
): Promise<{ kind: FileEntry['kind']; content: Uint8Array; isMarked: boolean } | undefined> {
  const kind = our.kind === (isFile(old) ? old.kind : 'file') ? their.kind : our.kind;
  const only = our.hash === old?.hash ? their : [old?.hash, our.hash].includes(their.hash) ? our : undefined;
  if (only !== undefined) return { kind, content: await version.read(only), isMarked: false };
  const sides = [our, isFile(old) ? old : undefined, their];
  if (sides.some((side) => (side?.size ?? 0) > MERGE_MAXIMUM_BYTES)) return undefined;
  // Latin-1 keeps every byte, whatever the encoding is.
  const texts = await Promise.all(
    sides.map(async (side) => (side ? Buffer.from(await version.read(side)).toString('latin1') : '')),
  );
  if (texts.some((text) => text.includes('\0'))) return undefined;
  const { text, isMarked } = mergeLines(texts as [string, string, string], name);
  return { kind, content: Buffer.from(text, 'latin1'), isMarked };
}
