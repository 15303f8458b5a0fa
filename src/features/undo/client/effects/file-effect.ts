/** Reads the changes of a turn in the workspace of its thread, as one effect. */
import type { TaskState } from '../../../../core/event-log/state';
import { isTurn } from '../../../../core/thread/turn-of-task';
import type { ArtifactStore } from '../../../../storage/artifact-store';
import { FolderVersion } from '../../../../storage/folder/version';
import { TurnRecords } from '../../../../storage/thread/thread-store';
import { hasChangedFiles, readEndedTurn, readTurnWorkspace } from '../../../workspace/client/turn-workspace';
import { listChanges } from '../../../workspace/storage/list-changes';
import { type FoundEffect, effectKey, ownerOfState, unlessDamaged } from './task-effects';

export function fileEffectKey(turn: string): string {
  return effectKey(turn, 'workspace');
}

/** Returns no effect unless `id` is a completed turn that has changed files. */
export async function readFileEffect(
  artifacts: ArtifactStore,
  id: string,
  state: TaskState,
  time: number,
): Promise<FoundEffect[]> {
  if (!isTurn(id) || state.phase.kind !== 'completed') return [];
  const start = await new TurnRecords(artifacts, id).start.read();
  if (start?.kind !== 'started') return [];
  const before = start.state.workspace?.version;
  const after = (await readEndedTurn(artifacts, id)) ?? (await readTurnWorkspace(artifacts, id, state));
  if (after === undefined || !(await hasChangedFiles(artifacts, before, after))) return [];
  const listPaths = async (): Promise<string[]> => {
    const version = await FolderVersion.open(artifacts, after);
    const earlier = await version.openOther(before ?? version.origin);
    return listChanges(earlier.entries, version.entries).map(({ path }) => path);
  };
  const files = await listPaths().catch(unlessDamaged);
  const effect = { key: fileEffectKey(id), ...ownerOfState(state), time, tool: 'workspace' };
  return [{ ...effect, ...(files && { input: { files } }), fate: 'restored' }];
}
