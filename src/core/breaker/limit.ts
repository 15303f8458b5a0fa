/**
 * Learns how many concurrent calls a provider accepts. It uses the calls that the provider rejected with
 * status 429 and no time to wait. Pure. Times are in ms, by the clock of the events.
 *
 * 1. While there is a limit, every call of all workers needs a slot. The number of slots never exceeds the
 *    limit.
 * 2. A rejected call lowers the limit to the number of calls that continue.
 * 3. If calls wait and none was rejected for {@link STEADY_DURATION}, the limit rises by one, then by 2, 4, 8 and
 *    so on until a call is rejected. Before each rise, as many calls succeed as the limit allows.
 * 4. The limit ends if no call has been rejected for {@link LIMIT_DURATION}.
 */
import { backoff } from '../time/backoff';

/** Permission for one call: a probe, or a call within a {@link Limit}. */
export interface Permit {
  readonly id: string;
  readonly grantedAt: number;
  /**
   * The worker that has the permit, and the number of the report that requested it. Absent if the worker did
   * not identify itself.
   */
  readonly to?: { readonly worker: string; readonly turn: number };
}

export interface Limit {
  /** Maximum number of concurrent calls of all workers. At least 1. */
  readonly calls: number;
  readonly slots: readonly Permit[];
  /** Time of the last rejected call. */
  readonly turnedAwayAt: number;
  /** Number of consecutive calls that were rejected although no other call was running. */
  readonly alone: number;
  /** Number of successful calls since the limit changed. */
  readonly well: number;
  /** The last rise of the limit. Absent if a call has been rejected since. */
  readonly rise?: number;
  /** The average duration of a call. */
  readonly duration: number;
  /** Time at which the last waiting call should ask again. */
  readonly next: number;
}

const LIMIT_DURATION = 5 * 60 * 1000;
/** Time in ms without a rejected call after which the limit rises. */
const STEADY_DURATION = 5000;
/** Assumed duration before any call has ended, in ms. */
const FIRST_DURATION = 1000;
/** Weight of the latest call in the average. */
const WEIGHT = 0.3;
/**
 * A slot is freed if its call takes this many times longer than the average, because its worker may be gone.
 */
const LATE = 5;
const LATE_MINIMUM = 30_000;
/** Pauses in ms while the provider accepts no calls at all. */
const PAUSE_MINIMUM = 1000;
const PAUSE_MAXIMUM = 60_000;
/** Maximum time in ms before a waiting call asks again. */
const WAIT_MAXIMUM = 30_000;

/** Returns `limit` at the time `at`, without expired slots, or undefined if the limit has ended. */
export function currentLimit(limit: Limit | undefined, at: number): Limit | undefined {
  if (limit === undefined || at >= limit.turnedAwayAt + LIMIT_DURATION) return undefined;
  const late = Math.max(LATE_MINIMUM, LATE * limit.duration);
  const slots = limit.slots.filter(({ grantedAt }) => at < grantedAt + late);
  return slots.length === limit.slots.length ? limit : { ...limit, slots };
}

/** Returns the limit after a rejected call. `beside`: number of the worker's other calls that continued. */
export function turnedAway(limit: Limit | undefined, at: number, beside: number): Limit {
  const { rise: _rise, ...known } = limit ?? {
    slots: [],
    alone: 0,
    duration: FIRST_DURATION,
    next: at,
    calls: Infinity,
  };
  const others = Math.max(beside, known.slots.length);
  return {
    ...known,
    calls: Math.max(1, Math.min(known.calls, others)),
    turnedAwayAt: at,
    alone: others === 0 ? known.alone + 1 : known.alone,
    well: 0,
  };
}

/** Returns the pause for all callers after a rejected call, or 0 if the provider accepts other calls. */
export function pauseOf({ alone }: Limit): number {
  return backoff(alone, PAUSE_MINIMUM, PAUSE_MAXIMUM);
}

/** Frees the slot of `permit`. `well`: true if its call succeeded. */
export function slotEnded(limit: Limit, at: number, permit: string, well: boolean): Limit {
  const slot = limit.slots.find(({ id }) => id === permit);
  if (slot === undefined) return limit;
  const free = { ...limit, slots: limit.slots.filter((one) => one !== slot) };
  if (!well) return free;
  const duration = limit.duration + WEIGHT * (at - slot.grantedAt - limit.duration);
  const successes = limit.well + 1;
  const now = { ...free, duration, alone: 0, well: successes };
  const isSteady = limit.rise !== undefined || at >= limit.turnedAwayAt + STEADY_DURATION;
  if (!isSteady || successes < limit.calls || at >= limit.next) return now;
  const rise = 2 * (limit.rise ?? 0.5);
  const calls = limit.calls + rise;
  return { ...now, well: 0, rise, calls, next: at + ((limit.next - at) * limit.calls) / calls };
}

/** Returns `limit` after `waiting` calls got no slot. Each has a time at which it should ask again. */
export function queued(limit: Limit, at: number, waiting: number): Limit {
  return { ...limit, next: Math.max(at, limit.next) + waiting * spacing(limit) };
}

/**
 * Returns the time in ms after which each of the last `waiting` calls should ask again. See {@link queued}.
 */
export function waitsOf(limit: Limit, at: number, waiting: number): number[] {
  const first = limit.next - waiting * spacing(limit);
  return Array.from({ length: waiting }, (_, index) =>
    Math.min(WAIT_MAXIMUM, Math.max(0, first + (index + 1) * spacing(limit) - at)),
  );
}

function spacing({ duration, calls }: Limit): number {
  return duration / calls;
}
