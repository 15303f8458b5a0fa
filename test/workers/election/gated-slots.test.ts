// Unit tests, without a worker.
import type { SlotReserveContext } from '@temporalio/worker';
import { GatedSlots } from '../../../src/workers/election/gated-slots';

const context = {} as SlotReserveContext;
const signal = () => new AbortController().signal;

/** Returns true if `promise` is still pending after all due callbacks have run. */
async function isOpen(promise: Promise<unknown>): Promise<boolean> {
  const open = Symbol('open');
  const later = new Promise((resolve) => setImmediate(() => resolve(open)));
  return (await Promise.race([promise, later])) === open;
}

test('a closed gate gives no slot, and an open one up to the maximum', () => {
  const slots = new GatedSlots(2);
  expect(slots.tryReserveSlot()).toBeNull();
  slots.open();
  expect([slots.tryReserveSlot(), slots.tryReserveSlot(), slots.tryReserveSlot()]).toEqual([{}, {}, null]);
});

test('a reservation waits for the gate to open', async () => {
  const slots = new GatedSlots(1);
  const reserved = slots.reserveSlot(context, signal());
  expect(await isOpen(reserved)).toBe(true);
  slots.open();
  await expect(reserved).resolves.toEqual({});
});

test('a reservation waits for a released slot, and for the gate if that has closed in the meantime', async () => {
  const slots = new GatedSlots(1);
  slots.open();
  slots.tryReserveSlot();
  const reserved = slots.reserveSlot(context, signal());
  expect(await isOpen(reserved)).toBe(true);
  slots.close();
  slots.releaseSlot();
  expect(await isOpen(reserved)).toBe(true);
  slots.open();
  await expect(reserved).resolves.toEqual({});
});

test('an aborted reservation rejects, and takes no slot', async () => {
  const slots = new GatedSlots(1);
  const giveUp = new AbortController();
  const reserved = slots.reserveSlot(context, giveUp.signal);
  giveUp.abort();
  await expect(reserved).rejects.toThrow(/aborted/);
  slots.open();
  expect(slots.tryReserveSlot()).toEqual({});
});
