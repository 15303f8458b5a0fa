/** Finds the files in which a merge has left both texts of a conflict. */
import type { StoredFolder } from '../../core/values/stored-folder';
import { type Entry, listDifferences } from '../../storage/folder/entries';
import type { FolderStore } from '../../storage/folder/packs';
import { FolderVersion } from '../../storage/folder/version';

/** The first line of a conflict in `merge-lines.ts`. Git writes other labels. */
const MARKER = /^<<<<<<< workspace\r?$/m;
/** A merge marks only files of up to 1 MiB per side. */
const MARKED_MAXIMUM_BYTES = 3 * 1024 * 1024;

/** Returns the paths of the changed files that have a marker, unless the original folder already had one there. */
export async function listMarkedFiles(artifacts: FolderStore, folder: StoredFolder): Promise<string[]> {
  const version = await FolderVersion.open(artifacts, folder);
  const origin = await version.openOther(version.origin);
  const marked: string[] = [];
  for (const path of listDifferences(origin.entries, version.entries)) {
    if (!(await hasMarker(version, version.entries.get(path)))) continue;
    if (!(await hasMarker(origin, origin.entries.get(path)))) marked.push(path);
  }
  return marked;
}

async function hasMarker(version: FolderVersion, entry: Entry | undefined): Promise<boolean> {
  if (entry === undefined || entry.size === 0 || entry.size > MARKED_MAXIMUM_BYTES) return false;
  return MARKER.test(Buffer.from(await version.read(entry)).toString('latin1'));
}
