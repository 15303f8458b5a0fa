// A leader's lease against a simulated server, in virtual time. Requests and answers are delayed or lost.
import * as fc from 'fast-check';
import {
  DEFAULT_LEASE,
  LEASE_RETRY_INTERVAL,
  heartbeatsPerMonth,
  renewalInterval,
} from '../../../src/core/election/election';
import { Lease, type Renewal } from '../../../src/workers/election/lease';

const MINUTE = 60_000;
/** Interval in ms at which the simulation compares the leader with the server. */
const TICK = 100;

/** The fate of one renewal. The delays of the request and of its answer are in ms. */
interface Trip {
  readonly request: number;
  readonly answer: number;
  readonly loses?: 'request' | 'answer' | undefined;
}

const QUICK: Trip = { request: 1, answer: 1 };
const wait = (time: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, time));

class Term {
  readonly lease: Lease;
  renewals = 0;
  private heardAt = Date.now();

  /** `trips`: the fates of the first renewals. The later ones are quick. */
  constructor(
    private readonly duration: number,
    private readonly trips: readonly Trip[],
  ) {
    this.lease = new Lease({
      renew: () => this.renew(),
      duration,
      interval: renewalInterval(duration),
      retryInterval: LEASE_RETRY_INTERVAL,
      now: () => Date.now(),
    });
    void this.lease.begin();
  }

  /** True if the server may have granted the next term. */
  get hasExpired(): boolean {
    return Date.now() - this.heardAt >= this.duration;
  }

  private async renew(): Promise<Renewal> {
    const { request, answer, loses } = this.trips[this.renewals] ?? QUICK;
    this.renewals += 1;
    await wait(request);
    if (loses === 'request') throw new Error('unavailable');
    const renewal = this.hasExpired ? 'gone' : 'held';
    if (renewal === 'held') this.heardAt = Date.now();
    await wait(answer);
    if (loses === 'answer') throw new Error('unavailable');
    return renewal;
  }
}

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('a leader never holds a lease that has expired on the server', async () => {
  const trip = fc.record({
    request: fc.nat(2000),
    answer: fc.nat(2000),
    loses: fc.constantFrom(undefined, 'request', 'answer'),
  });
  const lease = fc.constantFrom(1500, 2500, DEFAULT_LEASE, 10_000);
  await fc.assert(
    fc.asyncProperty(lease, fc.array(trip, { maxLength: 5 }), async (duration, trips) => {
      const term = new Term(duration, [QUICK, ...trips]);
      let overlaps = false;
      for (let time = 0; time < 4 * duration; time += TICK) {
        await jest.advanceTimersByTimeAsync(TICK);
        overlaps ||= term.lease.held() && term.hasExpired;
      }
      term.lease.release();
      expect(overlaps).toBe(false);
    }),
    { numRuns: 50 },
  );
});

test('the default lease costs at most 25 heartbeats per minute, as its price says', async () => {
  const term = new Term(DEFAULT_LEASE, []);
  await jest.advanceTimersByTimeAsync(MINUTE);
  expect(term.lease.held()).toBe(true);
  expect(term.renewals).toBeLessThanOrEqual(25);
  expect(term.renewals).toBe(Math.ceil(heartbeatsPerMonth() / (30 * 24 * 60)));
});

const LOST: Trip = { ...QUICK, loses: 'request' };

describe.each([1500, DEFAULT_LEASE])('a lease of %d ms', (duration) => {
  test.each<[string, Trip[]]>([
    ['three lost renewals in a row', [LOST, LOST, LOST]],
    ['a renewal that takes over a second', [{ request: 1100, answer: 1 }]],
  ])('survives %s', async (_title, trips) => {
    const term = new Term(duration, [QUICK, ...trips]);
    await jest.advanceTimersByTimeAsync(3 * duration);
    expect(term.lease.held()).toBe(true);
  });
});
