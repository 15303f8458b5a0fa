/**
 * Runs or undoes the rows of a `map`, as a child of its task. It waits for its own children, so it occupies no worker.
 *
 * 1. A run continues the batch of an earlier run of the same step. No row runs twice.
 * 2. An undo first waits until no row runs. It undoes the half-done rows, and then the completed ones.
 * 3. Failures and cancellations are results, which have the cost of the rows.
 */
import { ChildWorkflowFailure, WorkflowExecutionAlreadyStartedError } from '@temporalio/common';
import {
  CancellationScope,
  continueAsNew,
  executeChild,
  isCancellation,
  proxyActivities,
  sleep,
  workflowInfo,
} from '@temporalio/workflow';
import { backoff } from '../../../core/time/backoff';
import { countOf } from '../../../core/text/count-of';
import { type MapOutcome, type MapRequest, mapBatchId } from '../../../core/delegation/map';
import type { Envelope } from '../../../core/attempt/envelope';
import { failureInfo } from '../../../core/errors/failure-info';
import { type FailureInfo, type FailureType, CadreError } from '../../../core/errors/failures';
import {
  BATCH_MEMO,
  BATCH_WORKFLOW,
  UNDO_BATCH_WORKFLOW,
  UNDO_MEMO,
  originalId,
  resumeId,
} from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { DEFAULT_HEARTBEAT_TIMEOUT } from '../../../core/attempt/policy';
import { fairnessOf } from '../../../core/task/task-scope';
import { type BatchProgress, batchGoal } from '../../batch/core/batch';
import type { cadreUndoBatch } from '../../undo/workflow/undo-batch';
import type { MapActivities, MapBatch } from '../core/map-batch';
import { escapedLine } from '../../../core/text/details-text';

/** First and longest time in ms between two checks of rows that have not stopped. */
const CHECK_INTERVALS = [500, 10 * 60_000] as const;
const NO_OUTPUT = { value: null };

const { cadrePrepareMap, cadreCountRows, cadreCollectRows, cadreReadUndoState } =
  proxyActivities<MapActivities>({
    startToCloseTimeout: '1 day',
    heartbeatTimeout: DEFAULT_HEARTBEAT_TIMEOUT,
    retry: { initialInterval: '1 second', maximumInterval: '1 minute' },
  });

export function cadreMap(envelope: Envelope, request: MapRequest): Promise<MapOutcome> {
  const whole = CancellationScope.current();
  return CancellationScope.nonCancellable(async () => {
    const task = workflowInfo().parent?.workflowId ?? '';
    let map: MapBatch;
    try {
      map = await cadrePrepareMap(envelope, request, originalId(task), task);
    } catch (error) {
      const failure = failureOf(error);
      // No row has started, unless this is the undo of an earlier run, or the retry of a parked one.
      const settled = envelope.kind === 'act' && !failure.needsPerson ? ({ isSettled: true } as const) : {};
      const rows = { batch: mapBatchId(request, envelope), completed: 0, failed: 0, spent: {}, ...settled };
      return { output: NO_OUTPUT, rows, failure };
    }
    return envelope.kind === 'act'
      ? runRows(map, request, whole)
      : undoRows(map, request, () => continueAsNew(envelope, request));
  });
}

async function runRows(map: MapBatch, { atOnce }: MapRequest, whole: CancellationScope): Promise<MapOutcome> {
  try {
    await new CancellationScope({ cancellable: true, parent: whole }).run(() => runWhenFree(map));
    const [output, rows] = await Promise.all([cadreCollectRows(map), cadreCountRows(map, true)]);
    return { output, rows };
  } catch (error) {
    // The failure of one row may say that its step never began. Other rows have.
    const failure = { ...failureOf(error), began: true } as const;
    // After a budget or a cancellation, the batch has waited for its ranges.
    const { suggested, ...rows } = await (failure.short === undefined
      ? cadreCountRows(map, isCancellation(error))
      : cadreCountRows(map, true, { short: failure.short, atOnce }));
    if (whole.consideredCancelled) return { output: NO_OUTPUT, rows, cancelled: true };
    if (failure.short === undefined) return { output: NO_OUTPUT, rows, failure };
    const short = { ...failure.short, ...omitUndefined({ suggested }) };
    return { output: NO_OUTPUT, rows, failure: { ...failure, short } };
  }
}

/** The batch of a terminated task may still be stopping. */
async function runWhenFree(map: MapBatch): Promise<void> {
  for (let checks = 1; ; checks += 1) {
    try {
      return await runBatch(map);
    } catch (error) {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    }
    await sleep(backoff(checks, ...CHECK_INTERVALS), { summary: 'wait for the batch to stop' });
  }
}

