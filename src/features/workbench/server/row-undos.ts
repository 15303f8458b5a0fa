/** Finds the undone rows of a batch. The undo of a row is the task `BATCH.row-NUMBER.resume`. */
import type { Client } from '@temporalio/client';
import { listExecutions } from '../../../client/listing/list-executions';
import { undoStatusOf } from '../../../client/task/undo-status';
import { originalId } from '../../../core/naming/names';
import type { UndoStatus } from '../../../core/saga/take-back';
import { parseRowId, rowTaskId } from '../../../core/task/rows';

/** Returns the state of each undo by the number of its row. `rows`: those of one page. Default: all. About a second behind. */
export async function readRowUndos(
  temporal: Client,
  batch: string,
  rows?: readonly number[],
): Promise<Map<number, UndoStatus>> {
  const undos = new Map<number, UndoStatus>();
  const prefixes = rows?.map((row) => `${rowTaskId(batch, row)}.`) ?? [rowTaskId(batch, 1).slice(0, -1)];
  if (prefixes.length === 0) return undos;
  const query = prefixes.map((prefix) => `WorkflowId STARTS_WITH ${JSON.stringify(prefix)}`).join(' OR ');
  for await (const execution of listExecutions(temporal, { query })) {
    const [id, undo] = [parseRowId(originalId(execution.workflowId)), undoStatusOf(execution)];
    // A terminated undo counts as running, and its resume may have ended.
    if (id?.batch === batch && undo !== undefined && undos.get(id.row) !== 'done') undos.set(id.row, undo);
  }
  return undos;
}
