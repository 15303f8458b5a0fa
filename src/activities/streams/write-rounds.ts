/**
 * Decides when the attempts of a worker write the pieces that they have collected.
 *
 * 1. A round starts with a piece that arrives shortly before the interval ends, so that this piece does not wait.
 *    A timer starts it only if no piece arrives.
 * 2. A round includes all writers that have waited for a third of the interval. They keep the same rhythm from then on,
 *    and share one request to the store.
 * 3. A shared round costs each writer less, so it starts earlier.
 */

/** Times since a writer's last write, as fractions of the interval. Two rhythms merge only if `joining` is at most half of `shared`. */
const DUE = { joining: 1 / 3, shared: 0.7, alone: 0.9, latest: 1.1 };

export class WriteRounds {
  /** The time of each waiting writer's last write, by the function that starts its next one. */
  private readonly waiting = new Map<() => void, number>();
  private oldest = Infinity;
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly interval: number) {}

  /** Calls `write` in a later round, or now if one is due. `since`: `performance.now()` at the last write. */
  join(write: () => void, since: number): void {
    this.waiting.set(write, since);
    if (since < this.oldest) this.schedule(since);
    this.startIfDue();
  }

  /** Calls `write` now, without the other writers. */
  leave(write: () => void): void {
    this.waiting.delete(write);
    if (this.waiting.size === 0) this.schedule(Infinity);
    write();
  }

  /** Must run when a piece arrives. */
  startIfDue(): void {
    const due = this.waiting.size > 1 ? DUE.shared : DUE.alone;
    if (performance.now() >= this.oldest + due * this.interval) this.start();
  }

  private start(): void {
    const limit = performance.now() - DUE.joining * this.interval;
    let oldest = Infinity;
    for (const [write, since] of this.waiting) {
      if (since > limit) oldest = Math.min(oldest, since);
      else {
        this.waiting.delete(write);
        write();
      }
    }
    this.schedule(oldest);
  }

  private schedule(oldest: number): void {
    clearTimeout(this.timer);
    this.oldest = oldest;
    if (oldest === Infinity) return;
    const wait = oldest + DUE.latest * this.interval - performance.now();
    this.timer = setTimeout(() => this.start(), Math.max(0, wait));
  }
}
