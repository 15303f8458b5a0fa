import { CancelledFailure } from '@temporalio/common';
import type { LocalOutcome, LocalRun } from '../../activities/local-run/local-run';
import { timeLimitReached } from '../../core/engine/ending';
import type { TaskState } from '../../core/event-log/state';
import { TIMER_MAXIMUM } from '../../util/waiting';

/** Executes `run`, and stops it at `signal` or at the end of `wallTime`. `full`: a stopped task is undone. */
export async function executeRun(
  run: LocalRun,
  state: TaskState,
  full: boolean,
  signal?: AbortSignal,
): Promise<LocalOutcome> {
  const cancel = (): void => (full ? run.cancel() : run.interrupt(new CancelledFailure('CANCELLED'), true));
  const timeOut = (): void =>
    full ? run.cancel('timeLimitReached') : run.interrupt(timeLimitReached(state), true);
  const { deadline } = state;
  const timer =
    deadline === undefined ? undefined : setTimeout(timeOut, Math.min(deadline - Date.now(), TIMER_MAXIMUM));
  if (signal?.aborted) cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return await run.execute();
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', cancel);
  }
}
