/** Refuses a message with a file that the agent's model cannot read. Other agents get every file that exists. */
import type { AnyAgent } from '../../../activities/define-agent';
import { isModelAgent } from '../../../activities/definition/model-agent-mark';
import type { FailureInfo } from '../../../core/errors/failures';
import type { StoredFile } from '../../../core/values/stored-file';
import { readChecked } from '../../../models/checked-agent';
import { refuseFile, refuseUnreadable } from '../../../models/thread/unreadable-files';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { unlessMissing } from '../../../storage/copies/find-copy';

/** Returns undefined if the agent accepts all files. The message is for the user. */
export async function refuseFiles(
  agent: AnyAgent | undefined,
  files: readonly StoredFile[],
  artifacts: ArtifactStore,
): Promise<FailureInfo | undefined> {
  for (const file of files)
    if ((await artifacts.get(file).catch(unlessMissing)) === undefined)
      return refuseFile(
        file,
        'is not in the store. It may have been deleted with its task. Send the file itself',
      );
  if (agent === undefined || !isModelAgent(agent)) return undefined;
  // Such an agent checks the files itself, when it knows its model.
  if (readChecked(agent)?.definition.prepare !== undefined) return undefined;
  return refuseUnreadable(agent, files, artifacts);
}
