/** Number of restarts in a row after which a worker stays stopped. */
export const RESTARTS_MAXIMUM = 5;
/** Time in ms without a crash after which the count starts again. */
const HEALTHY_TIME = 60_000;

/** Ends a crash loop. */
export class RestartLimit {
  private crashes = 0;
  private lastCrash = -Infinity;

  /** Counts a crash at the time `now`. Returns true if the worker may start again. */
  recordCrash(now: number): boolean {
    if (now - this.lastCrash >= HEALTHY_TIME) this.reset();
    this.lastCrash = now;
    this.crashes += 1;
    return this.crashes <= RESTARTS_MAXIMUM;
  }

  reset(): void {
    this.crashes = 0;
  }
}
