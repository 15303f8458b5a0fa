import { condition, proxyActivities, workflowInfo } from '@temporalio/workflow';
import { backoff } from '../../../core/time/backoff';
import { CHECK_HOLDER_ACTIVITY } from '../../../core/naming/names';
import type { CheckHolder } from '../../../core/task/queue';
import { sleepOrUntil } from '../../../workflows/sleep-or-until';
import type { Line } from '../core/line';

/** First and longest time in ms between two checks of a holder. */
const CHECK_INTERVALS = [10_000, 6 * 60 * 60_000] as const;

/** The progress of the checks, which the next run continues. That changes only the lengths of its timers. */
export interface Watch {
  /** Time of the next or the running check, in ms since 1970. */
  dueAt?: number | undefined;
  /** Number of checks since the line last changed. */
  checks?: number;
}

/** Checks whether the holder has ended without leaving. The intervals grow while the same tasks wait for it. */
export async function watchHolder(line: Line, watch: Watch): Promise<never> {
  const { [CHECK_HOLDER_ACTIVITY]: check } = proxyActivities<{ [CHECK_HOLDER_ACTIVITY]: CheckHolder }>({
    startToCloseTimeout: '1 minute',
    retry: { maximumAttempts: 3 },
    summary: 'check the holder',
  });
  const isContended = (): boolean => line.holder !== undefined && line.places.length > 1;
  for (;;) {
    await condition(isContended);
    const { holder } = line;
    const last = line.places.at(-1);
    const hasChanged = (): boolean => line.holder !== holder || line.places.at(-1) !== last;
    let retryAfter: number | undefined;
    for (let checks = 1; checks === 1 || !hasChanged(); checks += 1) {
      // The first interval is never restarted, so frequent joins cannot postpone the check.
      const isOver = (): boolean => checks > 1 && hasChanged();
      const interval =
        checks === 1 ? firstInterval(watch) : backoff((watch.checks ?? 0) + 1, ...CHECK_INTERVALS);
      const wait = retryAfter ?? interval;
      watch.dueAt = Date.now() + wait;
      await sleepOrUntil(wait, 'wait for the holder', isOver);
      if (isOver() || line.holder !== holder || !isContended()) break;
      // A failed check must not end the queue. The next one tries again.
      retryAfter = await check(workflowInfo().workflowId).catch(() => undefined);
      watch.checks = (watch.checks ?? 0) + 1;
    }
    watch.dueAt = undefined;
    watch.checks = 0;
  }
}

/** A busy queue continues as new within seconds, which must not postpone the check either. */
function firstInterval({ dueAt = Infinity }: Watch): number {
  const [longest] = CHECK_INTERVALS;
  return Math.max(1, Math.min(longest, dueAt - Date.now()));
}
