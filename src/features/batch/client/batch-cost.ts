import { addCosts, totalCost } from '../../../core/budget/cost';
import { type TaskCost, costOfTask } from '../../../client/task/task-cost';
import { readRow } from './read-row';
import { openBatch } from './start-batch';
import type { BatchTotals } from '../../../core/task/rows';
import type { TaskSource } from '../../../client/task/task-source';

/** Returns the cost of a batch or of a row. Undefined for any other id, and for a row that is still in a task. */
export async function batchCost(source: TaskSource, id: string): Promise<TaskCost | undefined> {
  const batch = await (await openBatch(source, id))?.status();
  if (batch !== undefined) {
    return { id, running: batch.status === 'running', steps: [], ...sums(batch.usage), unread: [] };
  }
  const row = await readRow(source, id);
  if (row === undefined) return undefined;
  const { run, record, hasTask } = row;
  if (hasTask && (run.kind === undefined || run.kind === 'task')) return undefined;
  const running = !record && (await (await openBatch(source, row.batch))?.status())?.status === 'running';
  // The sums also include steps that were undone and ran again.
  return { ...costOfTask(id, { state: run.snapshot(), unread: [] }), running, ...sums(run.usage) };
}

function sums(usage: BatchTotals['usage']): Pick<TaskCost, 'agents' | 'models' | 'total'> {
  const all = [{ task: '', day: '', usage: new Map(Object.entries(usage)) }];
  const models = addCosts(all, 'model');
  return { agents: addCosts(all, 'agent'), models, total: totalCost(models) };
}
