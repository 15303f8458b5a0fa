/** Finds the version of a folder that a task, row, turn or step has returned. */
import type { TaskLog } from '../../../client/event-log/task-log';
import type { TaskSource } from '../../../client/task/task-source';
import { findUndo } from '../../../client/task/undo-status';
import { someOf } from '../../../core/delegation/call-format';
import { inputOfCall } from '../../../core/delegation/call-results';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { type StoredFolder, isStoredFolder, isWithWorkspace } from '../../../core/values/stored-folder';
import { type TaskState, isOpen, planStep, resultOf, stepState } from '../../../core/event-log/state';
import { isTurn, turnOfTask } from '../../../core/thread/turn-of-task';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load, loadAll } from '../../../storage/stored-values';
import { readRow } from '../../batch/client/read-row';
import { readTaskInput } from '../../batch/client/read-task-input';
import { type TaskFiles, openTaskFiles } from './task-files';
import { listVersionsBefore } from './thread-files';
import { readEndedTurn, readTurnWorkspace } from './turn-workspace';

/** The parts of a task handle that are needed here. */
export interface FilesSource extends TaskSource {
  readonly id: string;
  readonly readState: () => Promise<TaskState>;
  /** Returns the value of a completed workflow that is written as workflow code. */
  readonly readResult: () => Promise<unknown>;
  readonly logOf: (id: string) => TaskLog;
}

/** Throws FolderNotFound, ArtifactMissing, InputInvalid and TaskNotFound. */
export async function readFiles(source: FilesSource, step: string | undefined): Promise<TaskFiles> {
  const { id, artifacts } = source;
  if (step !== undefined && typeof step !== 'string') throw inputInvalid('`step`', 'the id of a step', step);
  const undo = step === undefined ? await findUndo(source.temporal, id) : undefined;
  // The records of a thread outlive the history of its turns.
  const ended =
    step === undefined && undo === undefined && isTurn(id) && (await readEndedTurn(artifacts, id));
  if (ended) return openTaskFiles(artifacts, ended, [], () => listVersionsBefore(artifacts, id));

  const [state, row] = await Promise.all([source.readState(), readRow(source, id)]);
  // The state of a row does not have its end.
  const end = row?.record?.kind === 'task' ? undefined : row?.record;
  const refuse = async (reason: string): Promise<CadreError> => {
    const steps = await listStepsWithFolder(artifacts, state);
    const others = steps.length === 0 ? 'No step has returned one' : `These steps have one: ${someOf(steps)}`;
    return new CadreError('FolderNotFound', `${id} has no folder to show: ${reason}. ${others}`, {
      details: { task: id, steps },
    });
  };
  const problem =
    step === undefined ? explainTask(state, undo !== undefined, end?.kind) : explainStep(state, step);
  if (problem !== undefined) throw await refuse(problem);
  const folders = listFolders(
    await (step === undefined && end?.kind === 'completed'
      ? load(artifacts, end.output)
      : readOutput(source, state, step)),
  );
  const [folder] = folders;
  if (folder === undefined || folders.length > 1) {
    const subject = step === undefined ? 'its result' : `the output of the step "${step}"`;
    throw await refuse(
      `${subject} has ${folder === undefined ? 'none' : `${folders.length} different folders`}`,
    );
  }
  const turn = turnOfTask(id);
  if (turn !== undefined)
    return openTaskFiles(artifacts, folder, [], () => listVersionsBefore(artifacts, turn));
  return openTaskFiles(artifacts, folder, listFolders(await readInput(source, state)));
}

function explainTask(
  { phase, takenBack }: TaskState,
  isUndone: boolean,
  rowEnd?: 'completed' | 'failed',
): string | undefined {
  if (isUndone || takenBack) return 'it was undone';
  if (rowEnd !== undefined) return rowEnd === 'failed' ? 'it has failed' : undefined;
  if (isOpen(phase)) return 'it has not ended';
  if (phase.kind === 'completed') return undefined;
  return phase.kind === 'cancelled' || phase.kind === 'terminated' ? `it was ${phase.kind}` : 'it has failed';
}

function explainStep(state: TaskState, step: string): string | undefined {
  if (planStep(state, step) === undefined) return `it has no step "${step}"`;
  return stepState(state, step).kind === 'completed' ? undefined : `the step "${step}" has not completed`;
}

async function readOutput(source: FilesSource, state: TaskState, step: string | undefined): Promise<unknown> {
  const { id, artifacts } = source;
  if (step !== undefined) return readStepOutput(artifacts, state, step);
  const turn = turnOfTask(id);
  if (turn !== undefined) return readTurnWorkspace(artifacts, turn, state);
  return state.own ? source.readResult() : loadAll(artifacts, resultOf(state).outputs);
}

async function readStepOutput(artifacts: ArtifactStore, state: TaskState, id: string): Promise<unknown> {
  const step = stepState(state, id);
  return step.kind === 'completed' ? load(artifacts, step.output) : undefined;
}

/** A fork or a resumed task has the input of its original. Without that, the plan has the inputs of its steps. */
async function readInput(source: FilesSource, state: TaskState): Promise<unknown> {
  const original = source.id.replace(/(\.resume|\.fork-\d+)+$/, '');
  const input = await readTaskInput(source, original, source.logOf(original));
  if (input !== null) return input.value;
  const inputs = (state.plan?.steps ?? []).flatMap((step) => (step.call ? [] : (inputOfCall(step) ?? [])));
  return Promise.all(inputs.map((one) => load(source.artifacts, one)));
}

async function listStepsWithFolder(artifacts: ArtifactStore, state: TaskState): Promise<string[]> {
  const steps: string[] = [];
  for (const { id } of state.plan?.steps ?? [])
    if (listFolders(await readStepOutput(artifacts, state, id)).length === 1) steps.push(id);
  return steps;
}

/** Returns the different folders in a value. The output of an agent with a workspace counts as that workspace. */
function listFolders(value: unknown): StoredFolder[] {
  const folders = new Map<string, StoredFolder>();
  const items = [value];
  // The loop also visits the items that it adds.
  for (const item of items) {
    const folder = isWithWorkspace(item) ? item.workspace : item;
    if (isStoredFolder(folder)) folders.set(folder.artifact, folder);
    else if (typeof item === 'object' && item !== null)
      for (const inner of Object.values(item)) if (typeof inner === 'object') items.push(inner);
  }
  return [...folders.values()];
}
