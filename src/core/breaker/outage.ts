/**
 * Detects an outage that only a few steps notice. By default, a step's retries do not count in a breaker's window, so a
 * few bad requests cannot stop other steps. But a few steps in a real outage look the same, and must not fail.
 *
 * 1. An outage begins if the failed retries would have opened the breaker, and no call has succeeded since the first.
 * 2. The breaker stays closed. Only the steps that have failed wait, and their tries use no attempt.
 * 3. The outage ends with the next successful call, or after {@link OUTAGE_MAXIMUM}. Bad requests then fail.
 */
import type { BreakerSettings } from './settings';
import { type CallGroup, EMPTY_WINDOW, type Window, addCalls, currentWindow, plus } from './window';

/** The retries that have failed since the last successful call. Times are in ms. */
export interface FailedRetries {
  readonly firstAt: number;
  readonly window: Window;
  /** Start of the outage. Absent if there is none. */
  readonly outageAt?: number;
}

/** Longest outage in ms. Without any other call, bad requests would otherwise wait forever. */
export const OUTAGE_MAXIMUM = 60 * 60 * 1000;
/** Longest wait in ms between two tries. A closed breaker's workflow ends after 10 minutes without a report. */
const WAIT_MAXIMUM = 5 * 60 * 1000;

/** Adds `count` retries that have failed at the time `at`. `counted`: the breaker's window. */
export function addFailedRetries(
  before: FailedRetries | undefined,
  { count, at }: { readonly count: number; readonly at: number },
  counted: Window,
  settings: BreakerSettings,
): FailedRetries {
  if (before !== undefined && measureOutage(before, at) !== undefined) return before;
  const isNew = before === undefined || before.outageAt !== undefined;
  const { firstAt, window: earlier } = isNew ? { firstAt: at, window: EMPTY_WINDOW } : before;
  const group = { calls: count, failures: count, slow: 0, beganAt: at, endedAt: at };
  const window = addCalls(earlier, group, settings.window, at);
  const { calls, failures } = plus(window, currentWindow(counted, settings.window, at));
  const isOutage = failures >= settings.minimumCalls && failures / calls >= settings.failureRate;
  return isOutage ? { firstAt, window: EMPTY_WINDOW, outageAt: at } : { firstAt, window };
}

/** Returns true if one of `calls` has succeeded after the first failed retry. Workers report successes late. */
export function showsRecovery({ firstAt }: FailedRetries, { calls, failures, endedAt }: CallGroup): boolean {
  return calls > failures && endedAt >= firstAt;
}

/** Returns the duration of the outage so far in ms, or undefined if there is none. */
export function measureOutage(retries: FailedRetries | undefined, at: number): number | undefined {
  const duration = at - (retries?.outageAt ?? -Infinity);
  return duration < OUTAGE_MAXIMUM ? duration : undefined;
}

/** Returns the wait in ms of a failed step after `duration` ms of an outage. It doubles, like the cooldown. */
export function chooseOutageWait(duration: number, { cooldown, cooldownMax }: BreakerSettings): number {
  return Math.min(WAIT_MAXIMUM, cooldownMax, Math.max(cooldown, duration));
}
