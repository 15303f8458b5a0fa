/** Undoes a task that had completed. Like any undo, it cannot be cancelled. */
import { CancellationScope, sleep } from '@temporalio/workflow';
import type { Resume } from '../../core/task/resume-input';
import { resultEvents } from '../../core/election/local-decisions';
import { safeToResumeAt } from '../../core/saga/saga-resume';
import type { TaskResult, TaskState } from '../../core/event-log/state';
import { UNDO_REQUESTED, completedEvent, countUndone } from '../../core/saga/take-back';
import { hasSaves, selectAll } from '../../core/crdt/saving/saves';
import { takeBackSaves } from '../crdt/remembering';
import { type Ending, startPhases } from '../task/end-phases';
import type { HumanInput } from '../task/human-input';
import type { QueuePlace } from '../task/queue-place';
import type { TaskRecord } from '../event-log/task-record';
import { acquireTaskLock, releaseTaskLock } from './acquire-lock';
import { unwind } from './unwinding';
import { notifyThread } from './notify-thread';

export function takeBack(
  task: TaskRecord,
  humanInput: HumanInput,
  queue: QueuePlace,
  resume: Resume<TaskState>,
): Promise<TaskResult> {
  const ending: Ending = {
    undo: () => unwind(task, humanInput, UNDO_REQUESTED),
    save: () => {
      if (!hasSaves(task.state)) return undefined;
      return Promise.resolve(takeBackSaves(task, humanInput, selectAll(task.state)));
    },
    unlockAfterSave: () => releaseTaskLock(task),
    leaveQueue: () => (task.state.queue ? queue.leave() : undefined),
    reportUndo: () => notifyThread(task.state),
    recordOutcome: () => {
      for (const event of [...resultEvents(task.state), completedEvent(task.state)]) task.record(event);
    },
  };
  return CancellationScope.nonCancellable(async () => {
    // This undo first has to get the lock and its turn in the queue again, so it is announced before those waits.
    await notifyThread(task.state, true);
    await waitForTerminated(resume);
    await acquireTaskLock(task);
    if (queue.mustWait) await queue.waitForTurn();
    for (const { running } of startPhases(ending)) await running;
    return { outputs: { undo: { value: countUndone(task.state) } }, term: task.state.term, result: 'undo' };
  });
}

/** Waits until no activity of a terminated execution can still be running. Returns undefined if none can. */
export function waitForTerminated(resume: Resume<TaskState>): Promise<void> | undefined {
  const wait = safeToResumeAt(resume) - Date.now();
  const summary = 'time limit of what was running at the terminate';
  return wait > 0 ? CancellationScope.nonCancellable(() => sleep(wait, { summary })) : undefined;
}
