import type {
  ActivitySlotInfo,
  CustomSlotSupplier,
  SlotPermit,
  SlotReserveContext,
} from '@temporalio/worker';
import { SlotWaiters } from '../slots/slot-waiters';
import type { StoreGate } from '../outages/store-gate';

/**
 * Activity slots that can be closed, so that the worker stops polling. Closing does not abort a running poll,
 * because Temporal would lose a task that it has already assigned to that poll.
 */
export class GatedSlots implements CustomSlotSupplier<ActivitySlotInfo> {
  readonly type = 'custom';
  private isOpen = false;
  private reserved = 0;
  private readonly waiters = new SlotWaiters();

  /** `maximum`: number of slots. `storeGate` must be open too. */
  constructor(
    private readonly maximum: number,
    private readonly storeGate?: StoreGate,
  ) {
    storeGate?.onOpen(() => this.waiters.wake());
  }

  open(): void {
    this.isOpen = true;
    this.waiters.wake();
  }

  close(): void {
    this.isOpen = false;
  }

  /** Resolves when the worker may poll. Rejects if `signal` aborts before that. */
  reserveSlot(_context: SlotReserveContext, signal: AbortSignal): Promise<SlotPermit> {
    return this.waiters.waitFor(signal, () => this.tryReserveSlot());
  }

  tryReserveSlot(): SlotPermit | null {
    if (!this.isOpen || this.storeGate?.isOpen === false || this.reserved >= this.maximum) return null;
    this.reserved += 1;
    return {};
  }

  markSlotUsed(): void {
    // A slot already counts as used when it is reserved.
  }

  releaseSlot(): void {
    this.reserved -= 1;
    this.waiters.wake();
  }
}
