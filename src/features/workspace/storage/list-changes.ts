import {
  type Entries,
  type Entry,
  type EntryKind,
  listDifferences,
  parentOf,
} from '../../../storage/folder/entries';

/** A file, link or empty folder that differs between two versions. */
export interface ChangedFile {
  /** Relative to the top of the folder, with `/` between its parts. */
  readonly path: string;
  readonly change: 'added' | 'changed' | 'removed';
  /** The kind after the change, or before a removal. */
  readonly kind: EntryKind;
  /** Size in bytes after the change, or before a removal. */
  readonly size: number;
}

/** Returns the changes, sorted by path. A folder with entries appears only through its entries. */
export function listChanges(before: Entries, after: Entries): ChangedFile[] {
  const [findOld, findNew] = [findLeaf(before), findLeaf(after)];
  return listDifferences(before, after).flatMap((path) => {
    const [old, now] = [findOld(path), findNew(path)];
    const entry = now ?? old;
    if (entry === undefined) return [];
    const change = old === undefined ? 'added' : now === undefined ? 'removed' : 'changed';
    return [{ path, change, kind: entry.kind, size: entry.size }];
  });
}

function findLeaf(entries: Entries): (path: string) => Entry | undefined {
  const parents = new Set([...entries.keys()].map(parentOf));
  return (path) => (parents.has(path) ? undefined : entries.get(path));
}
