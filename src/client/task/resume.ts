/**
 * Resumes executions that were terminated or timed out, and therefore run no more code. A new task,
 * `<id>.resume`, undoes their steps, or completes them if the pivot was passed. This file decides which
 * executions can be resumed and under which id.
 *
 * 1. The history decides. Lists of the server only help to find executions, and each one is checked again.
 * 2. An id is used once. If several callers resume the same execution, one starts `<id>.resume` and all get
 *    this task.
 * 3. A terminated `<id>.resume` can be resumed too, as `<id>.resume.resume`.
 */
import {
  type Client,
  WorkflowExecutionAlreadyStartedError,
  type WorkflowExecutionDescription,
  type WorkflowExecutionInfo,
} from '@temporalio/client';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo } from '../../core/errors/failures';
import type { LockState } from '../../core/saga/lock';
import {
  BATCH_WORKFLOW,
  RESUMES,
  SAGA_WORKFLOW,
  SERVICE_WORKFLOWS,
  TASK_WORKFLOW,
  UNDO_MEMO,
  resumeId,
  taskQueue,
} from '../../core/naming/names';
import { oneLine } from '../../core/text/one-line';
import type { Resume } from '../../core/task/resume-input';
import { needsResume, safeToResumeAt } from '../../core/saga/saga-resume';
import type { TaskEventType } from '../../core/event-log/event';
import type { TaskState } from '../../core/event-log/state';
import { TaskProjection } from '../../core/event-log/projection';
import { makeRoot } from '../../core/event-log/start-events';
import { readResume } from '../../core/task/resume';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { listed } from '../listing/listed';
import { staleLocks } from '../saga/locks';
import { withoutUndoneByOriginal } from '../saga/undone';
import { fairnessOf } from '../../core/task/task-scope';
import { startTaskWorkflow } from './start-workflow';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Result of a sweep for one execution that was terminated or timed out. */
export type SweptExecution = { readonly id: string; readonly runId: string } & (
  | { readonly kind: 'resumed'; readonly as: string }
  /** Another caller or an earlier sweep has resumed it. */
  | { readonly kind: 'resumedBefore'; readonly as: string }
  | { readonly kind: 'nothingToResume' }
  /** It could not be read or resumed. The next sweep tries again. */
  | { readonly kind: 'failed'; readonly failure: FailureInfo }
);

/** Result of a sweep. */
export interface SweepReport {
  /** Newest first. */
  readonly executions: readonly SweptExecution[];
  /** Locks that the sweep freed because their holders had ended. */
  readonly locks: readonly LockState[];
  /** Error that prevented the check of the locks. */
  readonly locksFailure?: FailureInfo;
}

/** The task that resumes an execution. */
export interface Resumed {
  readonly id: string;
  /** Id of the execution that it resumes. */
  readonly of: string;
  /** False if the task had already been started. */
  readonly started: boolean;
}

/** Maximum number of ended executions that a sweep checks, latest first. */
const SWEPT_MAXIMUM = 1000;
const GOAL_MAXIMUM_LENGTH = 200;

/**
 * Resumes the execution `id`, which may be any workflow with steps. If a task that resumed it was terminated
 * too, resumes the last such task. If that task runs or ended by itself, returns it. Throws NothingToResume,
 * TaskNotFound. Throws InputInvalid if the execution belongs to another cadre or cannot be read.
 */
export async function resumeExecution(client: Client, cadre: string, id: string): Promise<Resumed> {
  let last = await describe(client, id);
  if (last === undefined) throw notFound(client, id);
  refuseUnlessCutOff(last);
  for (;;) {
    const next = await resumeOf(client, last);
    if (next === undefined) return start(client, cadre, last);
    if (!isCutOff(next)) return { id: next.workflowId, of: last.workflowId, started: false };
    last = next;
  }
}

/**
 * Resumes all executions of the cadre that were terminated or timed out and have steps to undo or complete.
 * Then frees the locks whose holders have ended. Checks the {@link SWEPT_MAXIMUM} executions that ended last.
 * The server's list is about a second behind. An error for one execution does not stop the others. Safe to
 * repeat and to run concurrently. `signal` ends the sweep early. Throws if the server cannot be reached.
 */