async function undoRows(
  map: MapBatch,
  { outcome }: MapRequest,
  startAgain: () => Promise<never>,
): Promise<MapOutcome> {
  let hasLostRows = false;
  for (let checks = 0; ; checks += 1) {
    if (workflowInfo().continueAsNewSuggested) await startAgain();
    try {
      const state = await cadreReadUndoState(map);
      if (state.kind === 'stopped' && outcome === 'completed') await checkStored(map);
      // The undo of half-done rows replaces the run that shows the loss.
      hasLostRows ||= state.hasLostRows === true;
      if (state.kind === 'stopped') {
        const undone = await undoCompleted(map, state.skipped);
        return hasLostRows ? { ...undone, failure: undone.failure ?? rowsLost(map) } : undone;
      }
      if (checks > 0) await sleep(backoff(checks, ...CHECK_INTERVALS), { summary: 'wait for the rows' });
      if (state.kind === 'halfDone') await undoHalfDone(map, state.progress);
    } catch (error) {
      return { output: NO_OUTPUT, rows: await cadreCountRows(map, false), failure: failureOf(error) };
    }
  }
}

/** Throws ArtifactMissing if rows of a completed map are gone. The undo would otherwise succeed without them. */
async function checkStored(map: MapBatch): Promise<void> {
  const { completed, failed } = await cadreCountRows(map, false);
  const missing = map.batch.rowCount - completed - failed;
  if (missing > 0)
    throw new CadreError(
      'ArtifactMissing',
      `The artifact store lacks ${countOf(missing, 'row')} of the batch ${map.id}. Restore its records, or undo the effects by hand and skip this compensation`,
    );
}

function rowsLost({ id }: MapBatch): FailureInfo {
  const message = `Records are missing: rows of the batch ${id} got further than the artifact store shows, and were not undone. All other rows are undone. Undo the lost rows by hand, and skip this compensation`;
  return { type: 'RecordsMissing' satisfies FailureType, message, final: true };
}

async function undoHalfDone({ id, batch }: MapBatch, progress: BatchProgress): Promise<void> {
  try {
    await runBatch({ id, batch: { ...batch, undo: true } }, progress);
  } catch (error) {
    // Such a run never completes. If another one runs, the next check waits for it.
    if (error instanceof WorkflowExecutionAlreadyStartedError) return;
    if (failureOf(error).type !== ('BatchStopped' satisfies FailureType)) throw error;
  }
}

async function undoCompleted(map: MapBatch, skippedBefore: number): Promise<MapOutcome> {
  const {
    stuck = 0,
    usage,
    ...result
  } = await executeChild<typeof cadreUndoBatch>(UNDO_BATCH_WORKFLOW, {
    workflowId: resumeId(map.id),
    args: [map],
    workflowIdReusePolicy: 'ALLOW_DUPLICATE',
    parentClosePolicy: 'ABANDON',
    memo: { [UNDO_MEMO]: true },
    ...fairnessOf(map.batch),
  });
  const rows = { ...(await cadreCountRows(map, false)), ...omitUndefined({ spentOnUndo: usage }) };
  const skipped = skippedBefore + result.skipped;
  if (stuck === 0) return { output: NO_OUTPUT, rows, ...(skipped === 0 ? {} : { skipped }) };
  const message = `${countOf(stuck, 'row')} of the batch ${map.id} could not be undone, because the input is too large for a task. Undo the effects by hand, and skip this compensation`;
  return {
    output: NO_OUTPUT,
    rows,
    failure: { type: 'UndoRefused' satisfies FailureType, message, final: true },
  };
}

async function runBatch({ id, batch }: MapBatch, ...progress: BatchProgress[]): Promise<void> {
  const goal = batchGoal(batch);
  await executeChild(BATCH_WORKFLOW, {
    workflowId: id,
    args: [batch, ...progress],
    workflowIdReusePolicy: 'ALLOW_DUPLICATE',
    parentClosePolicy: 'REQUEST_CANCEL',
    cancellationType: 'WAIT_CANCELLATION_COMPLETED',
    memo: { goal, [BATCH_MEMO]: batch },
    staticSummary: escapedLine(goal),
    ...fairnessOf(batch),
  });
}

function failureOf(error: unknown): FailureInfo {
  const cause = error instanceof ChildWorkflowFailure ? error.cause : error;
  const { usage: _ofOneCall, ...failure } = isCancellation(cause)
    ? { type: 'Cancelled', message: 'The batch was cancelled', usage: undefined }
    : failureInfo(cause);
  return { ...failure, final: true };
}
