import type { Work } from './work';

/**
 * A readers-writer lock on the attempts of a worker's rows. An attempt that may crash the worker runs alone, so
 * that the crash costs no other row an attempt. Attempts that must run alone go first.
 */
export class Isolation {
  private running = 0;
  private isExclusive = false;
  private readonly waitingAlone = new Set<Work>();
  private readonly waiting = new Set<Work>();

  /** Takes the lock if that needs no wait. */
  tryEnter(alone: boolean): boolean {
    if (alone ? this.running > 0 : this.isExclusive || this.waitingAlone.size > 0) return false;
    this.running += 1;
    this.isExclusive = alone;
    return true;
  }

  /** Waits for the lock. Resolves to false if `work` is stopped first. */
  async enter(alone: boolean, work: Work): Promise<boolean> {
    const queue = (alone ? this.waitingAlone : this.waiting).add(work);
    let entered = false;
    while (!work.isStopped && !(entered = this.tryEnter(alone))) await work.pause(Infinity);
    queue.delete(work);
    if (!entered) this.wake();
    return entered;
  }

  leave(): void {
    this.running -= 1;
    this.isExclusive = false;
    if (this.running === 0) this.wake();
  }

  private wake(): void {
    for (const work of this.waitingAlone.size > 0 ? this.waitingAlone : this.waiting) work.wake();
  }
}
