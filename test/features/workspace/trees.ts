import { FolderVersion } from '../../../src/storage/folder/version';
import { openTaskFiles } from '../../../src/features/workspace/client/task-files';
import { readDisk, listDisk, writeDisk } from '../../../src/storage/folder/disk';
import type { FileChange } from '../../../src/storage/folder/entries';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';

/** Writes `before` to `root`, and returns the files of a task that turns it into `after`. */
export async function prepare(root: string, before: readonly FileChange[], after: readonly FileChange[]) {
  const artifacts = new MemoryArtifacts();
  const base = await FolderVersion.create(artifacts, before);
  const target = await FolderVersion.create(artifacts, after);
  const version = await base.commit([
    ...[...base.entries.keys()]
      .filter((path) => !target.entries.has(path))
      .map((path) => ({ path, kind: 'removed' as const })),
    ...[...target.entries].map(([path, entry]) => ({ path, kind: 'stored' as const, entry })),
  ]);
  await writeDisk(root, before);
  return { artifacts, base, version, files: await openTaskFiles(artifacts, version.reference, []) };
}

/** Returns each entry below `root` with its kind and its bytes. */
export async function snapshot(root: string, { folders = true } = {}): Promise<Record<string, string>> {
  const listed = (await listDisk(root, () => false)).filter(({ kind }) => folders || kind !== 'folder');
  return Object.fromEntries(
    listed.map(({ path, kind }) => [
      path,
      kind === 'folder' ? kind : `${kind} ${Buffer.from(readDisk(root, path, kind)).toString('latin1')}`,
    ]),
  );
}
