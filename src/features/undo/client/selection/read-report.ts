/** Reads undos by selection. Needs no worker. */
import { type ExecutionStatus, executionStatus } from '../../../../client/listing/execution-status';
import { listed } from '../../../../client/listing/listed';
import { UNDO_SELECTION_WORKFLOW, taskQueue } from '../../../../core/naming/names';
import { errorOfRun } from '../../../batch/client/batch-workflow';
import { describeWorkflow } from '../../../../client/task/shared-reads';
import { hasStopped } from '../../core/recovery';
import { listBlockers } from '../../core/run-order';
import {
  type RunProgress,
  type SelectionUndoPreview,
  type SelectionUndoReport,
  tokenOfId,
} from '../../core/selection-undo';
import { dropWorkerWarnings } from './check-workers';
import { addCauses, formatStop } from './report-causes';
import { refreshRuns } from './run-undo';
import { type UndoClient, UndoRecords } from './undo-records';

/** Lists the started undos whose history the server still has, running ones first. */
export async function* listSelectionUndos({
  temporal,
  cadre,
}: UndoClient): AsyncGenerator<{ id: string; status: ExecutionStatus; startedAt: number }> {
  const query = `TaskQueue = "${taskQueue(cadre)}" AND WorkflowType = "${UNDO_SELECTION_WORKFLOW}" AND ExecutionStatus != "ContinuedAsNew"`;
  const seen = new Set<string>();
  for await (const found of listed(temporal, { query })) {
    if (!seen.has(found.workflowId))
      yield { id: found.workflowId, status: executionStatus(found), startedAt: found.startTime.getTime() };
    seen.add(found.workflowId);
  }
}

/** Returns undefined if the team has no undo by selection with this id. */
export async function findSelectionUndo(
  client: UndoClient,
  id: string,
): Promise<SelectionUndoReport | undefined> {
  const token = tokenOfId(id);
  const stored = token === undefined ? undefined : await new UndoRecords(client, token).readPreview();
  return stored && readReport(client, stored.preview);
}

/** `isPolled`: while the workflow runs, rely on its checks of the open runs. */
export async function readReport(
  client: UndoClient,
  preview: SelectionUndoPreview,
  { isPolled = false } = {},
): Promise<SelectionUndoReport> {
  const { id, token } = preview;
  const found = await describeWorkflow(client.temporal, id);
  const workflow = found && executionStatus(found);
  const progress = await new UndoRecords(client, token).readProgress(preview);
  const isFollowed = isPolled && workflow === 'running';
  const refreshed = await refreshRuns(
    client,
    preview,
    progress.runs,
    isFollowed ? [] : ['running', 'waiting'],
  );
  const runs = markHeld(preview, await addCauses(client, preview, refreshed, isFollowed));
  const isOfLastStart = !found || found.raw.workflowExecutionInfo?.firstRunId === progress.start;
  const stop =
    isOfLastStart && progress.recovery && hasStopped(progress.recovery) ? progress.recovery : undefined;
  const counts = { pending: 0, running: 0, waiting: 0, held: 0, undone: 0, failed: 0 };
  for (const { status } of runs) counts[status] += 1;
  const statusOf = (): SelectionUndoReport['status'] => {
    if (workflow === 'running') return 'running';
    if (counts.undone === runs.length) return 'undone';
    if (workflow !== undefined) return workflow === 'failed' ? 'failed' : 'cancelled';
    if (progress.version === 0) return 'notStarted';
    return counts.failed > 0 || stop ? 'failed' : 'cancelled';
  };
  const error =
    workflow === 'failed' && counts.failed === 0 && !stop ? await errorOfRun(client.temporal, id) : undefined;
  const message = stop && counts.undone < runs.length ? formatStop(stop.failures, runs) : error?.message;
  const sum = (field: 'undone' | 'skipped'): number =>
    runs.reduce((total, run) => total + (run[field] ?? 0), 0);
  return {
    id,
    status: statusOf(),
    ...(message !== undefined && { message }),
    undone: sum('undone'),
    skipped: sum('skipped'),
    counts,
    runs,
    preview: statusOf() === 'notStarted' ? preview : dropWorkerWarnings(preview),
  };
}

function markHeld(preview: SelectionUndoPreview, runs: readonly RunProgress[]): SelectionUndoReport['runs'] {
  const holders: (string | undefined)[] = [];
  return preview.runs.map(({ id, ...order }, index) => {
    const run = runs[index] ?? { status: 'pending' };
    const holder = listBlockers(order)
      .map((newer) => holders[newer])
      .find(Boolean);
    holders.push(run.status === 'failed' || run.status === 'waiting' ? id : holder);
    return holder === undefined
      ? { id, ...run }
      : { id, status: 'held', message: `${holder} must be undone first` };
  });
}
