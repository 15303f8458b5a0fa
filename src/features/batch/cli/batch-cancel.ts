/** `cadre cancel` for a batch. */
import type { BatchHandle, BatchStatus, UndoReport } from '../client';
import { formatRows } from '../format/rows';
import { hasStopped, writeHalfDone, writeStop } from './batch-stop';
import { rowNumbers } from './batch-format';
import { EXIT } from '../../../cli-kit/exit';
import { warnOfFlag } from '../../../cli-kit/options/ignored-flags';
import { onInterrupt } from '../../../cli-kit/interrupt';
import { type Output, count } from '../../../cli-kit/output';
import type { Session } from '../../../cli-kit/session';
import type { WorkerFlags } from '../../../cli-kit/options/worker-flags';
import { withRepairWorker } from '../../../cli-kit/repair/with-repair-worker';
import { hasWorker, withWorker } from '../../../cli-kit/with-worker';
import { warnWithoutWorker } from '../../../cli-kit/no-worker-warning';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { isCadreError } from '../../../core/errors/failures';
import { checkStoreId } from '../../../storage/store-id';
import { pollFor } from '../../../util/waiting';
import { refuseMapped } from '../client/refuse-mapped';

/** Longest wait for the stop, and the time between two checks, in ms. */
const STOP_WAIT = 15_000;
const CHECK_INTERVAL = 250;

export async function cancelBatch(
  session: Session,
  batch: BatchHandle,
  { undo = false, worker }: WorkerFlags & { readonly undo?: boolean },
  output: Output,
): Promise<number> {
  const { id } = batch;
  try {
    await checkStoreId(session.client.artifacts);
  } catch (error) {
    if (undo || !isCadreError(error) || error.type !== 'StoreMismatch') throw error;
    return cancelWithoutStore(batch, output);
  }
  let status = await batch.status();
  if (undo) refuseMapped(id, status.mappedBy);
  // A batch of 0.1.0+2 could complete before the tasks of its rows.
  const cancelRequested = status.status === 'running' || (status.status === 'completed' && status.tasks > 0);
  if (cancelRequested) {
    // The request comes first, because a worker that starts here would continue the batch.
    await batch.cancel();
    output.line(`Asked the batch ${id} to stop.`);
  }
  let report: UndoReport | undefined;
  if (undo && (cancelRequested || hasStopped(status))) {
    report = await undoRows(session, batch, worker, output);
    if (report === undefined) {
      output.line('Interrupted. To finish the undo, run the same command again.');
      output.value({ batch: id, cancelRequested, interrupted: true });
      return EXIT.interrupted;
    }
    writeUndo(report, output);
    status = await batch.status();
  } else if (!cancelRequested) {
    output.line(`${id} has ended already: ${status.status}, ${formatRows(status)}.`);
    if (undo) warnOfFlag('--undo', `on a completed batch: run \`cadre undo ${id}\``);
  } else if (worker) {
    status = await withRepairWorker(session, output, { ids: [id], worker }, () => waitForStop(batch));
  } else if (await hasWorker(session)) status = await waitForStop(batch);
  else await warnWithoutWorker(session, output);
  const halfDone = await batch.halfDone();
  if (hasStopped(status)) writeStop(id, status, halfDone, output);
  else if (status.status === 'running') {
    output.line(`The batch has not stopped yet, so its rows may still change: see \`cadre show ${id}\`.`);
    writeHalfDone(id, halfDone, output);
  } else if (cancelRequested) output.line(`The batch has completed: ${formatRows(status)}.`);
  output.value({ batch: id, cancelRequested, ...status, halfDone, undo: report });
  return report !== undefined && report.waiting.length + report.failed.length > 0 ? EXIT.failed : EXIT.done;
}

/** A machine without the team's store can stop the batch, but cannot read its rows. */
async function cancelWithoutStore(batch: BatchHandle, output: Output): Promise<number> {
  const cancelRequested = await batch.cancel().then(() => true, unlessNotFound);
  output.line(cancelRequested ? `Asked the batch ${batch.id} to stop.` : `${batch.id} has ended already.`);
  output.warn("Its rows are not shown, because this process does not have the team's store.");
  output.value({ batch: batch.id, cancelRequested: cancelRequested === true });
  return EXIT.done;
}

function waitForStop(batch: BatchHandle): Promise<BatchStatus> {
  const options = { interval: CHECK_INTERVAL, timeLimit: STOP_WAIT };
  return pollFor(
    () => batch.status(),
    ({ status }) => status !== 'running',
    options,
  );
}

/** Undoes the half-done rows. Returns undefined after Ctrl-C. */
async function undoRows(
  session: Session,
  batch: BatchHandle,
  worker: WorkerFlags['worker'],
  output: Output,
): Promise<UndoReport | undefined> {
  const interrupt = onInterrupt(() => output.line('Stopping. Press Ctrl-C again to stop at once.'));
  const { signal } = interrupt;
  const undo = (): Promise<UndoReport> => {
    signal.throwIfAborted();
    return session.client.temporal.withAbortSignal(signal, () => batch.cancel({ undo: true }));
  };
  try {
    if (worker === false) {
      if (!(await hasWorker(session))) await warnWithoutWorker(session, output);
      return await undo();
    }
    const needs = { leader: false, isForced: worker === true, repair: { ids: [batch.id] } };
    return await withWorker(session, output, () => undefined, undo, needs);
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    interrupt.release();
  }
}

function writeUndo({ undone, completed, failed, waiting }: UndoReport, output: Output): void {
  const [good, bad] = [output.paint('green', '✓'), output.paint('red', '✗')];
  const groups = [
    { mark: good, rows: undone, outcome: 'undone' },
    { mark: good, rows: completed, outcome: 'past the pivot and completed' },
    { mark: bad, rows: failed, outcome: 'failed' },
    { mark: bad, rows: waiting, outcome: 'left for a person' },
  ].filter(({ rows }) => rows.length > 0);
  if (groups.length === 0) output.line('No row had steps to undo.');
  for (const { mark, rows, outcome } of groups)
    output.line(`${mark} ${count(rows.length, 'row')} ${outcome}: ${rowNumbers(rows)}`);
}
