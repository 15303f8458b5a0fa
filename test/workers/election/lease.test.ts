// Unit tests. The test controls the clock, but timers are real.
import { Lease, type Renewal } from '../../../src/workers/election/lease';

const DURATION = 1500;

/** Lease whose renewals wait until the test answers them. */
class Bench {
  now = 0;
  readonly timeouts: number[] = [];
  private readonly waiting: { resolve: (renewal: Renewal) => void; reject: (error: Error) => void }[] = [];
  readonly lease = new Lease({
    renew: (timeout) => {
      this.timeouts.push(timeout);
      return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
    },
    duration: DURATION,
    interval: 1,
    retryInterval: 1,
    now: () => this.now,
  });

  /** Resolves to the next renewal that is sent. */
  async sent() {
    for (;;) {
      const next = this.waiting.shift();
      if (next !== undefined) return next;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }
}

let bench: Bench;

beforeEach(async () => {
  bench = new Bench();
  const begun = bench.lease.begin();
  (await bench.sent()).resolve('held');
  await begun;
  bench.timeouts.splice(0);
});

afterEach(() => bench.lease.release());

test.each([
  ['handOver', 'handOver'],
  ['gone', 'lost'],
] as const)('a lease is never held if the server first answers %s', async (renewal, end) => {
  const { lease, sent } = fresh();
  expect(lease.held()).toBe(false);
  const begun = lease.begin();
  (await sent()).resolve(renewal);
  await begun;
  expect(lease.held()).toBe(false);
  await expect(lease.ended).resolves.toBe(end);
});

test('a lease whose first renewal fails is not held', async () => {
  const { lease, sent } = fresh();
  const begun = lease.begin();
  (await sent()).reject(new Error('unavailable'));
  await begun;
  expect(lease.held()).toBe(false);
  lease.release();
});

function fresh() {
  const another = new Bench();
  return { lease: another.lease, sent: () => another.sent() };
}

test('a renewal is valid from its sending, not from its answer', async () => {
  bench.now = 300;
  const renewal = await bench.sent();
  bench.now = 1400;
  renewal.resolve('held');
  await bench.sent();
  bench.now = 300 + DURATION - 1;
  expect(bench.lease.held()).toBe(true);
  bench.now = 300 + DURATION;
  expect(bench.lease.held()).toBe(false);
});

test('a renewal cannot take longer than the lease', async () => {
  bench.now = 600;
  await bench.sent();
  expect(bench.timeouts).toEqual([DURATION - 600]);
});

test('a process that was paused beyond its lease no longer holds it, even before an answer', async () => {
  const renewal = await bench.sent();
  bench.now = DURATION;
  expect(bench.lease.held()).toBe(false);
  await expect(bench.lease.ended).resolves.toBe('lost');
  renewal.resolve('held');
  await Promise.resolve();
  expect(bench.lease.held()).toBe(false);
});

test('failed renewals are repeated until the end of the lease', async () => {
  (await bench.sent()).reject(new Error('unavailable'));
  (await bench.sent()).reject(new Error('unavailable'));
  const third = await bench.sent();
  bench.now = 1000;
  third.resolve('held');
  await bench.sent();
  expect(bench.lease.held()).toBe(true);
  bench.now = DURATION;
  await expect(bench.lease.ended).resolves.toBe('lost');
});

test.each([
  ['handOver', 'handOver'],
  ['gone', 'lost'],
] as const)('a renewal answered %s ends the lease: %s', async (renewal, end) => {
  (await bench.sent()).resolve(renewal);
  await expect(bench.lease.ended).resolves.toBe(end);
  expect(bench.lease.held()).toBe(false);
});

test('one renewal is under way at a time', async () => {
  await bench.sent();
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(bench.timeouts).toHaveLength(1);
});

test('a released lease is not held, and is not renewed', async () => {
  (await bench.sent()).resolve('held');
  bench.lease.release();
  expect(bench.lease.held()).toBe(false);
  const { length } = bench.timeouts;
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(bench.timeouts).toHaveLength(length);
});
