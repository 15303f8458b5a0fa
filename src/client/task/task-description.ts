import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { resumeId } from '../../core/naming/names';
import { type TaskState, stepState } from '../../core/event-log/state';
import { TaskProjection } from '../../core/event-log/projection';
import type { QueueHolder } from '../../core/task/queue';
import { isNotFound } from '../connection/grpc-status';
import { readFacts } from '../event-log/history-reader';
import { type PendingStep, pendingSteps } from './pending-steps';
import { isStepFailure } from '../../core/source/error-source';
import { hasSaves } from '../../core/crdt/saving/saves';
import { isTurn } from '../../core/thread/turn-of-task';
import { findUndo } from './undo-status';
import type { UndoStatus } from '../../core/saga/take-back';
import type { TaskWarning } from '../../core/task/task-warning';
import { listResultWarnings } from '../../core/task/result-warnings';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type TaskNote, listNotes } from '../../core/event-log/task-notes';

export type { PendingStep };

/** Current state of a task, from its history and from the server's list of pending activities. */
export interface TaskDescription {
  readonly id: string;
  readonly runId: string;
  readonly state: TaskState;
  /** Doubts about the work of a completed task, such as a write that never succeeded. Absent after a clean run. */
  readonly warnings?: readonly TaskWarning[];
  /** The notes of the task's board in the order of their arrival, including withdrawn ones. Absent if there are none. */
  readonly notes?: readonly TaskNote[];
  readonly pending: readonly PendingStep[];
  /** Time of the next attempt for each step that waits for a breaker, by step id. In ms since 1970. */
  readonly refusedUntil: Readonly<Record<string, number>>;
  /** File and line of the exception of each failed step, by step id. Absent if none is known. */
  readonly sources?: Readonly<Record<string, string>>;
  /** Number of the last event in the log. */
  readonly events: number;
  /** Size of the current run's history. */
  readonly history: { readonly events: number; readonly bytes: number };
  /**
   * Attempts of the current workflow task. From 3 on, the workflow fails on its workers. They may run
   * different code.
   */
  readonly workflowTaskAttempts?: number;
  /** Start of the first run, in ms since 1970. */
  readonly startedAt: number;
  readonly endedAt?: number;
  /**
   * Id of the task that resumed this one. A task can be resumed after a termination, a timeout or the failure
   * BudgetReached.
   */
  readonly resumedAs?: string;
  /** Present if the task has completed, and its undo was requested. `resumedAs` is then the task that undoes it. */
  readonly undo?: UndoStatus;
  /** The task that holds the key. Present if this task waits in its queue. */
  readonly queueHolder?: QueueHolder;
}

/** Reads the state of the task `id` from its history, and its pending activities from the server. Needs no worker. */
export async function describeTask(client: Client, id: string): Promise<TaskDescription> {
  const projection = new TaskProjection();
  let events = 0;
  let first = Infinity;
  const until = new Map<string, number>();
  const sources = new Map<string, string>();
  const description = await client.workflow.getHandle(id).describe();
  for await (const fact of readFacts(client, id)) {
    for (const event of projection.next(fact)) {
      events += 1;
      first = Math.min(first, event.time);
      if (event.type === 'stepRefused') until.set(event.step, event.time + event.retryAfter);
      if (!isStepFailure(event)) continue;
      if (event.source === undefined) sources.delete(event.step);
      else sources.set(event.step, event.source);
    }
  }
  const pending = await pendingSteps(client, description);
  const failed = [...sources].filter(([step]) => 'failure' in stepState(projection.state, step));
  const described = {
    ...toDescription(description, projection.state, pending, { events, first, until }),
    ...(failed.length === 0 ? {} : { sources: Object.fromEntries(failed) }),
  };
  const { phase, stack, takenBack } = described.state;
  const undo =
    phase.kind === 'completed' && (stack || hasSaves(described.state) || isTurn(id)) && !takenBack
      ? await findUndo(client, id)
      : undefined;
  if (undo !== undefined) return { ...described, resumedAs: resumeId(id), undo: undo.status };
  return mayBeResumed(described.state) && (await exists(client, resumeId(id)))
    ? { ...described, resumedAs: resumeId(id) }
    : described;
}

async function exists(client: Client, id: string): Promise<boolean> {
  try {
    await client.workflow.getHandle(id).describe();
    return true;
  } catch (error) {
    if (isNotFound(error)) return false;
    throw error;
  }
}

function mayBeResumed({ phase }: TaskState): boolean {
  return phase.kind === 'terminated' || (phase.kind === 'failed' && phase.failure.short !== undefined);
}

function toDescription(
  description: WorkflowExecutionDescription,
  state: TaskState,
  pending: readonly PendingStep[],
  { events, first, until }: { events: number; first: number; until: ReadonlyMap<string, number> },
): TaskDescription {
  const { closeTime, raw } = description;
  const refused = [...until].filter(([step]) => stepState(state, step).kind === 'refused');
  return {
    id: description.workflowId,
    runId: description.runId,
    state,
    ...omitUndefined({ warnings: listResultWarnings(state), notes: listNotes(state) }),
    pending,
    refusedUntil: Object.fromEntries(refused),
    events,
    history: { events: description.historyLength, bytes: description.historySize ?? 0 },
    ...(raw.pendingWorkflowTask?.attempt ? { workflowTaskAttempts: raw.pendingWorkflowTask.attempt } : {}),
    startedAt: Math.min(first, description.startTime.getTime()),
    ...(closeTime === undefined ? {} : { endedAt: closeTime.getTime() }),
  };
}
