/** Starts and watches the undo of one run in a selection. */
import { type Client, type WorkflowExecutionDescription, isGrpcServiceError } from '@temporalio/client';
import { waitForResult } from '../../../../client/event-log/waiting-reader';
import { executionStatus } from '../../../../client/listing/execution-status';
import { lastState } from '../../../../client/task/last-state';
import type { TaskSource } from '../../../../client/task/task-source';
import { describeResumes, resumesEarlierRun, undoStatusOf } from '../../../../client/task/undo-status';
import { describeWorkflow } from '../../../../client/task/shared-reads';
import { failureInfo } from '../../../../core/errors/failure-info';
import { errorChain } from '../../../../core/errors/key-failure';
import { NEEDS_ATTENTION, TASK_WORKFLOW, UNDO_BATCH_WORKFLOW } from '../../../../core/naming/names';
import { outageOf } from '../../../../core/errors/store-outage';
import type { UndoResult } from '../../../../core/saga/take-back';
import { mapConcurrently } from '../../../../util/map-concurrently';
import { countEffects } from '../../core/preview';
import type { RunProgress, RunToUndo, RunUndoStatus, SelectionUndoPreview } from '../../core/selection-undo';
import { countUndoneSteps } from '../count-undone-steps';
import { undoRefused } from '../refusal';
import { previewUndo, undo } from '../undo';
import { type StrandedCheck, makeStrandedCheck } from './find-stranded';

export const READS_AT_ONCE = 8;
/** Number of workflows through which a wait is traced to a person. */
const WAIT_DEPTH = 8;

interface Chain {
  /** The last workflow that did the work. Absent if it was deleted or has expired. */
  readonly work: WorkflowExecutionDescription | undefined;
  readonly undoing: WorkflowExecutionDescription | undefined;
}

export async function describeChain(temporal: Client, id: string): Promise<Chain> {
  const [first, resumes] = await Promise.all([describeWorkflow(temporal, id), describeResumes(temporal, id)]);
  const own = first && resumesEarlierRun(resumes[0], first.runId) ? [] : resumes;
  return { work: own.findLast((one) => !undoStatusOf(one)) ?? first, undoing: own.findLast(undoStatusOf) };
}

/** Returns true for an error of the server or the store, which says nothing about a run. */
export function isOutage(error: unknown): boolean {
  return (
    outageOf(error) !== undefined ||
    errorChain(error).some((one) => isGrpcServiceError(one) || one['type'] === 'ServerUnreachable')
  );
}

/** Starts or continues the undo, unless the run differs from its preview or `check` rejects. */
export async function startRunUndo(
  source: TaskSource,
  run: RunToUndo,
  check?: () => Promise<void>,
): Promise<RunProgress> {
  try {
    await checkUnchanged(source, run);
    await check?.();
    await undo(source, run.id, run.runId);
    return { status: 'running' };
  } catch (error) {
    return toFailed(run, error);
  }
}

async function checkUnchanged(source: TaskSource, run: RunToUndo): Promise<void> {
  const refuse = (what: string): Error =>
    undoRefused(run.id, `${what} since the preview. Preview the undo again`);
  for (const { id, runId } of [run, ...(run.jobs ?? [])]) {
    const { work, undoing } = await describeChain(source.temporal, id);
    const subject = id === run.id ? 'it' : 'one of its jobs';
    if (work === undefined) throw refuse(`${subject} was deleted or has expired`);
    if (work.runId !== runId) throw refuse(`${subject} has run again`);
    // The task of a row can complete without a new run of its batch.
    if (
      run.kind === 'batch' &&
      !undoing &&
      countEffects((await previewUndo(source, id)).undoes) > run.effects
    )
      throw refuse('more rows have completed');
  }
}

/** Asks the server about the runs that have one of `statuses`. */
export async function refreshRuns(
  { temporal }: TaskSource,
  preview: SelectionUndoPreview,
  runs: readonly RunProgress[],
  statuses: readonly RunUndoStatus[],
): Promise<RunProgress[]> {
  const refreshed = [...runs];
  const findStranded = makeStrandedCheck(temporal);
  const open = [...preview.runs.entries()].filter(([index]) =>
    statuses.includes(runs[index]?.status ?? 'pending'),
  );
  await mapConcurrently(open, READS_AT_ONCE, async ([index, run]) => {
    const now = await readRunUndo(temporal, run, findStranded).catch((error: unknown) =>
      toFailed(run, error),
    );
    // An open run keeps the reason why it was not retried or moved.
    refreshed[index] =
      now.status === 'running' || now.status === 'waiting' ? { ...runs[index], ...now } : now;
  });
  return refreshed;
}

async function readRunUndo(
  temporal: Client,
  { id, kind, jobs = [] }: RunToUndo,
  findStranded: StrandedCheck,
): Promise<RunProgress> {
  const { undoing } = await describeChain(temporal, id);
  if (undoing === undefined) return { status: 'pending' };
  const { workflowId } = undoing;
  const status = executionStatus(undoing);
  if (status === 'running') {
    const ofJobs = await Promise.all(
      jobs.map(async (job) => (await describeChain(temporal, job.id)).undoing),
    );
    const waits = await Promise.all([undoing, ...ofJobs].map((one) => waitsForPerson(temporal, one)));
    const isWaiting = waits.includes(true) || (await findStranded([undoing, ...ofJobs])) !== undefined;
    return { status: isWaiting ? 'waiting' : 'running' };
  }
  if (status !== 'completed')
    return { status: 'failed', message: `its undo has ended with the status ${status}` };
  const { undone, skipped } =
    kind === 'batch'
      ? ((await waitForResult(temporal, workflowId)) as UndoResult)
      : await countUndoneSteps(temporal, workflowId);
  return { status: 'undone', undone, skipped };
}

/** Also follows the rows of a map, and the task that is ahead in a queue. That task also counts if it waits for a message or a timer. */
async function waitsForPerson(
  temporal: Client,
  found: WorkflowExecutionDescription | undefined,
  depth = WAIT_DEPTH,
): Promise<boolean> {
  if (found?.status.name !== 'RUNNING' || depth === 0) return false;
  if (found.memo?.[NEEDS_ATTENTION]) return true;
  const { pendingActivities, pendingWorkflowTask, pendingChildren } = found.raw;
  if (pendingActivities?.length || pendingWorkflowTask) return false;
  // The undo of a batch sleeps only if all remaining rows wait.
  if (found.type === UNDO_BATCH_WORKFLOW) return true;
  const ahead =
    pendingChildren?.[0]?.workflowId ??
    (found.type === TASK_WORKFLOW ? (await lastState(temporal, found.workflowId)).queue?.behind : undefined);
  if (ahead === undefined) return found.type === TASK_WORKFLOW && !undoStatusOf(found);
  return waitsForPerson(temporal, await describeWorkflow(temporal, ahead), depth - 1);
}

/** The message has no id, because a deletion does not change the progress. */
function toFailed({ id }: RunToUndo, error: unknown): RunProgress {
  if (isOutage(error)) throw error;
  const reason = failureInfo(error).message.replace(`${id} cannot be undone: `, '');
  const message = reason.replace(/[\p{L}\p{N}._-]+/gu, (word) =>
    word === id || word.startsWith(`${id}.`) ? `ID${word.slice(id.length)}` : word,
  );
  return { status: 'failed', message };
}
