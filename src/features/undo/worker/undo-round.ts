/**
 * The activity that advances an undo by selection for some seconds.
 *
 * 1. A run is recorded as running before its undo starts, so the limit also holds after a crash or a freeze.
 * 2. A run starts only if all runs in its `after` are undone, and the workflow was not asked to stop.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Context } from '@temporalio/activity';
import { ApplicationFailure } from '@temporalio/common';
import { backoff } from '../../../core/backoff';
import { failureInfo } from '../../../core/failure-info';
import { CadreError } from '../../../core/failures';
import { mapConcurrently } from '../../../util/map-concurrently';
import { isOutage, refreshRuns, startRunUndo } from '../client/selection/run-undo';
import { type UndoClient, UndoRecords } from '../client/selection/undo-records';
import type { RoundOutcome, RunProgress, RunUndoStatus, UndoRound } from '../core/selection-undo';

const HEARTBEAT_INTERVAL = 1000;
/** Time in ms after which a round ends. The next one may run on a newer deployment. */
const ROUND_LENGTH = 10_000;
/** First and longest time in ms between two checks of the running undos. */
const CHECK_INTERVALS = [100, 2000] as const;

export function undoRoundActivity(client: UndoClient): UndoRound {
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
  client: UndoClient,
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
  const retried = first.runs.map(
    (run): RunProgress => (run.status === 'failed' && first.start !== start ? { status: 'pending' } : run),
  );
  let saved = first;
  let runs = await refreshRuns(client, preview, retried, ['running', 'waiting']);
  const count = (wanted: RunUndoStatus): number => runs.filter(({ status }) => status === wanted).length;
  const end = (status: RoundOutcome['status']): RoundOutcome => ({ status, hasChanged: saved !== first });
  const save = async (): Promise<boolean> => {
    if (isDeepStrictEqual(runs, saved.runs)) return true;
    saved = { version: saved.version + 1, start, runs: [...runs] };
    return records.writeProgress(saved);
  };
  const workflow = client.temporal.workflow.getHandle(preview.id, info.workflowExecution?.runId);
  const deadline = Date.now() + ROUND_LENGTH;
  for (let checks = 1; ; checks += 1) {
    const next = [...preview.runs.entries()]
      .filter(
        ([index, { after }]) =>
          runs[index]?.status === 'pending' && after.every((newer) => runs[newer]?.status === 'undone'),
      )
      .slice(0, Math.max(0, atOnce - count('running')));
    const { status, raw } = await workflow.describe();
    if (status.name !== 'RUNNING' || raw.workflowExtendedInfo?.cancelRequested) return end('running');
    for (const [index] of next) runs[index] = { status: 'running' };
    if (!(await save())) return end('running');
    if (count('undone') === runs.length) return end('undone');
    if (count('running') === 0) return end(count('waiting') > 0 ? 'waiting' : 'failed');
    await mapConcurrently(next, atOnce, async ([index, run]) => {
      runs[index] = await startRunUndo(client, run);
    });
    if (!(await save()) || Date.now() >= deadline) return end('running');
    if (next.length > 0) checks = 1;
    await delay(backoff(checks, ...CHECK_INTERVALS), undefined, { signal });
    runs = await refreshRuns(client, preview, runs, ['running']);
  }
}
