import { type Entry, listDifferences } from '../../../storage/folder/entries';
import { sortByPack } from '../../../storage/folder/packs';
import type { FolderVersion } from '../../../storage/folder/version';

/** Returns the files with more conflict markers than in `base`, sorted. Throws ArtifactMissing. */
export async function listMarkedFiles(base: FolderVersion, version: FolderVersion): Promise<string[]> {
  const countMarkers = async (entry: Entry | undefined): Promise<number> => {
    if (entry === undefined) return 0;
    return (
      Buffer.from(await version.read(entry))
        .toString('latin1')
        .match(/^(?:<{7}|>{7}) /gm)?.length ?? 0
    );
  };
  const marked: string[] = [];
  for (const path of sortByPack(listDifferences(base.entries, version.entries), (one) =>
    version.entries.get(one),
  )) {
    const count = await countMarkers(version.entries.get(path));
    if (count > 0 && count > (await countMarkers(base.entries.get(path)))) marked.push(path);
  }
  return marked.sort();
}
