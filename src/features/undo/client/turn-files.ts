/** Finds out what the undo of a turn does to the workspace of its thread. The next turn restores the files. */
import type { TaskSource } from '../../../client/task/task-source';
import { findUndo } from '../../../client/task/undo-status';
import type { TaskState } from '../../../core/event-log/state';
import type { StartedTurn } from '../../../core/thread/records';
import { isTurn } from '../../../core/thread/turn-of-task';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { hasChangedFiles, readEndedTurn, readTurnWorkspace } from '../../workspace/client/turn-workspace';
import type { UndoEffects } from '../core/preview';
import type { PreviewSource } from './preview-source';

const FILES = { name: 'workspace', count: 1, subject: 'files' } as const;
const NO_CHANGES: UndoEffects = { undoes: [], stays: [] };

/** Returns no items unless `state` is that of a turn whose changes are still in the workspace. */
export async function previewFiles(source: PreviewSource, state: TaskState): Promise<UndoEffects> {
  const { artifacts } = source;
  const [turn = ''] = state.root.split('/');
  if (!isTurn(turn)) return NO_CHANGES;
  const records = new TurnRecords(artifacts, turn);
  const [start, undone] = await Promise.all([records.start.read(), records.undone.read()]);
  if (start?.kind !== 'started' || undone !== undefined) return NO_CHANGES;
  const after = (await readEndedTurn(artifacts, turn)) ?? (await readTurnWorkspace(artifacts, turn, state));
  if (!(await hasChangedFiles(artifacts, start.state.workspace?.version, after))) return NO_CHANGES;
  const later = await listLaterWriters(source, turn, start);
  if (later === undefined) return NO_CHANGES;
  for (const other of later) {
    if (source.undoneFirst?.has(other)) continue;
    const isUndone =
      (await new TurnRecords(artifacts, other).undone.read()) ?? (await findUndo(source.temporal, other));
    if (!isUndone) return { undoes: [], stays: [{ ...FILES, reason: 'tool' }] };
  }
  return { undoes: [FILES], stays: [] };
}

/** Returns the later turns whose changes are in the workspace. Undefined if an edit has removed the changes of `turn`. */
async function listLaterWriters(
  { artifacts }: TaskSource,
  turn: string,
  { key, state: { ended } }: StartedTurn,
): Promise<string[] | undefined> {
  let state = await new Transcript(artifacts, key).state(ended);
  // The transcript does not have the turn yet.
  if (state.ended === ended) return [];
  const later: string[] = [];
  while (state.workspace !== undefined && state.ended > ended) {
    if (state.workspace.turn === turn) return later;
    later.push(state.workspace.turn);
    const start = await new TurnRecords(artifacts, state.workspace.turn).start.read();
    if (start?.kind !== 'started') break;
    ({ state } = start);
  }
  return undefined;
}
