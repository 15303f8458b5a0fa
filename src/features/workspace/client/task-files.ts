/** Compares the folder that a task returns with the one that it got. */
import { constants } from 'node:buffer';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import type { StoredFolder } from '../../../core/values/stored-folder';
import type { FolderStore } from '../../../storage/folder/packs';
import { FolderVersion } from '../../../storage/folder/version';
import { unlessMissing } from '../../../storage/copies/find-copy';
import { refuseUnknownOptions } from '../../../core/errors/ignored-options';
import { quotePath } from '../core/quote-path';
import { listMarkedFiles } from '../storage/conflict-markers';
import { applyChanges } from '../storage/apply-changes';
import { formatPatch } from '../storage/format-patch';
import { type ChangedFile, listChanges } from '../storage/list-changes';

/** The changes that a task has made to a folder. */
export interface TaskFiles {
  /** The version that the task got. For a turn, it is the version with which the thread started. */
  readonly base: StoredFolder;
  readonly version: StoredFolder;
  /** The files, links and empty folders that differ, sorted by path. */
  readonly changes: readonly ChangedFile[];
  /** The secret files and folders that the upload has left out. `apply` and the patch never change them. */
  readonly withheld: readonly string[];
  /** Returns the changes as a patch for `git apply`, without empty folders. Throws ArtifactMissing and OutputTooLarge. */
  patch(): Promise<string>;
  /**
   * Writes the changes to a local folder. Throws ApplyConflict and writes nothing if one of their paths has other
   * changes there. Paths that already have their new state are skipped. Also throws ArtifactMissing and InputInvalid.
   * In a thread, a path may also have its state from any earlier version. `onWarning` is called for each file with new
   * conflict markers. Default: a process warning.
   */
  apply(folder: string, options?: { readonly onWarning?: (message: string) => void }): Promise<void>;
}

/**
 * `given`: the folders in the task's input. `prepareApply` returns the earlier versions that a local folder may have.
 * Throws ArtifactMissing and InputInvalid.
 */
export async function openTaskFiles(
  artifacts: FolderStore,
  folder: StoredFolder,
  given: readonly StoredFolder[],
  prepareApply?: () => Promise<readonly StoredFolder[]>,
): Promise<TaskFiles> {
  const version = await FolderVersion.open(artifacts, folder);
  const base = await findBase(version, given);
  return {
    base: base.reference,
    version: version.reference,
    changes: listChanges(base.entries, version.entries),
    withheld: version.rules.withheld,
    async patch() {
      let patch = '';
      for await (const piece of formatPatch(base, version)) {
        if (patch.length + piece.length > constants.MAX_STRING_LENGTH)
          throw new CadreError(
            'OutputTooLarge',
            'The patch is too long for a string. Apply the changes instead',
          );
        patch += piece;
      }
      return patch;
    },
    async apply(path, options = {}) {
      refuseUnknownOptions('files.apply', options, { onWarning: true });
      const { onWarning = (message) => process.emitWarning(message, { code: 'CADRE_CONFLICT_MARKERS' }) } =
        options;
      await applyChanges(openEarlier(base, (await prepareApply?.()) ?? []), version, path);
      for (const marked of await listMarkedFiles(base, version))
        onWarning(`${quotePath(marked)} has conflict markers. Edit the lines between <<<<<<< and >>>>>>>.`);
    },
  };
}

/** Yields `base`, and those of `folders` that descend from the same upload and were not deleted. */
async function* openEarlier(
  base: FolderVersion,
  folders: readonly StoredFolder[],
): AsyncGenerator<FolderVersion> {
  let last = base;
  yield base;
  for (const folder of new Map(folders.map((one) => [one.artifact, one])).values()) {
    const other = await last.openOther(folder).catch(unlessMissing);
    if (other?.origin.artifact === base.origin.artifact) yield (last = other);
  }
}

async function findBase(version: FolderVersion, given: readonly StoredFolder[]): Promise<FolderVersion> {
  const { origin } = version;
  const related: FolderVersion[] = [];
  for (const folder of given) {
    const other = await version.openOther(folder).catch(unlessInvalid);
    if (other?.origin.artifact === origin.artifact) related.push(other);
  }
  return related.length === 1 ? (related[0] as FolderVersion) : version.openOther(origin);
}

/** An input may have a value that only looks like a folder. */
function unlessInvalid(error: unknown): undefined {
  if (!isCadreError(error) || error.type !== 'InputInvalid') throw error;
}
