/**
 * The activity that advances an undo by selection for some seconds.
 *
 * 1. A run is recorded as running before its undo starts, so the limit also holds after a crash or a freeze.
 * 2. A run starts only if its order allows that (see `run-order.ts`), and the workflow was not asked to stop.
 * 3. No run starts after several failures in a row. Each start of the workflow retries the waiting runs once.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Context } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import { backoff } from '../../../core/time/backoff';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError } from '../../../core/errors/failures';
import { mapConcurrently } from '../../../util/map-concurrently';
import { findWaitingUndos } from '../client/selection/find-waits';
import { mayMiss, refuseMissing } from '../client/selection/missing-compensations';
import { describeChain, isOutage, refreshRuns, startRunUndo } from '../client/selection/run-undo';
import { UndoRecords } from '../client/selection/undo-records';
import { type Recovery, countFreePlaces, hasStopped, recordOutcome } from '../core/recovery';
import { findReady } from '../core/run-order';
import type { RoundOutcome, RunProgress, RunUndoStatus, UndoRound } from '../core/selection-undo';
import { retryUndo } from './retry-undo';
import type { UndoWorker } from './undo-worker';

const HEARTBEAT_INTERVAL = 1000;
/** Time in ms after which a round ends. The next one may run on a newer deployment. */
const ROUND_LENGTH = 10_000;
/** First and longest time in ms between two checks of the running undos. */
const CHECK_INTERVALS = [100, 2000] as const;

export function undoRoundActivity(client: UndoWorker): UndoRound {
  return async (request) => {
    const activity = Context.current();
    const timer = setInterval(() => activity.heartbeat(), HEARTBEAT_INTERVAL);
    try {
      return await runRound(client, request, activity);
    } catch (error) {
      activity.cancellationSignal.throwIfAborted();
      if (isOutage(error)) throw error;
      const { message, type } = failureInfo(error);
      throw ApplicationFailure.nonRetryable(message, type);
    } finally {
      clearInterval(timer);
    }
  };
}

async function runRound(
  client: UndoWorker,
  { token, atOnce, start }: Parameters<UndoRound>[0],
  { info, cancellationSignal: signal }: Context,
): Promise<RoundOutcome> {
  const records = new UndoRecords(client, token);
  const preview = (await records.readPreview())?.preview;
  if (preview === undefined)
    throw new CadreError(
      'ArtifactMissing',
      `The worker's artifact store has no preview with the token ${token}. Use the same store as the workers`,
    );
  const first = await records.readProgress(preview);
  // A new start of the workflow retries the failed runs. Its later rounds keep their outcomes.
  const isNewStart = first.start !== start;
  const retried = first.runs.map(
    (run): RunProgress => (run.status === 'failed' && isNewStart ? { status: 'pending' } : run),
  );
  let saved = first;
  let runs = retried;
  const kept = isNewStart ? undefined : first.recovery;
  let recovery: Recovery = kept ?? { failures: 0, firstTries: [], toRetry: [] };
  const refresh = async (statuses: readonly RunUndoStatus[]): Promise<void> => {
    const before = runs;
    runs = await refreshRuns(client, preview, before, statuses);
    for (const [index, run] of preview.runs.entries()) {
      const status = runs[index]?.status;
      if (status === before[index]?.status) continue;
      if (status === 'undone' || status === 'failed') recovery = recordOutcome(recovery, index, status);
      else if (status === 'waiting' && (await findWaitingUndos(client.temporal, run)).length > 0)
        recovery = recordOutcome(recovery, index, 'failed');
    }
  };
  await refresh(['running', 'waiting']);
  if (isNewStart) {
    // The undo of a batch counts as running whenever it checks its waiting rows.
    const toRetry = runs.flatMap(({ status }, at) =>
      status === 'waiting' || status === 'running' ? at : [],
    );
    recovery = { ...recovery, toRetry };
  }
  const count = (wanted: RunUndoStatus): number => runs.filter(({ status }) => status === wanted).length;
  const end = (status: RoundOutcome['status']): RoundOutcome => ({ status, hasChanged: saved !== first });
  const save = async (): Promise<boolean> => {
    if (isDeepStrictEqual([start, runs, recovery], [saved.start, saved.runs, saved.recovery])) return true;
    saved = { version: saved.version + 1, start, runs: [...runs], recovery };
    return records.writeProgress(saved);
  };
  const workflow = client.temporal.workflow.getHandle(preview.id, info.workflowExecution?.runId);
  const deadline = Date.now() + ROUND_LENGTH;
  for (let checks = 1; ; checks += 1) {
    // The retries keep the order too, because several runs of one owner may wait.
    const ready = findReady(
      preview.runs,
      runs.map((run, index) =>
        run.status === 'waiting' && recovery.toRetry.includes(index) ? { status: 'pending' } : run,
      ),
    );
    const again = ready
      .filter(([index]) => runs[index]?.status === 'waiting')
      .slice(0, Math.max(0, atOnce - count('running')));
    const pending = ready
      .filter(([index]) => runs[index]?.status === 'pending')
      .slice(0, countFreePlaces(recovery, atOnce, count('running') + again.length));
    const next = [...again, ...pending];
    const { status, raw } = await workflow.describe();
    const mustStop = status.name !== 'RUNNING' || raw.workflowExtendedInfo?.cancelRequested;
    if (mustStop) return end('running');
    // The record comes before the starts, so that a round after a crash counts these runs (rule 1).
    for (const [index] of next) runs[index] = { status: 'running' };
    if (!(await save())) return end('running');
    if (count('undone') === runs.length) return end('undone');
    if (count('running') === 0) {
      const mayContinue = count('waiting') > 0 && !hasStopped(recovery);
      return end(mayContinue ? 'waiting' : 'failed');
    }
    await mapConcurrently(next, atOnce, async ([index, run]) => {
      const { undoing } = await describeChain(client.temporal, run.id);
      const mayLack = !undoing && mayMiss(preview, client.activities);
      const started = await startRunUndo(
        client,
        run,
        mayLack ? () => refuseMissing(client, run, client.activities) : undefined,
      );
      const isStarted = started.status === 'running';
      const isRetry = isStarted && undoing;
      const isFirstTry = isStarted && !undoing;
      const obstacle = isRetry ? await retryUndo(client, run) : undefined;
      runs[index] = obstacle === undefined ? started : { ...started, message: obstacle };
      recovery = {
        ...recovery,
        firstTries: isFirstTry ? [...recovery.firstTries, index] : recovery.firstTries,
        toRetry: recovery.toRetry.filter((one) => one !== index),
      };
    });
    if (!(await save())) return end('running');
    if (Date.now() >= deadline) return end('running');
    if (next.length > 0) checks = 1;
    await delay(backoff(checks, ...CHECK_INTERVALS), undefined, { signal });
    await refresh(['running']);
  }
}
