/** Finds the latest version of a thread's workspace, and the earlier ones that a user may have applied. */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { lastState } from '../../../client/task/last-state';
import type { TaskSource } from '../../../client/task/task-source';
import { findUndo } from '../../../client/task/undo-status';
import { CadreError } from '../../../core/errors/failures';
import type { StoredFolder } from '../../../core/values/stored-folder';
import { type TaskState, isOpen } from '../../../core/event-log/state';
import type { AppliedDraft, ThreadState } from '../../../core/thread/records';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { FolderVersion } from '../../../storage/folder/version';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { type TaskFiles, openTaskFiles } from './task-files';
import { readTurnWorkspace, readWorkingVersion } from './turn-workspace';

/** `running`: the first unfinished turn. Throws FolderNotFound and ArtifactMissing. */
export async function readThreadFiles(
  source: TaskSource,
  transcript: Transcript,
  {
    id,
    state,
    running,
  }: { readonly id: string; readonly state: ThreadState; readonly running: string | undefined },
  addAppliedDraft: (draft: AppliedDraft) => Promise<unknown>,
): Promise<TaskFiles> {
  const { artifacts } = source;
  const { ended } = state;
  const start = running === undefined ? undefined : await new TurnRecords(artifacts, running).start.read();
  const isRunning = running !== undefined && start?.kind === 'started' && start.state.ended === ended;
  const draft = isRunning ? await readDraft(source, running) : undefined;
  const version =
    draft ??
    (await findKeptVersion(source, isRunning ? start.state : state)) ??
    (await findFirstVersion(source, transcript, ended, running));
  if (version === undefined)
    throw new CadreError(
      'FolderNotFound',
      `The thread "${id}" has no folder to show: no turn has used a workspace`,
    );
  return openTaskFiles(artifacts, version, [], async () => {
    if (draft !== undefined) await addAppliedDraft({ version: draft, ended });
    return listVersions(transcript, ended);
  });
}

/** Returns the versions that the thread had before the end of `turn`. */
export async function listVersionsBefore(artifacts: ArtifactStore, turn: string): Promise<StoredFolder[]> {
  const start = await new TurnRecords(artifacts, turn).start.read();
  return start?.kind === 'started'
    ? listVersions(new Transcript(artifacts, start.key), start.state.ended)
    : [];
}

/** Includes the versions of replaced and undone turns. */
async function listVersions(transcript: Transcript, ended: number): Promise<StoredFolder[]> {
  const [entries, drafts] = await Promise.all([
    transcript.readEntries(0, ended),
    transcript.readAppliedDrafts(),
  ]);
  return [
    ...entries.flatMap(({ state }) => state.workspace?.version ?? []),
    ...drafts.filter((draft) => draft.ended <= ended).map(({ version }) => version),
  ];
}

/** Returns the version of a turn that the transcript does not have yet, unless it has failed. */
async function readDraft(source: TaskSource, turn: string): Promise<StoredFolder | undefined> {
  const task = await readTask(source, turn);
  if (task?.phase.kind === 'completed') return readTurnWorkspace(source.artifacts, turn, task);
  return task && isOpen(task.phase) ? readWorkingVersion(source.artifacts, task) : undefined;
}

/** Skips the last turns if they were undone. The thread's state does that only at the next turn. */
async function findKeptVersion(
  source: TaskSource,
  { workspace }: ThreadState,
): Promise<StoredFolder | undefined> {
  if (workspace === undefined) return undefined;
  const records = new TurnRecords(source.artifacts, workspace.turn);
  const undo = (await records.undone.read()) ?? (await findUndo(source.temporal, workspace.turn));
  const start = undo && (await records.start.read());
  return start?.kind === 'started' ? findKeptVersion(source, start.state) : workspace.version;
}

/** Returns the upload of a thread whose turns have all failed, or were replaced or undone. */
async function findFirstVersion(
  source: TaskSource,
  transcript: Transcript,
  ended: number,
  running: string | undefined,
): Promise<StoredFolder | undefined> {
  let version = (await listVersions(transcript, ended)).at(-1);
  for (const turn of [running, (await transcript.entry(ended).read())?.turn]) {
    if (version !== undefined || turn === undefined) continue;
    const task = await readTask(source, turn);
    version = task && (await readWorkingVersion(source.artifacts, task));
  }
  return version && (await FolderVersion.open(source.artifacts, version)).origin;
}

function readTask({ temporal }: TaskSource, turn: string): Promise<TaskState | undefined> {
  return lastState(temporal, turn).catch(unlessNotFound);
}
