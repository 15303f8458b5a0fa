/** Finds the compensations of a run that wait for a person. Their causes may have private text, so they are never stored. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { listed } from '../../../../client/listing/listed';
import { NEEDS_ATTENTION, UNDO_BATCH_WORKFLOW, originalId } from '../../../../core/names';
import { oneLine } from '../../../../core/one-line';
import { parseRowId } from '../../../../core/rows';
import { readRunningTask } from '../../../bulk/client/read-task';
import type { RunToUndo } from '../../core/selection-undo';
import { describeChain, describeWorkflow } from './run-undo';

const CAUSE_LENGTH = 400;

/** Returns the waiting undos of the run, its jobs and its maps. An undo that only waits in a queue is not among them. */
export async function findWaitingUndos(
  temporal: Client,
  run: RunToUndo,
): Promise<WorkflowExecutionDescription[]> {
  const trace = async (found?: WorkflowExecutionDescription): Promise<WorkflowExecutionDescription[]> => {
    if (found?.status.name !== 'RUNNING') return [];
    if (found.memo?.[NEEDS_ATTENTION] || found.type === UNDO_BATCH_WORKFLOW) return [found];
    const children = (found.raw.pendingChildren ?? []).flatMap(({ workflowId }) => workflowId ?? []);
    return (
      await Promise.all(children.map(async (id) => trace(await describeWorkflow(temporal, id))))
    ).flat();
  };
  const chains = await Promise.all([run, ...(run.jobs ?? [])].map(({ id }) => describeChain(temporal, id)));
  return (await Promise.all(chains.map(({ undoing }) => trace(undoing)))).flat();
}

/** Yields the ids of the run's tasks that wait for a person. For a batch or a map, these are the undos of its rows. */
export async function* listWaitingTasks(temporal: Client, run: RunToUndo): AsyncGenerator<string> {
  for (const { type, workflowId } of await findWaitingUndos(temporal, run)) {
    if (type !== UNDO_BATCH_WORKFLOW) {
      yield workflowId;
      continue;
    }
    const batch = originalId(workflowId);
    const query = `WorkflowId STARTS_WITH ${JSON.stringify(`${batch}.row-`)} AND ExecutionStatus = "Running"`;
    for await (const row of listed(temporal, { query }))
      if (row.memo?.[NEEDS_ATTENTION] && parseRowId(originalId(row.workflowId))?.batch === batch)
        yield row.workflowId;
  }
}

/** Returns the cause of the run's first wait. */
export async function readCause(temporal: Client, run: RunToUndo): Promise<string | undefined> {
  for await (const id of listWaitingTasks(temporal, run)) {
    const wait = (await readRunningTask(temporal, id))?.waits[0];
    if (wait === undefined) continue;
    const cause = oneLine(wait.message, CAUSE_LENGTH);
    return wait.id === undefined ? `${cause}. A person must decide this singly: \`${wait.command}\`` : cause;
  }
  return undefined;
}
