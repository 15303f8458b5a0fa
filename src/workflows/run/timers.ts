/** Waits of a task's function, and of callers whose code has changed. */
import { CancellationScope, condition, sleep } from '@temporalio/workflow';
import { backoff } from '../../core/time/backoff';
import { callTimerEvents, isWaiting, recheckTimer, waitTimer } from '../../core/delegation/waits';
import type { Step } from '../../core/task/plan';
import type { TaskRecord } from '../event-log/task-record';
import { isDraining } from '../task/draining';

/** First and longest time in ms between two checks whether the code has been rolled back. */
const RECHECK_INTERVALS = [5000, 60 * 60 * 1000] as const;
const rechecks = new WeakMap<Step, number>();

/** Resolves when the wait has ended, or the task must continue as new. `drains`: false in workflow code, which decides that itself. */
export function runWait(task: TaskRecord, { id, wait }: Step, drains: boolean): Promise<void> {
  const ended = (): Promise<void> =>
    condition(() => !isWaiting(task.state, id) || (drains && isDraining(task)));
  return wait?.until === undefined ? ended() : withTimer(task, wait.until - Date.now(), waitTimer(id), ended);
}

/** Waits for `resolution`, and lets the parked step try again if no person decides first. */
export function withRecheck(task: TaskRecord, step: Step, resolution: () => Promise<void>): Promise<void> {
  const count = (rechecks.get(step) ?? 0) + 1;
  rechecks.set(step, count);
  return withTimer(task, backoff(count, ...RECHECK_INTERVALS), recheckTimer(step.id), resolution);
}

async function withTimer(
  task: TaskRecord,
  ms: number,
  summary: string,
  wait: () => Promise<void>,
): Promise<void> {
  const timer = new CancellationScope();
  timer
    .run(async () => {
      await sleep(Math.max(1, ms), { summary });
      for (const event of callTimerEvents(task.state, summary)) task.record(event);
    })
    .catch(() => undefined);
  try {
    await wait();
  } finally {
    timer.cancel();
  }
}
