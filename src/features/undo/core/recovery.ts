/** Decides when an undo by selection stops because of failures. Numbers of runs are their positions in the preview. */

/** Number of failures in a row after which no more runs start. */
export const FAILURES_IN_A_ROW = 5;

/** The state of one start of the undo. */
export interface Recovery {
  /** Number of runs that have failed since the last success. */
  readonly failures: number;
  /** Runs that are undone for the first time. Only their failures count, so a repeated command gets past hopeless runs. */
  readonly firstTries: readonly number[];
  /** Waiting runs that this start still has to retry. */
  readonly toRetry: readonly number[];
}

export function hasStopped({ failures }: Pick<Recovery, 'failures'>): boolean {
  return failures >= FAILURES_IN_A_ROW;
}

/** Returns the number of new runs that may start. Failed runs keep their places, so an outage does not draw in more. */
export function countFreePlaces(recovery: Recovery, atOnce: number, running: number): number {
  if (hasStopped(recovery)) return 0;
  const limit = Math.min(atOnce, Math.max(atOnce, FAILURES_IN_A_ROW) - recovery.failures);
  return Math.max(0, limit - running);
}

export function recordOutcome(recovery: Recovery, run: number, outcome: 'undone' | 'failed'): Recovery {
  const { failures, firstTries, toRetry } = recovery;
  const others = (runs: readonly number[]): number[] => runs.filter((one) => one !== run);
  return {
    failures: outcome === 'undone' ? 0 : failures + Number(firstTries.includes(run)),
    firstTries: others(firstTries),
    toRetry: outcome === 'undone' ? others(toRetry) : toRetry,
  };
}
