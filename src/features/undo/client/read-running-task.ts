/** Reads the facts about a running task that decide a bulk action, or the retry of an undo. */
import type { Client } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { executionStatus } from '../../../client/listing/execution-status';
import { describeTask } from '../../../client/task/task-description';
import { BATCH_WORKFLOW } from '../../../core/naming/names';
import { mayRetryInBulk, waitId } from '../../../core/task/bulk-retry';
import { formatQuestion, openQuestions } from '../../../core/task/details';
import { type TaskState, isOpen, isUnwinding, mayBeCancelled } from '../../../core/event-log/state';
import { turnOfTask } from '../../../core/thread/turn-of-task';

export interface Wait {
  readonly step: string;
  readonly message: string;
  readonly command: string;
  /** Present if a bulk retry may end this wait. */
  readonly id?: string;
}

export interface RunningTask {
  readonly firstRunId: string;
  readonly isBatch: boolean;
  /** Absent for a batch. */
  readonly state?: TaskState;
  readonly waits: readonly Wait[];
  /** True if the task was cancelled before, or undoes its steps. */
  readonly isStopping: boolean;
  readonly isPastPivot?: boolean;
  /** True for a turn, which may have jobs, and for a task with a map. */
  readonly mayHaveCalledTasks?: boolean;
}

/** Returns undefined if the task has ended or was deleted. */
export async function readRunningTask(temporal: Client, id: string): Promise<RunningTask | undefined> {
  const found = await temporal.workflow.getHandle(id).describe().catch(unlessNotFound);
  if (found === undefined || executionStatus(found) !== 'running') return undefined;
  const firstRunId = found.raw.workflowExecutionInfo?.firstRunId || found.runId;
  const isCancelled = found.raw.workflowExtendedInfo?.cancelRequested === true;
  if (found.type === BATCH_WORKFLOW) return { firstRunId, isBatch: true, waits: [], isStopping: isCancelled };
  const state = (await describeTask(temporal, id).catch(unlessNotFound))?.state;
  if (state === undefined || !isOpen(state.phase)) return undefined;
  const waits = openQuestions(state).map((question): Wait => {
    const { text: message, command } = formatQuestion(id, question);
    const wait = mayRetryInBulk(question) ? waitId(state, question) : undefined;
    return { step: question.step, message, command, ...(wait !== undefined && { id: wait }) };
  });
  return {
    firstRunId,
    isBatch: false,
    state,
    waits,
    isStopping: isCancelled || isUnwinding(state),
    isPastPivot: !isUnwinding(state) && !mayBeCancelled(state),
    mayHaveCalledTasks:
      turnOfTask(id) !== undefined || (state.plan?.steps ?? []).some(({ map }) => map !== undefined),
  };
}
