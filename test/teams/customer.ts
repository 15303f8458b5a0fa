/** The data for which bookings compete. Each undo finds its own effect by its key, as the manual asks. */
import type { Change } from './ledger';

export interface Customer {
  /** A booking overwrites it with its receipt, and the undo restores the earlier value. */
  readonly plan: string;
  /** A booking takes it if it is free, and the undo of that booking frees it. */
  readonly seat: string;
}

const FREE = 'free';

/** Returns a new customer after the changes. */
export function applyChanges(changes: readonly Change[]): Customer {
  const earlierPlans = new Map<string, string>();
  let plan = FREE;
  let seat = FREE;
  for (const { type, booking } of changes) {
    if (type === 'booked') {
      earlierPlans.set(booking.key, plan);
      plan = booking.by;
      if (seat === FREE) seat = booking.by;
    }
    if (type === 'undone') {
      plan = earlierPlans.get(booking.key) ?? plan;
      if (seat === booking.by) seat = FREE;
    }
  }
  return { plan, seat };
}
