/** Undoes a task that had completed. Like any undo, it cannot be cancelled. */
import { CancellationScope, sleep } from '@temporalio/workflow';
import type { Resume } from '../../core/task/resume-input';
import { resultEvents } from '../../core/election/local-decisions';
import { safeToResumeAt } from '../../core/saga/saga-resume';
import type { TaskResult, TaskState } from '../../core/event-log/state';
import { UNDO_REQUESTED, completedEvent, countUndone } from '../../core/saga/take-back';
import { hasSaves, selectAll } from '../../core/crdt/saving/saves';
import { takeBackSaves } from '../crdt/remembering';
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
  return CancellationScope.nonCancellable(async () => {
    await notifyThread(task.state, true);
    await waitForTerminated(resume);
    await acquireTaskLock(task);
    if (queue.mustWait) await queue.waitForTurn();
    await unwind(task, humanInput, UNDO_REQUESTED);
    if (hasSaves(task.state)) await takeBackSaves(task, humanInput, selectAll(task.state));
    await releaseTaskLock(task);
    if (task.state.queue) await queue.leave();
    await notifyThread(task.state);
    for (const event of [...resultEvents(task.state), completedEvent(task.state)]) task.record(event);
    return { outputs: { undo: { value: countUndone(task.state) } }, term: task.state.term, result: 'undo' };
  });
}

/** Waits until no activity of a terminated execution can still be running. Returns undefined if none can. */
export function waitForTerminated(resume: Resume<TaskState>): Promise<void> | undefined {
  const wait = safeToResumeAt(resume) - Date.now();
  const summary = 'time limit of what was running at the terminate';
  return wait > 0 ? CancellationScope.nonCancellable(() => sleep(wait, { summary })) : undefined;
}
