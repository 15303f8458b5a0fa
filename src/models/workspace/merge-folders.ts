import { z } from 'zod';
import { type Agent, defineAgent } from '../../activities/define-agent';
import { deferSchema } from '../../activities/schemas/defer-schema';
import { folder } from '../../activities/schemas/folder';
import { CadreError } from '../../core/errors/failures';
import type { StoredFolder } from '../../core/values/stored-folder';
import { mergeVersions } from '../../storage/folder/merge';
import { FolderVersion } from '../../storage/folder/version';
import { listPaths } from './workspace';
import { markBuiltIn } from '../../activities/definition/built-in-mark';

/** An alias can be spelt out in a user's declarations, unlike an interface that is not exported. */
type Versions = {
  /** The version from which the others descend. */
  readonly base: StoredFolder;
  readonly versions: readonly StoredFolder[];
};

/**
 * The agent that merges versions of a folder, in their order. Add it to the team's agents. Its step fails with
 * MergeConflict if two versions change the same lines, or the same file that is not text.
 *
 * @example
 * const merged = await call(mergeFolders, { base: repo, versions: [first.workspace, second.workspace] });
 */
export const mergeFolders: Agent<Versions, StoredFolder> = defineAgent<Versions, StoredFolder>({
  name: 'merge-folders',
  description: 'Merges versions of a folder that descend from one base',
  input: deferSchema(() => z.object({ base: folder(), versions: z.array(folder()) })),
  output: deferSchema(folder),
  trusted: true,
  policy: { startToClose: '10 minutes' },
  async act(input, { artifacts }) {
    const base = await FolderVersion.open(artifacts, input.base);
    let merged = base;
    for (const [index, next] of input.versions.entries()) {
      const { version, conflicts } = await mergeVersions(
        base,
        merged,
        await base.openOther(next),
        `version ${index}`,
      );
      if (conflicts.length > 0) {
        const message = `\`versions[${index}]\` is in conflict with the versions before it: ${listPaths(conflicts)}`;
        throw new CadreError('MergeConflict', message, {
          details: { paths: conflicts.slice(0, 100).map(({ path }) => path) },
        });
      }
      merged = version;
    }
    return merged.reference;
  },
});
markBuiltIn(mergeFolders, 'mergeFolders');
