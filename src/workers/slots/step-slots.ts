/**
 * The activity slots of one task queue. They decide when a worker asks Temporal for another step.
 *
 * 1. With a `concurrency`, the worker has exactly that many slots.
 * 2. Otherwise it has up to 1,000. At most 100 of them run other work than model agents, which mostly wait.
 *    A slot counts as other work until its step is known, because a poll can return any step.
 * 3. The later the event loop, the fewer slots there are, but at least 10. Running steps keep their slots.
 * 4. Temporal gives a task to the oldest open poll. A worker therefore keeps only two polls open unless steps
 *    arrive, so that workers take turns with the ranges of a batch.
 * 5. A worker that cannot reach its store has no free slot.
 */
import type {
  ActivitySlotInfo,
  CustomSlotSupplier,
  SlotMarkUsedContext,
  SlotPermit,
  SlotReleaseContext,
  SlotReserveContext,
} from '@temporalio/worker';
import { RANGE_ACTIVITY } from '../../core/naming/names';
import type { StoreGate } from '../outages/store-gate';
import { CONCURRENCY } from '../worker-options';
import { type Load, type WatchLoad, watchLoad } from './process-load';
import { SlotWaiters } from './slot-waiters';

const SLOTS_MINIMUM = 10;
const SLOTS_MAXIMUM = 1000;
/** Delay of the event loop in ms up to which the worker has all slots. Twice the delay leaves half of them. */
const HARMLESS_DELAY = 25;
const POLLS_MINIMUM = 2;
/** The SDK's own limit. */
const POLLS_MAXIMUM = 10;
const NO_LOAD: Load = { delay: 0, isMemoryLow: false };

export class StepSlots implements CustomSlotSupplier<ActivitySlotInfo> {
  readonly type = 'custom';
  private reserved = 0;
  /** Slots that run a step of `waitingAgents`. */
  private readonly waitingSteps = new Set<SlotPermit>();
  /** Slots whose poll is open. */
  private readonly polls = new Set<SlotPermit>();
  private pollLimit = POLLS_MINIMUM;
  private gate: StoreGate | undefined;
  private load = NO_LOAD;
  private stopWatching: (() => void) | undefined;
  private readonly waiters = new SlotWaiters();

  /** `waitingAgents`: names of the agents whose steps mostly wait for a model. */
  constructor(
    private readonly concurrency: number | undefined,
    private readonly waitingAgents: ReadonlySet<string>,
    private readonly watch: WatchLoad = watchLoad,
  ) {}

  /** Gives out slots only while `gate` is open. */
  behind(gate: StoreGate | undefined): this {
    this.gate = gate;
    gate?.onOpen(() => this.waiters.wake());
    return this;
  }

  /** Resolves when the worker may open another poll. Rejects if `signal` aborts before that. */
  reserveSlot(_context: SlotReserveContext, signal: AbortSignal): Promise<SlotPermit> {
    return this.waiters.waitFor(signal, () => {
      const permit = this.polls.size < this.pollLimit ? this.tryReserveSlot() : null;
      if (permit !== null) this.polls.add(permit);
      return permit;
    });
  }

  /** Reserves a slot for an eager start, which needs no poll. */
  tryReserveSlot(): SlotPermit | null {
    if (!this.hasFreeSlot()) return null;
    this.reserved += 1;
    this.updateWatch();
    return {};
  }

  markSlotUsed({ permit, slotInfo: { activityType } }: SlotMarkUsedContext<ActivitySlotInfo>): void {
    if (this.waitingAgents.has(activityType)) this.waitingSteps.add(permit);
    if (this.polls.delete(permit))
      this.pollLimit =
        activityType === RANGE_ACTIVITY ? POLLS_MINIMUM : Math.min(POLLS_MAXIMUM, this.pollLimit + 1);
    this.waiters.wake();
  }

  releaseSlot({ permit }: SlotReleaseContext<ActivitySlotInfo>): void {
    this.reserved -= 1;
    this.waitingSteps.delete(permit);
    // The poll has ended without a task.
    if (this.polls.delete(permit)) this.pollLimit = Math.max(POLLS_MINIMUM, this.pollLimit - 1);
    this.updateWatch();
    this.waiters.wake();
  }

  private hasFreeSlot(): boolean {
    const { concurrency, reserved, load } = this;
    if (this.gate?.isOpen === false) return false;
    if (concurrency !== undefined) return reserved < concurrency;
    if (reserved < SLOTS_MINIMUM) return true;
    if (reserved - this.waitingSteps.size >= CONCURRENCY) return false;
    if (load.isMemoryLow && reserved >= CONCURRENCY) return false;
    return reserved < SLOTS_MAXIMUM * (HARMLESS_DELAY / Math.max(HARMLESS_DELAY, load.delay));
  }

  /** Watches the load only while it matters, so that an idle worker has no timer. */
  private updateWatch(): void {
    if (this.concurrency === undefined && this.reserved >= SLOTS_MINIMUM) {
      this.stopWatching ??= this.watch((load) => {
        this.load = load;
        this.waiters.wake();
      });
      return;
    }
    this.stopWatching?.();
    this.stopWatching = undefined;
  }
}
