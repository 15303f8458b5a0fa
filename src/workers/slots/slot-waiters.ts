import type { SlotPermit } from '@temporalio/worker';

/** Reservations that wait for a free slot. */
export class SlotWaiters {
  private readonly waiting = new Set<() => void>();

  /** Calls `reserve` now and after each {@link wake}, until it returns a slot. Rejects if `signal` aborts. */
  async waitFor(signal: AbortSignal, reserve: () => SlotPermit | null): Promise<SlotPermit> {
    for (;;) {
      signal.throwIfAborted();
      const permit = reserve();
      if (permit !== null) return permit;
      await this.change(signal);
    }
  }

  wake(): void {
    for (const wake of this.waiting) wake();
  }

  private change(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.waiting.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.waiting.add(wake);
      signal.addEventListener('abort', wake, { once: true });
    });
  }
}
