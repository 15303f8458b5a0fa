/**
 * Limits the local MCP programs that the running steps of a process use. It cannot deadlock: a step reserves all its
 * programs at once, and a step that waits for its delegates is not running.
 */

export const PROGRAMS_MAXIMUM = 16;

interface Waiter {
  readonly count: number;
  readonly admit: () => void;
}

export class ProgramLimit {
  private used = 0;
  private readonly waiters = new Set<Waiter>();

  constructor(private readonly maximum = PROGRAMS_MAXIMUM) {}

  /**
   * Reserves `count` programs, in the order of arrival. Resolves to the function that frees them, or to undefined if
   * `signal` aborts first.
   */
  reserve(count: number, signal: AbortSignal): Promise<(() => void) | undefined> {
    if (signal.aborted) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const leave = (): void => {
        this.waiters.delete(waiter);
        resolve(undefined);
        this.admitWaiters();
      };
      const admit = (): void => {
        signal.removeEventListener('abort', leave);
        resolve(() => this.free(count));
      };
      const waiter: Waiter = { count, admit };
      signal.addEventListener('abort', leave, { once: true });
      this.waiters.add(waiter);
      this.admitWaiters();
    });
  }

  private free(count: number): void {
    this.used -= count;
    this.admitWaiters();
  }

  private admitWaiters(): void {
    for (const waiter of this.waiters) {
      // A step with more servers than the maximum runs alone.
      if (this.used > 0 && this.used + waiter.count > this.maximum) return;
      this.waiters.delete(waiter);
      this.used += waiter.count;
      waiter.admit();
    }
  }
}
