/** Reads the workspace after a turn from the records of its thread. */
import { idempotencyKey } from '../../../core/attempt/envelope';
import { valueAt } from '../../../core/values/json';
import { type StoredFolder, isStoredFolder } from '../../../core/values/stored-folder';
import type { Step } from '../../../core/task/plan';
import { type TaskState, actorOf, rootOfStep, stepState } from '../../../core/event-log/state';
import { isDismissed, keepsWork } from '../../../core/thread/dismissal';
import { ANSWER_STEP } from '../../../core/thread/turn';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { CallJournal } from '../../../storage/calls/call-journal';
import { FolderVersion } from '../../../storage/folder/version';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';

/** Returns undefined unless the transcript has the turn with an answer and a workspace, and it was not undone. */
export async function readEndedTurn(
  artifacts: ArtifactStore,
  turn: string,
): Promise<StoredFolder | undefined> {
  const records = new TurnRecords(artifacts, turn);
  const [start, undone] = await Promise.all([records.start.read(), records.undone.read()]);
  if (start?.kind !== 'started' || undone !== undefined) return undefined;
  const entry = await new Transcript(artifacts, start.key).entry(start.state.ended + 1).read();
  return entry?.turn === turn && keepsWork(entry.outcome) ? entry.state.workspace?.version : undefined;
}

/** Returns true if the versions differ. Without `before`, `after` is compared with the thread's first version. */
export async function hasChangedFiles(
  artifacts: ArtifactStore,
  before: StoredFolder | undefined,
  after: StoredFolder | undefined,
): Promise<boolean> {
  if (after === undefined) return false;
  return (before ?? (await FolderVersion.open(artifacts, after)).origin).artifact !== after.artifact;
}

/** Reads the replies of a completed task, because a worker adds the turn to the transcript only later. */
export async function readTurnWorkspace(
  artifacts: ArtifactStore,
  turn: string,
  state: TaskState,
): Promise<StoredFolder | undefined> {
  const working = isDismissed(state) ? await readWorkingVersion(artifacts, state) : undefined;
  if (working !== undefined) return working;
  const records = new TurnRecords(artifacts, turn);
  for (const step of listSpeakers(state)) {
    if (stepState(state, step.id).kind !== 'completed') continue;
    const action = idempotencyKey({ root: rootOfStep(state, step.id), step: step.id, kind: 'act' });
    const reply = await records.lastReply(action, actorOf(state, step));
    if (reply?.workspace !== undefined) return reply.workspace;
  }
  const start = await records.start.read();
  return start?.kind === 'started' ? start.state.workspace?.version : undefined;
}

/** Returns the last version that the answering agent has recorded. It lacks the changes of unfinished delegates. */
export async function readWorkingVersion(
  artifacts: ArtifactStore,
  state: TaskState,
): Promise<StoredFolder | undefined> {
  for (const step of listSpeakers(state)) {
    const action = idempotencyKey({ root: rootOfStep(state, step.id), step: step.id, kind: 'act' });
    const journal = new CallJournal(artifacts, action, actorOf(state, step));
    await journal.open();
    for (const { kind, call, transcript } of journal.begun.toReversed()) {
      const version =
        kind === 'tool'
          ? valueAt(await journal.recall(call), ['result', 'workspace'])
          : transcript?.workspace;
      if (isStoredFolder(version)) return version;
    }
  }
  return undefined;
}

/** Returns the steps that answer the user, the latest first. */
function listSpeakers({ plan }: TaskState): Step[] {
  const speaks = (step: Step): boolean =>
    step.id === ANSWER_STEP || (step.conversation !== undefined && !step.call?.spare);
  return plan?.steps.filter(speaks).toReversed() ?? [];
}