export async function sweepExecutions(
  client: Client,
  cadre: string,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<SweepReport> {
  const executions: SweptExecution[] = [];
  for await (const found of cutOffExecutions(client, cadre)) {
    if (signal?.aborted) break;
    const { workflowId: id, runId } = found;
    try {
      executions.push({ id, runId, ...(await sweepOne(client, cadre, found)) });
    } catch (error) {
      const failure = failureInfo(error);
      const kind = failure.type === 'NothingToResume' ? 'nothingToResume' : 'failed';
      executions.push(kind === 'failed' ? { id, runId, kind, failure } : { id, runId, kind });
    }
  }
  if (signal?.aborted) return { executions, locks: [] };
  try {
    return { executions, locks: await staleLocks(client, cadre) };
  } catch (error) {
    return { executions, locks: [], locksFailure: failureInfo(error) };
  }
}

type Found = { readonly kind: 'resumed' | 'resumedBefore'; readonly as: string };

/**
 * Resumes one execution. Only looks for the task that resumed this execution directly. If that task was
 * terminated too, the list contains it as well.
 */
async function sweepOne(client: Client, cadre: string, found: WorkflowExecutionInfo): Promise<Found> {
  const resumed = await resumeOf(client, found);
  if (resumed !== undefined) return { kind: 'resumedBefore', as: resumed.workflowId };
  await refuseUnlessLast(client, found);
  const { id, started } = await start(client, cadre, found);
  return { kind: started ? 'resumed' : 'resumedBefore', as: id };
}

/**
 * Throws NothingToResume if a later run of the workflow has its steps. This is so after a reset. A run that
 * Temporal started as a retry or by a cron schedule has new steps.
 */
async function refuseUnlessLast(client: Client, { workflowId, runId }: CutOffExecution): Promise<void> {
  const present = await describe(client, workflowId);
  if (present === undefined) throw notFound(client, workflowId);
  if (present.runId === runId) return;
  if ((await rootOfRun(client, workflowId, runId)) !== (await rootOfRun(client, workflowId, present.runId)))
    return;
  throw new CadreError('NothingToResume', `${workflowId} continues in the run ${present.runId}`);
}

async function* cutOffExecutions(client: Client, cadre: string): AsyncGenerator<WorkflowExecutionInfo> {
  const query = [
    `TaskQueue = "${taskQueue(cadre)}"`,
    'ExecutionStatus IN ("Terminated", "TimedOut")',
    // A batch has nothing to undo. It continues if it is started again.
    ...[...SERVICE_WORKFLOWS, BATCH_WORKFLOW].map((type) => `WorkflowType != "${type}"`),
  ].join(' AND ');
  let left = SWEPT_MAXIMUM;
  for await (const found of listed(client, { query, pageSize: 200 })) {
    if (left-- <= 0) return;
    yield found;
  }
}

/** An execution that was cut off, from a list or a description. */
type CutOffExecution = Pick<WorkflowExecutionInfo, 'workflowId' | 'runId' | 'type' | 'taskQueue'>;

/**
 * Returns the task that resumes `cut`, or undefined if there is none. Throws TaskExists if the id belongs to
 * a task that resumes another run.
 */
async function resumeOf(
  client: Client,
  cut: CutOffExecution,
): Promise<WorkflowExecutionDescription | undefined> {
  const id = resumeId(cut.workflowId);
  const found = await describe(client, id);
  const of = found?.memo?.[RESUMES];
  if (of === undefined || of === cut.runId) return found;
  throw new CadreError(
    'TaskExists',
    `${id} resumes an earlier task with the id ${cut.workflowId}. Undo the steps of the run ${cut.runId} by hand`,
  );
}

async function start(client: Client, cadre: string, cut: CutOffExecution): Promise<Resumed> {
  const { workflowId, taskQueue: queue } = cut;
  if (queue !== taskQueue(cadre)) {
    throw new CadreError('InputInvalid', `${workflowId} belongs to the cadre "${queue}", not to "${cadre}"`);
  }
  return startResume(client, cut, await readResumeOf(client, cut));
}

/** Starts the task that continues `cut` with `resume`, unless it exists. */
export async function startResume(
  client: Client,
  { workflowId, runId, type, taskQueue: queue }: CutOffExecution,
  resume: Resume<TaskState>,
): Promise<Resumed> {
  const id = resumeId(workflowId);
  const { goal: title, takenBack } = resume.snapshot;
  const goal = oneLine(takenBack ? `Undo: ${title}` : title, GOAL_MAXIMUM_LENGTH) || workflowId;
  try {
    await startTaskWorkflow(client, type === TASK_WORKFLOW ? TASK_WORKFLOW : SAGA_WORKFLOW, {
      workflowId: id,
      taskQueue: queue,
      args: [resume],
      memo: { goal, [RESUMES]: runId, ...omitUndefined({ [UNDO_MEMO]: takenBack }) },
      staticSummary: goal,
      ...fairnessOf(resume.snapshot),
    });
    return { id, of: workflowId, started: true };
  } catch (error) {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    return { id, of: workflowId, started: false };
  }
}

/** Reads the state of `cut` from its last run, which starts with the state of the earlier runs. */
async function readResumeOf(client: Client, cut: CutOffExecution): Promise<Resume<TaskState>> {
  const { workflowId, runId } = cut;
  const projection = new TaskProjection();
  const types = new Set<TaskEventType>();
  let at = 0;
  let input: unknown;
  try {
    for await (const fact of readFacts(client, workflowId, { firstRunId: runId })) {
      if (fact.kind === 'workflowStarted') input = fact.input;
      at = fact.time;
      for (const { type } of projection.next(fact)) types.add(type);
    }
  } catch (error) {
    throw isNotFound(error) ? notFound(client, workflowId) : error;
  }
  if (isOurs(cut) && input === undefined) {
    throw unreadable(workflowId, 'its input cannot be decoded here');
  }
  const before = readResume(input);
  // The execution was still waiting for steps that were running when its original was terminated. The new
  // task must wait for them too.
  if (before?.origin.kind === 'terminated' && at < safeToResumeAt(before)) return before;
  const snapshot = await withoutUndoneByOriginal(client, workflowId, projection.state);
  if (!types.has('taskTerminated') || !(isOurs(cut) || hasSteps(types)) || !needsResume(snapshot)) {
    throw new CadreError('NothingToResume', `${workflowId} left nothing to undo and no lock`);
  }
  const origin = { kind: 'terminated', workflowId, runId, at } as const;
  const resume: Resume<TaskState> = { snapshot, origin, overrides: {} };
  // Check the state first: if the workflow rejected it, its id could not be used again.
  if (readResume(JSON.parse(JSON.stringify(resume))) !== undefined) return resume;
  throw unreadable(workflowId, 'it is not the history of a task or saga');
}

function isOurs({ type }: CutOffExecution): boolean {
  return type === TASK_WORKFLOW || type === SAGA_WORKFLOW;
}

/**
 * Returns true if the events can only come from a saga. The input of any workflow may look like the options
 * of a saga, but only a saga has steps and locks.
 */
function hasSteps(types: ReadonlySet<TaskEventType>): boolean {
  return (['stepAdded', 'lockRequested', 'taskResumed'] as const).some((type) => types.has(type));
}

function refuseUnlessCutOff(execution: WorkflowExecutionDescription): void {
  if (isCutOff(execution)) return;
  const { workflowId, status } = execution;
  const message =
    status.name === 'RUNNING'
      ? `${workflowId} has not ended. To undo its steps, run \`cadre cancel ${workflowId}\``
      : `${workflowId} ended by itself (${status.name.toLowerCase()}): there is nothing to resume`;
  throw new CadreError('NothingToResume', message);
}

function isCutOff({ status }: WorkflowExecutionDescription): boolean {
  return status.name === 'TERMINATED' || status.name === 'TIMED_OUT';
}

/** Returns the root of a run, which is the prefix of its steps' keys. Throws TaskNotFound. */
async function rootOfRun(client: Client, workflowId: string, runId: string): Promise<string | undefined> {
  try {
    for await (const fact of readFacts(client, workflowId, { firstRunId: runId })) {
      return fact.kind === 'workflowStarted' ? makeRoot(fact) : undefined;
    }
  } catch (error) {
    throw isNotFound(error) ? notFound(client, workflowId) : error;
  }
  return undefined;
}

async function describe(
  client: Client,
  workflowId: string,
): Promise<WorkflowExecutionDescription | undefined> {
  try {
    return await client.workflow.getHandle(workflowId).describe();
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}

function notFound(client: Client, id: string): CadreError {
  const { namespace } = client.options;
  return new CadreError(
    'TaskNotFound',
    `There is no "${id}" in namespace "${namespace}", or its history is past the server's retention`,
  );
}

function unreadable(id: string, why: string): CadreError {
  return new CadreError('InputInvalid', `The history of ${id} cannot be read: ${why}`);
}
