import { truncate } from '../../../core/text/one-line';
import type { Entry } from '../../../storage/folder/entries';
import { decodeUtf8 } from '../../../storage/folder/open-folder';
import type { FolderStore } from '../../../storage/folder/packs';
import { checkFolder } from '../../../storage/folder/store-folder';
import { FolderVersion } from '../../../storage/folder/version';
import { quotePath } from '../../workspace/core/quote-path';
import { formatHunks } from '../../workspace/storage/format-hunks';
import { listChanges } from '../../workspace/storage/list-changes';
import type { FolderChanges, FolderChangesRequest, ShownChange } from '../api';

const FILES_MAXIMUM = 100;
/** Larger files are not compared. */
const FILE_MAXIMUM_BYTES = 1024 * 1024;
/** Limits for the hunks of one file. */
const LINES_MAXIMUM = 400;
const LINE_MAXIMUM_LENGTH = 500;
/** After this many lines, the remaining files are only listed. */
const ALL_LINES_MAXIMUM = 2000;

/** Returns the beginning of the difference between two versions. Throws ArtifactMissing and InputInvalid. */
export async function readFolderChanges(
  artifacts: FolderStore,
  request: FolderChangesRequest,
): Promise<FolderChanges> {
  const version = await FolderVersion.open(artifacts, checkFolder('`version`', request.version));
  const base = await version.openOther(checkFolder('`base`', request.base ?? version.origin));
  const changes = listChanges(base.entries, version.entries);
  const files: ShownChange[] = [];
  let shown = 0;
  for (const change of changes.slice(0, FILES_MAXIMUM)) {
    const [old, now] = [base.entries.get(change.path), version.entries.get(change.path)];
    const hunks = shown < ALL_LINES_MAXIMUM ? await compare(version, old, now) : { omitted: 'size' as const };
    shown += hunks.lines?.length ?? 0;
    const was = change.change === 'changed' &&
      old !== undefined &&
      old.kind !== change.kind && { was: old.kind };
    files.push({ ...change, path: quotePath(change.path), ...was, ...hunks });
  }
  return { files, total: changes.length };
}

async function compare(
  version: FolderVersion,
  old: Entry | undefined,
  now: Entry | undefined,
): Promise<Pick<ShownChange, 'lines' | 'omitted'>> {
  if (old?.hash === now?.hash) return {};
  if (Math.max(old?.size ?? 0, now?.size ?? 0) > FILE_MAXIMUM_BYTES) return { omitted: 'size' };
  const read = async (entry: Entry | undefined) => (entry ? decodeUtf8(await version.read(entry)) : '');
  const [before, after] = [await read(old), await read(now)];
  if (before === undefined || after === undefined) return { omitted: 'binary' };
  const all = (await formatHunks(before, after)).split('\n').slice(0, -1);
  const lines = all.slice(0, LINES_MAXIMUM).map((line) => truncate(line, LINE_MAXIMUM_LENGTH));
  const isWhole = all.every((line, at) => line === lines[at]);
  return { lines, ...(!isWhole && { omitted: 'size' }) };
}
