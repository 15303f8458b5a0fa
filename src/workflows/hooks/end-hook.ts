import { TemporalFailure } from '@temporalio/common';
import { isCancellation } from '@temporalio/workflow';
import type { TaskScope } from '../../core/task/task-scope';
import { failureInfo } from '../../core/errors/failure-info';
import type { EndCall, StoredOutcome } from '../../core/hooks/hook-request';
import { jsonBytes } from '../../core/values/json';
import { hasHook, startHook } from './start-hook';

/** The input of the hook's workflow must stay below Temporal's limit of 2 MB. */
const RESULT_MAXIMUM_BYTES = 1024 * 1024;

/** Starts `onEnd`. Returns undefined if the team does not have it, so that the workflow awaits nothing. */
export function startEndHook(
  scope: TaskScope,
  outcome: () => StoredOutcome,
  more: Pick<EndCall, 'batch'> = {},
): Promise<void> | undefined {
  return hasHook('onEnd') ? startHook(scope, { hook: 'onEnd', outcome: outcome(), ...more }) : undefined;
}

/** Returns the outcome of a workflow that returns `value`. */
export function outcomeOfValue(value: unknown): StoredOutcome {
  const fits = value !== undefined && jsonBytes(value) <= RESULT_MAXIMUM_BYTES;
  return { kind: 'completed', outputs: fits ? { result: { value } } : {}, result: 'result' };
}

/** Returns the outcome of a workflow that throws `error`. `cancelled`: whether the whole workflow was cancelled. */
export function outcomeOfError(error: unknown, cancelled = true): StoredOutcome {
  const { type, message } = failureInfo(error);
  const isCancelled = cancelled && (isCancellation(error) || type === 'Cancelled');
  return isCancelled ? { kind: 'cancelled' } : { kind: 'failed', failure: { type, message } };
}

/** Starts `onEnd` when `running`, a run of a batch, ends in any way except continue-as-new. */
export async function withBatchEndHook<Totals>(scope: TaskScope, running: Promise<Totals>): Promise<Totals> {
  try {
    const totals = await running;
    await startEndHook(scope, () => outcomeOfValue(totals), { batch: true });
    return totals;
  } catch (error) {
    if (error instanceof TemporalFailure)
      await startEndHook(scope, () => outcomeOfError(error), { batch: true });
    throw error;
  }
}
