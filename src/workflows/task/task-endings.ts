/** The work of a task that completes or fails, by phase. `end-phases.ts` has the order and its reasons. */
import { CancellationScope } from '@temporalio/workflow';
import { selectGivenUp } from '../../core/crdt/saving/saves';
import { resultEvents } from '../../core/election/local-decisions';
import { failureInfo } from '../../core/errors/failure-info';
import { resultOf } from '../../core/event-log/state';
import type { StoredOutcome } from '../../core/hooks/hook-request';
import { isDismissed } from '../../core/thread/dismissal';
import { saveCompleted, saveFailed, takeBackSaves } from '../crdt/remembering';
import type { TaskRecord } from '../event-log/task-record';
import { outcomeOfError, startEndHook } from '../hooks/end-hook';
import { notifyThread, undoesResumedTurn } from '../saga/notify-thread';
import { undoGivenUp, unwind } from '../saga/unwinding';
import { type Ending, unlockPhases } from './end-phases';
import { endOf } from './ending';
import type { HumanInput } from './human-input';
import type { QueuePlace } from './queue-place';
import type { RowTask } from './row-task';
import type { TurnTask } from './turn-task';
import { wakeThread } from './wake-thread';
import { warningsField } from '../../core/task/warnings';

/** The parts of a task's run that its ending needs. */
export interface TaskParts {
  readonly task: TaskRecord;
  readonly humanInput: HumanInput;
  readonly queue: QueuePlace;
  readonly row: RowTask | undefined;
  readonly turn: TurnTask | undefined;
}

export interface FailedEnding extends Ending {
  /** Returns the failure with which the workflow ends. Call it after the phases. */
  readonly failure: () => unknown;
}

export function completedEnding(parts: TaskParts): Ending {
  const { task, humanInput, row } = parts;
  const outcome = (): StoredOutcome => {
    if (isDismissed(task.state)) return { kind: 'cancelled' };
    return { kind: 'completed', ...resultOf(task.state), ...warningsField(task.state) };
  };
  return {
    ...sharedPhases(parts),
    undo: () => (task.state.stack === undefined ? undefined : undoGivenUp(task, humanInput)),
    takeBackRowSaves: () => {
      if (!task.state.rowSaves) return undefined;
      return Promise.resolve(takeBackSaves(task, humanInput, selectGivenUp(task.state)));
    },
    save: () => (savesItself(parts) ? saveCompleted(task, humanInput) : undefined),
    notifyBatch: () => row?.reportEnd(),
    recordOutcome: () => {
      for (const event of resultEvents(task.state)) task.record(event);
      task.record({ type: 'taskCompleted' });
    },
    startHook: () => startHook(parts, outcome),
  };
}

/** `reason`: the error or the cancellation that ends the task. */
export function failedEnding(parts: TaskParts, reason: unknown): FailedEnding {
  const { task, humanInput, row, turn } = parts;
  const isAnnounced = undoesResumedTurn(task.state);
  const notify = (isStart: boolean): Promise<void> | undefined =>
    isAnnounced ? CancellationScope.nonCancellable(() => notifyThread(task.state, isStart)) : undefined;
  let failure: unknown;
  return {
    ...sharedPhases(parts),
    announceUndo: () => notify(true),
    undo: () => {
      const undo = unwind(task, humanInput, failureInfo(reason));
      return turn?.watchUndo(undo, reason) ?? undo;
    },
    save: () => (savesItself(parts) ? saveFailed(task, humanInput, failureInfo(reason)) : undefined),
    notifyBatch: () => Promise.resolve(row?.reportEnd()),
    reportUndo: () => notify(false),
    recordOutcome: () => {
      failure = endOf(task, reason);
    },
    startHook: () => Promise.resolve(startHook(parts, () => outcomeOfError(failure))),
    failure: () => failure,
  };
}

/** Returns the phases that do not depend on the outcome. */
function sharedPhases({ task, queue, turn }: TaskParts): Ending {
  return {
    ...(task.state.locked ? unlockPhases(task) : {}),
    leaveQueue: () => (task.state.queue ? queue.leave() : undefined),
    closeTurn: () => turn?.close(),
    wakeThread,
  };
}

/** A batch saves the knowledge of its rows. A row whose save has failed there tries again as a task. */
function savesItself({ task, row }: TaskParts): boolean {
  return row === undefined || task.state.saving !== undefined;
}

/** Starts `onEnd`. A batch does that once for all its rows, and a withdrawn turn has nothing to report. */
function startHook({ task, row, turn }: TaskParts, outcome: () => StoredOutcome): Promise<void> | undefined {
  if (row !== undefined || turn?.isWithdrawn) return undefined;
  return startEndHook(task.state, outcome);
}
