/** Previews the undo of one run in a selection, and finds what decides its place in the order. */
import { executionStatus } from '../../../../client/listing/execution-status';
import { canBeDismissed, formatDismissHint } from '../../../../client/task/user-wait';
import { failureInfo } from '../../../../core/errors/failure-info';
import { BATCH_WORKFLOW } from '../../../../core/naming/names';
import { hasSaves } from '../../../../core/crdt/saving/saves';
import { pivotPassed } from '../../../../core/event-log/state';
import { isTurn } from '../../../../core/thread/turn-of-task';
import { jobOfStep } from '../../core/job-of-step';
import { type UndoEffects, countEffects } from '../../core/preview';
import type { LeftRun, RunToUndo, SelectedRun } from '../../core/selection-undo';
import type { PreviewSource } from '../preview-source';
import { hasStepsToUndo, previewState } from '../task-undo';
import { previewFiles } from '../turn-files';
import { previewUndo } from '../undo';
import { TraceReader, type Traces, joinTraces, readTask } from './run-traces';
import { describeChain, isOutage } from './run-undo';
import type { UndoClient } from './undo-records';

export interface Undoable extends UndoEffects, Traces {
  readonly kind: 'undoable';
  readonly run: Omit<RunToUndo, 'after'>;
  readonly forks: readonly string[];
  /** Runs that share a key are undone one after the other, from the highest rank to the lowest. */
  readonly keys: ReadonlyMap<string, number>;
  /** The time at which the run got its queue's key or its lock, or otherwise started, in ms since 1970. */
  readonly at: number;
  /** The step that has started each of its jobs, by the id of the job. */
  readonly jobStarts: ReadonlyMap<string | undefined, string>;
}

export type RunPreview =
  | Undoable
  | {
      readonly kind: 'left';
      readonly run: LeftRun;
      readonly stays: UndoEffects['stays'];
      readonly removed?: Traces['removed'];
    };

/** `jobs`: the ids of the jobs that a turn has started. */
export async function previewRun(
  client: UndoClient & PreviewSource,
  selected: SelectedRun,
  jobs: readonly string[] = [],
): Promise<RunPreview> {
  try {
    const own = await previewAlone(client, selected);
    return own.kind === 'left' ? own : await addJobs(client, selected, own, jobs);
  } catch (error) {
    if (isOutage(error)) throw error;
    const { type, message } = failureInfo(error);
    const reason = type === 'UndoRefused' || type === 'TaskNotFound' ? 'refused' : 'unreadable';
    return leave(selected, reason, message.replace(`${selected.id} cannot be undone: `, ''));
  }
}

async function previewAlone(client: UndoClient & PreviewSource, selected: SelectedRun): Promise<RunPreview> {
  const { temporal, artifacts } = client;
  const { id } = selected;
  const { work, undoing } = await describeChain(temporal, id);
  if (undoing?.status.name === 'COMPLETED') return leave(selected, 'undone', 'it is already undone');
  if (work === undefined) return leave(selected, 'refused', 'it was deleted, or its history has expired');
  if (executionStatus(work) === 'running') {
    const isWaiting = await canBeDismissed(temporal, work.workflowId);
    return leave(selected, 'running', isWaiting ? `it ${formatDismissHint(id)}` : 'it still runs');
  }
  const reader = new TraceReader();
  const kind = work.type === BATCH_WORKFLOW ? 'batch' : isTurn(id) ? 'turn' : 'task';
  const task =
    kind !== 'batch' && work.status.name === 'COMPLETED' ? await readTask(temporal, work) : undefined;
  if (task !== undefined) {
    const { state } = task;
    reader.add(state);
    if (pivotPassed(state))
      return leave(selected, 'refused', 'it has passed its pivot, so all its effects stay');
    const files = hasStepsToUndo(state) || hasSaves(state) ? undefined : await previewFiles(client, state);
    if (files?.undoes.length === 0) {
      const { stays } = await previewState(state, artifacts);
      const { removed } = await reader.read(artifacts, task.at);
      const left = leave(selected, 'nothingToUndo', 'it has nothing that can be undone', [
        ...stays,
        ...files.stays,
      ]);
      return { ...left, removed };
    }
  }
  const { undoes, stays, forks } = await previewUndo({ ...client, onRow: reader.add }, id);
  const run = { ...selected, kind, runId: work.runId, effects: countEffects(undoes) } as const;
  const at = task?.at ?? work.startTime.getTime();
  const traces = await reader.read(artifacts, at);
  const ranks = new Map(traces.keys);
  // A fork is undone before its original.
  ranks.set(id.replace(/(?:\.resume|\.fork-\d+)+$/, ''), id.split('.fork-').length);
  const jobStarts = new Map(task?.state.stack?.map(({ step }) => [jobOfStep(task.state, step), step]));
  return { kind: 'undoable', run, undoes, stays, forks, ...traces, keys: ranks, at, jobStarts };
}

/** The undo of a turn cancels or undoes its jobs. So the turn stays if a job has effects that no preview can list. */
async function addJobs(
  client: UndoClient,
  selected: SelectedRun,
  turn: Undoable,
  jobs: readonly string[],
): Promise<RunPreview> {
  let all = turn;
  for (const id of jobs) {
    const { work } = await describeChain(client.temporal, id);
    if (work === undefined) continue;
    const status = executionStatus(work);
    if (status === 'running') return leave(selected, 'running', `its job ${id} still runs`);
    const job = await previewRun(client, { id });
    if (job.kind === 'left' && status === 'completed' && ['refused', 'unreadable'].includes(job.run.reason))
      return leave(selected, job.run.reason, `its job ${id} cannot be undone: ${job.run.message}`);
    // The effects of the job replace the step that has started it.
    const start = job.kind === 'undoable' ? turn.jobStarts.get(id) : undefined;
    const undoes = [
      ...all.undoes.filter(({ step }) => start === undefined || step !== start),
      ...(job.kind === 'undoable' ? job.undoes : []),
    ];
    const run = {
      ...all.run,
      effects: countEffects(undoes),
      jobs: [...(all.run.jobs ?? []), { id, runId: work.runId }],
    };
    all = { ...all, run, undoes, stays: [...all.stays, ...job.stays], ...joinTraces(all, job) };
  }
  return all;
}

function leave(
  selected: SelectedRun,
  reason: LeftRun['reason'],
  message: string,
  stays: UndoEffects['stays'] = [],
): RunPreview {
  return { kind: 'left', run: { ...selected, reason, message }, stays };
}
