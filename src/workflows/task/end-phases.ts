/**
 * The order in which a task ends. It is the same for a task that completes or fails (`task-endings.ts`), for the class
 * `Saga` (`../saga/saga-api.ts`), and for the undo of a completed task (`../saga/take-back.ts`). Each of them says
 * what it does in a phase, and skips the phases that do not apply.
 *
 * Running tasks replay this order. So a change needs `patched()`, even if it only adds or removes an `await`: that
 * changes when a phase starts relative to other work of the workflow, such as the start of a hook.
 */
import { savesUnderLock } from '../crdt/remembering';
import type { TaskRecord } from '../event-log/task-record';
import { releaseTaskLock } from '../saga/acquire-lock';

const END_PHASES = [
  // 1. A thread learns of an undo before it starts, so that the next turn does not rely on the old effects.
  'announceUndo',
  // 2. The task undoes its steps while it has its lock and its turn in the queue, so that no other task builds on them.
  //    A task that completes undoes only the steps that it has given up.
  'undo',
  // 3. The rows of a map have saved their knowledge already. If their step was given up, those saves are undone with it.
  'takeBackRowSaves',
  // 4. The time limit of a `Saga` ends, because a save may have to wait for a replica or a person.
  'stopTimer',
  // 5. A task without knowledge to save releases its lock now, because nothing after this needs it.
  'unlockBeforeSave',
  // 6. Knowledge is saved after the undo, which decides what the task keeps. A failed save can still make the task
  //    fail, so no earlier phase reports an outcome.
  'save',
  // 7. A task with knowledge to save releases its lock only now, so that the next holder reads its changes.
  'unlockAfterSave',
  // 8. A row asks its batch to check it after the last phase that can wait for a person, because it is then about to end.
  'notifyBatch',
  // 9. The next task in the queue starts after the save and the release, because it may need the knowledge or the lock.
  'leaveQueue',
  // 10. The thread learns the result of the announced undo, which includes the saves that were taken back.
  'reportUndo',
  // 11. The outcome is the task's last event. The later phases only pass it on.
  'recordOutcome',
  // 12. `onEnd` runs in a separate workflow, which must have started before this one ends.
  'startHook',
  // 13. The transcript gets a turn's final state. The thread's next turn may start after that.
  'closeTurn',
  // 14. A job wakes its thread last, because the thread then checks whether the job has ended.
  'wakeThread',
] as const;

type EndPhase = (typeof END_PHASES)[number];

/**
 * The work of one kind of ending, by phase. A phase without work returns no promise, because each promise costs a
 * workflow about 0.1 ms. A phase that recorded histories always await wraps its result in `Promise.resolve`.
 */
export type Ending = { readonly [Phase in EndPhase]?: () => Promise<unknown> | void };

interface RunningPhase {
  readonly phase: EndPhase;
  readonly running: Promise<unknown>;
}

/**
 * Starts the phases in order. The caller awaits each one before it asks for the next. An async function would be
 * simpler, but would add an `await`.
 */
export function* startPhases(ending: Ending): Generator<RunningPhase> {
  for (const phase of END_PHASES) {
    const running = ending[phase]?.();
    if (running !== undefined) yield { phase, running };
  }
}

/** Returns the phases that release the task's lock, either before or after its save. */
export function unlockPhases(task: TaskRecord): Ending {
  let keepsLock = false;
  return {
    unlockBeforeSave: () => {
      keepsLock = savesUnderLock(task.state);
      return keepsLock ? undefined : releaseTaskLock(task);
    },
    unlockAfterSave: () => (keepsLock ? releaseTaskLock(task) : undefined),
  };
}
