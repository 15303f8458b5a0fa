/** Keeps a batch from starting again if the store has lost rows that have run, for example through a restore. */
import { failureDetails } from '../../../core/errors/failure-info';
import { CadreError, type FailureType } from '../../../core/errors/failures';
import { countOf } from '../../../core/text/count-of';
import { isRecord, valueAt } from '../../../core/values/json';
import { PROGRESS_MEMO } from '../../../core/naming/names';
import { type BatchInput, batchRoot } from '../core/batch';
import { StoredRange } from '../storage/stored-range';
import type { BatchClient } from './batch-index';
import type { BatchReader } from './batch-reader';

/** Returns the number of completed rows that the workflow of a batch has counted. */
export function countCompleted(memo: unknown): number {
  const completed = valueAt(memo, [PROGRESS_MEMO, 'completed']);
  return typeof completed === 'number' ? completed : 0;
}

/** Throws RecordsMissing. `error`: the error with which the last run has ended, if any. */
export async function refuseLostRows(
  { temporal, artifacts }: BatchClient,
  { id, input }: { readonly id: string; readonly input: BatchInput },
  reader: BatchReader,
  error: Error | undefined,
): Promise<void> {
  const details =
    error?.name === ('RecordsMissing' satisfies FailureType) ? failureDetails(error.cause) : undefined;
  const { range, entries } = isRecord(details) ? details : {};
  if (error !== undefined && typeof range === 'number' && typeof entries === 'number') {
    const stored = new StoredRange(artifacts, batchRoot(id, input), range, input.retries);
    // The records are there if the worker only used the wrong store.
    if ((await stored.totals()) === undefined && (await stored.journal.read()).length < entries)
      throw new CadreError('RecordsMissing', error.message);
  }
  const { memo } = await temporal.workflow.getHandle(id).describe();
  const completed = countCompleted(memo);
  if (completed === 0) return;
  const stored = await reader.totals();
  if (stored.completed + stored.tasks < completed)
    throw new CadreError(
      'RecordsMissing',
      `Records are missing: the batch "${id}" has completed ${countOf(completed, 'row')}, but the artifact store shows ${stored.completed}. It was probably restored from a backup, or this command uses another one`,
    );
}
