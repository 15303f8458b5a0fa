/**
 * Time limit of a task. Its timer fires before Temporal's own timeout, because no workflow code can run after
 * that.
 */
import { CancellationScope, sleep, workflowInfo } from '@temporalio/workflow';
import { TIME_LIMIT_TIMER, timerEvents } from '../../core/task/human-input';
import type { TaskRecord } from '../event-log/task-record';

/** Share of Temporal's workflow timeout that is reserved for compensations, up to {@link RESERVE_MAXIMUM}. */
const RESERVE_SHARE = 0.2;
const RESERVE_MAXIMUM = 10 * 60 * 1000;
/** Limits further away than this are ignored, because test servers give every workflow ten years. */
const HORIZON = 366 * 24 * 60 * 60 * 1000;

/**
 * Returns when the time limit starts to count, in ms since 1970. For a run that starts later (with a delay, a
 * retry or a cron schedule), that is its actual start. SDK 1.24 only reports the delay of a cron schedule.
 */
export function startedAt(): number {
  const { startTime, cronScheduleToScheduleInterval = 0 } = workflowInfo();
  return startTime.getTime() + cronScheduleToScheduleInterval;
}

/**
 * Starts the timer if there is a limit. Calls `reached` when it fires. The returned function stops the timer.
 */
export function startTimeLimit(
  task: TaskRecord,
  reached: () => void,
  deadline: number | undefined = task.state.deadline,
): () => void {
  const end = limitOf(deadline);
  if (end === undefined) return () => undefined;
  let timer: CancellationScope | undefined;
  void CancellationScope.nonCancellable(async () => {
    timer = new CancellationScope();
    await timer.run(() => sleep(Math.max(1, end - Date.now()), { summary: TIME_LIMIT_TIMER }));
    for (const event of timerEvents(task.state, TIME_LIMIT_TIMER)) task.record(event);
    reached();
  }).catch(() => undefined);
  return () => timer?.cancel();
}

/**
 * Returns when to start the compensations, in ms since 1970: at the task's own limit or before Temporal's
 * timeout, whichever is first.
 */
export function limitOf(deadline: number | undefined): number | undefined {
  const { executionExpirationTime, executionTimeoutMs, runTimeoutMs, runStartTime } = workflowInfo();
  const ends = [
    deadline,
    executionExpirationTime && ahead(executionExpirationTime.getTime(), executionTimeoutMs),
    runTimeoutMs && ahead(runStartTime.getTime() + runTimeoutMs, runTimeoutMs),
  ].filter((end): end is number => typeof end === 'number' && end > 0 && end < Date.now() + HORIZON);
  return ends.length === 0 ? undefined : Math.min(...ends);
}

function ahead(end: number, timeout = 0): number {
  return end - Math.min(timeout * RESERVE_SHARE, RESERVE_MAXIMUM);
}
