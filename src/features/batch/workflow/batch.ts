import { setHandler } from '@temporalio/workflow';
import type { BatchInput, BatchProgress } from '../core/batch';
import { BatchRun } from './batch-run';
import { retryFollowsSignal, rowChangedSignal } from '../../../workflows/messages';
import { withBatchEndHook } from '../../../workflows/hooks/end-hook';
import type { BatchTotals } from '../../../core/task/rows';
import { patched } from '../../../workflows/patches';

/** Runs a task for each row of a list, and returns the counts. Fails as BudgetReached if the budget is used up. */
export function cadreBatch(input: BatchInput, progress?: BatchProgress): Promise<BatchTotals> {
  const isNew = input.tenant !== undefined && progress === undefined && patched('tenant-knowledge');
  const batch: BatchInput = isNew ? { knowledge: 'tenant', ...input } : input;
  const run = new BatchRun(batch, progress);
  setHandler(rowChangedSignal, (row) => run.rowChanged(row), {
    description: 'Makes the batch check the task of a row, or the tasks of all rows',
  });
  setHandler(retryFollowsSignal, () => run.expectRetry(), {
    description: 'Lets the batch complete while rows wait for people, before its failed rows start again',
  });
  if (batch.undo) return run.undo();
  return batch.mapped ? run.execute() : withBatchEndHook(batch, run.execute());
}
