/**
 * Undoes the turns that an edit replaces.
 *
 * 1. The edit records its request before the first undo starts, and every later attempt follows that request.
 * 2. One undo of a request runs at a time, newest turn first. The end of one starts the next, even if the edit no longer
 *    waits.
 */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { describeResumes, undoStatusOf } from '../../../client/task/undo-status';
import { failureInfo } from '../../../core/errors/failure-info';
import { LEFT_THREAD_MEMO, NEEDS_ATTENTION } from '../../../core/naming/names';
import type { EndedTurn, ThreadState, UndoRequest } from '../../../core/thread/records';
import { UNDO_WAIT } from '../../../core/thread/turn';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { checkEffectsUndo, undo } from '../../undo/client/undo';
import type { TurnDependencies } from './dependencies';

const READS_AT_ONCE = 8;

/** Starts or continues to undo `replaced`. Returns the undo that runs, or undefined once all have ended. */
export async function undoReplaced(
  { key, turn: edit }: { readonly key: string; readonly turn: string },
  replaced: readonly EndedTurn[],
  { undoRequestsSeen = 0 }: ThreadState,
  dependencies: TurnDependencies,
): Promise<WorkflowExecutionDescription | undefined> {
  const transcript = new Transcript(dependencies.artifacts, key);
  let request = (await transcript.readUndoRequests(undoRequestsSeen)).find((one) => one.edit === edit);
  if (request === undefined) {
    request = { turns: await listUndoable(replaced.toReversed(), dependencies), edit };
    if (request.turns.length === 0) return undefined;
    await transcript.addUndoRequest(request, undoRequestsSeen);
  }
  return continueRequest(request, dependencies);
}

/** Returns false if the undo waits for a person or takes too long. */
export function isWorthWaitingFor({ memo, startTime }: WorkflowExecutionDescription): boolean {
  return !memo?.[NEEDS_ATTENTION] && Date.now() - startTime.getTime() < UNDO_WAIT;
}

/** Returns the first undo of the request that has not ended, and starts it if necessary. */
export async function continueRequest(
  { turns }: UndoRequest,
  dependencies: TurnDependencies,
): Promise<WorkflowExecutionDescription | undefined> {
  for (const turn of await withoutUndone(turns, dependencies)) {
    const own = await findOwnUndo(turn, dependencies);
    if (own !== undefined) return own;
    // An undo can outlive the history of its turn, so a refusal does not mean that none runs.
    await tryRequest(undo(dependencies, turn));
    const last = (await describeResumes(dependencies.temporal, turn)).at(-1);
    if (last?.status.name === 'RUNNING' && undoStatusOf(last)) return last;
  }
  return undefined;
}

/** Returns the task of a stopped turn that has left its thread, and still undoes its steps. */
async function findOwnUndo(
  turn: string,
  { temporal }: TurnDependencies,
): Promise<WorkflowExecutionDescription | undefined> {
  const task = await temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
  return task?.status.name === 'RUNNING' && task.memo?.[LEFT_THREAD_MEMO] ? task : undefined;
}

async function listUndoable(
  entries: readonly EndedTurn[],
  dependencies: TurnDependencies,
): Promise<string[]> {
  const turns = await withoutUndone(
    entries.map(({ turn }) => turn),
    dependencies,
  );
  const accepted = await mapConcurrently(turns, READS_AT_ONCE, async (turn) => {
    if (await findOwnUndo(turn, dependencies)) return true;
    return tryRequest(checkEffectsUndo(dependencies, turn));
  });
  return turns.filter((_, index) => accepted[index]);
}

async function withoutUndone(turns: readonly string[], { artifacts }: TurnDependencies): Promise<string[]> {
  const undone = await mapConcurrently(turns, READS_AT_ONCE, (turn) =>
    new TurnRecords(artifacts, turn).undone.read(),
  );
  return turns.filter((_, index) => undone[index] === undefined);
}

/** Resolves to false if the request is refused. */
async function tryRequest(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (['UndoRefused', 'TaskNotFound'].includes(failureInfo(error).type)) return false;
    throw error;
  }
}
