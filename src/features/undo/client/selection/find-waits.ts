/** Finds the compensations of a run that wait for a person. Their causes may have private text, so they are never stored. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { listed } from '../../../../client/listing/listed';
import { describeWorkflow } from '../../../../client/task/shared-reads';
import { NEEDS_ATTENTION, UNDO_BATCH_WORKFLOW, originalId } from '../../../../core/naming/names';
import { oneLine } from '../../../../core/text/one-line';
import { parseRowId } from '../../../../core/task/rows';
import { readRunningTask } from '../read-running-task';
import type { RunToUndo } from '../../core/selection-undo';
import { makeStrandedCheck } from './find-stranded';
import { describeChain } from './run-undo';

const CAUSE_LENGTH = 400;

/** The undo of a task that waits for a person, or that of a batch whose rows may wait. */
interface WaitingUndo {
  readonly id: string;
  readonly isBatch: boolean;
  /** Ids of the workflows that wait for the task or the rows, the outermost first. */
  readonly callers: readonly string[];
}

/** Returns the waiting undos of the run, its jobs and its maps. An undo that only waits in a queue is not among them. */
export async function findWaitingUndos(temporal: Client, run: RunToUndo): Promise<WaitingUndo[]> {
  const trace = async (
    found: WorkflowExecutionDescription | undefined,
    outer: readonly string[],
  ): Promise<WaitingUndo[]> => {
    if (found?.status.name !== 'RUNNING') return [];
    const id = found.workflowId;
    const callers = [...outer, id];
    if (found.type === UNDO_BATCH_WORKFLOW) return [{ id, isBatch: true, callers }];
    if (found.memo?.[NEEDS_ATTENTION]) return [{ id, isBatch: false, callers: outer }];
    const children = (found.raw.pendingChildren ?? []).flatMap(({ workflowId }) => workflowId ?? []);
    const traced = children.map(async (child) => trace(await describeWorkflow(temporal, child), callers));
    return (await Promise.all(traced)).flat();
  };
  const undos = await describeUndos(temporal, run);
  // The undo of a turn waits for those of its jobs, although they are not its children.
  const turn = undos[0]?.workflowId;
  const traced = undos.map((undoing, index) => trace(undoing, index > 0 && turn ? [turn] : []));
  return (await Promise.all(traced)).flat();
}

/** Yields the ids of the run's tasks that wait for a person. For a batch or a map, these are the undos of its rows. */
export async function* listWaitingTasks(temporal: Client, run: RunToUndo): AsyncGenerator<string> {
  for (const { id, isBatch } of await findWaitingUndos(temporal, run)) {
    if (isBatch) yield* listRowUndos(temporal, id, true);
    else yield id;
  }
}

/** If the run's undo is stranded, yields the ids of all its running workflows, the innermost first. */
export async function* listStranded(temporal: Client, run: RunToUndo): AsyncGenerator<string> {
  async function* trace(found: WorkflowExecutionDescription | undefined): AsyncGenerator<string> {
    if (found?.status.name !== 'RUNNING') return;
    if (found.type === UNDO_BATCH_WORKFLOW) yield* listRowUndos(temporal, found.workflowId, false);
    for (const { workflowId } of found.raw.pendingChildren ?? [])
      if (workflowId) yield* trace(await describeWorkflow(temporal, workflowId));
    yield found.workflowId;
  }
  const undos = await describeUndos(temporal, run);
  if ((await makeStrandedCheck(temporal)(undos)) === undefined) return;
  for (const undoing of undos.toReversed()) yield* trace(undoing);
}

/** Yields the ids of the running undos of rows. `id`: the undo of their batch. */
async function* listRowUndos(temporal: Client, id: string, onlyWaiting: boolean): AsyncGenerator<string> {
  const batch = originalId(id);
  const query = `WorkflowId STARTS_WITH ${JSON.stringify(`${batch}.row-`)} AND ExecutionStatus = "Running"`;
  for await (const row of listed(temporal, { query }))
    if (
      (!onlyWaiting || row.memo?.[NEEDS_ATTENTION]) &&
      parseRowId(originalId(row.workflowId))?.batch === batch
    )
      yield row.workflowId;
}

/** Returns the undo of the run, and then those of its jobs. */
function describeUndos(
  temporal: Client,
  run: RunToUndo,
): Promise<(WorkflowExecutionDescription | undefined)[]> {
  return Promise.all(
    [run, ...(run.jobs ?? [])].map(async ({ id }) => (await describeChain(temporal, id)).undoing),
  );
}

/** Returns the cause of the run's first wait. */
export async function readCause(temporal: Client, run: RunToUndo): Promise<string | undefined> {
  for await (const id of listWaitingTasks(temporal, run)) {
    const wait = (await readRunningTask(temporal, id))?.waits[0];
    if (wait === undefined) continue;
    const cause = oneLine(wait.message, CAUSE_LENGTH);
    return wait.id === undefined ? `${cause}. A person must decide this singly: \`${wait.command}\`` : cause;
  }
  const version = await makeStrandedCheck(temporal)(await describeUndos(temporal, run));
  return (
    version &&
    `No worker runs the version ${version.buildId}, on which its undo has begun. Start one, or repeat the command to move the undo to the current version`
  );
}
