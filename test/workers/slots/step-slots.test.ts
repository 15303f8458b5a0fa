import { setImmediate as nextTurn } from 'node:timers/promises';
import type { SlotPermit, SlotReserveContext } from '@temporalio/worker';
import { RANGE_ACTIVITY } from '../../../src/core/naming/names';
import type { Load } from '../../../src/workers/slots/process-load';
import { StepSlots } from '../../../src/workers/slots/step-slots';

/** Uses slots as Temporal's worker does: it always waits for one more poll. */
class Poller {
  readonly polls: SlotPermit[] = [];
  readonly running: SlotPermit[] = [];
  readonly slots: StepSlots;
  report: ((load: Load) => void) | undefined;

  constructor(concurrency?: number) {
    this.slots = new StepSlots(concurrency, new Set(['chat']), (report) => {
      this.report = report;
      return () => (this.report = undefined);
    });
    void this.poll();
  }

  /** Offers `count` steps to the polls. Returns the number of running steps. */
  async offer(activityType: string, count = 2000): Promise<number> {
    await nextTurn();
    for (let left = count; left > 0 && this.polls.length > 0; left -= 1) {
      const permit = this.polls.shift() as SlotPermit;
      this.running.push(permit);
      this.slots.markSlotUsed({ permit, slotInfo: { type: 'activity', activityType } });
      await nextTurn();
    }
    return this.running.length;
  }

  async release(permits: SlotPermit[]): Promise<void> {
    for (const permit of permits.splice(0)) this.slots.releaseSlot({ permit });
    await nextTurn();
  }

  private async poll(): Promise<never> {
    const { signal } = new AbortController();
    for (;;) this.polls.push(await this.slots.reserveSlot({} as SlotReserveContext, signal));
  }
}

test('a worker takes 1,000 steps of model agents, and as many again when they have ended', async () => {
  const worker = new Poller();
  expect(await worker.offer('chat')).toBe(1000);
  await worker.release(worker.running);
  expect(await worker.offer('chat')).toBe(1000);
});

test('a worker takes 100 other steps, next to those of model agents', async () => {
  const worker = new Poller();
  await worker.offer('chat', 300);
  expect(await worker.offer('compile')).toBe(400);
  expect(worker.slots.tryReserveSlot()).toBeNull();
});

test.each([
  [50, 500],
  [500, 50],
  [60_000, 10],
])('with an event loop that is %i ms late, a worker takes %i steps', async (delay, count) => {
  const worker = new Poller();
  await worker.offer('chat', 5);
  await worker.offer('chat', 0);
  worker.report?.({ delay, isMemoryLow: false });
  // The worker has five steps and seven polls.
  expect(await worker.offer('chat')).toBe(Math.max(count, 12));
  await worker.release(worker.running);
  expect(await worker.offer('chat')).toBe(count);
  worker.report?.({ delay: 0, isMemoryLow: false });
  expect(await worker.offer('chat')).toBe(1000);
});

test('a worker with little memory takes 100 steps of model agents', async () => {
  const worker = new Poller();
  await worker.offer('chat', 20);
  worker.report?.({ delay: 0, isMemoryLow: true });
  expect(await worker.offer('chat')).toBe(100);
});

test.each([
  [1, 'chat'],
  [50, 'chat'],
  [300, 'compile'],
])('a concurrency of %i is the number of steps of %s, whatever the load', async (concurrency, agent) => {
  const worker = new Poller(concurrency);
  expect(await worker.offer(agent)).toBe(concurrency);
  expect(worker.report).toBeUndefined();
});

test('a worker opens more polls while steps arrive, and returns to two when polls stay empty', async () => {
  const worker = new Poller();
  await worker.offer('chat', 0);
  expect(worker.polls).toHaveLength(2);
  await worker.offer('chat', 20);
  expect(worker.polls).toHaveLength(10);
  await worker.release(worker.running);
  await worker.release(worker.polls);
  expect(worker.polls).toHaveLength(2);
  expect(worker.report).toBeUndefined();
});

test('a worker takes all ranges that it is offered, with two polls', async () => {
  const worker = new Poller();
  await worker.offer('chat', 20);
  expect(await worker.offer(RANGE_ACTIVITY, 20)).toBe(40);
  expect(worker.polls).toHaveLength(2);
});
