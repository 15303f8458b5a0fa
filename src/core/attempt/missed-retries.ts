/**
 * Keeps retries that never began from using up a step's attempts. The server counts an attempt as soon as it gives
 * it to an open poll, and the polls of a frozen worker stay open for a minute.
 *
 * 1. Before a retry begins, its worker writes the retry's number into a heartbeat, and waits for the server.
 * 2. If Temporal has counted more attempts than have begun, the activity ends as `HandedBack`, and the workflow
 *    schedules it again with the true count. The next worker that gets it does this, or the workflow if Temporal
 *    has no attempt left.
 * 3. The first attempt always counts, since it does not wait for the server.
 */
import { type HandedBack, handedBackIn, handedBackOf } from './handed-back';
import { isRecord } from '../values/json';
import type { ResolvedCompensation } from './policy';
import type { ActRequest } from '../task/activity-payloads';

export type CountedRequest = Pick<ActRequest, 'attemptsAllowed' | 'handedBack'>;

/** After this many hand-backs in a row, every attempt counts. Workers of earlier versions report no retries. */
const MISSED_MAXIMUM = 10;

/** Returns the field `attemptsAllowed` for a request. Policies that earlier versions stored count every attempt. */
export function allowedAttempts(
  { defaults, retry }: Pick<ResolvedCompensation, 'defaults' | 'retry'>,
  handedBack: HandedBack | undefined,
): Pick<CountedRequest, 'attemptsAllowed'> {
  const counts =
    defaults !== undefined && retry.maximumAttempts > 1 && (handedBack?.missed ?? 0) < MISSED_MAXIMUM;
  return counts ? { attemptsAllowed: retry.maximumAttempts } : {};
}

/**
 * Returns the progress of an activity, with the attempts that have begun. `heartbeat`: the details of its last
 * heartbeat, if there was one. `isFirst`: true if Temporal has given no earlier attempt to a worker.
 */
export function begunAttempts(request: unknown, heartbeat: unknown, isFirst = false): HandedBack {
  const before = handedBackIn(request);
  const last = (isRecord(heartbeat) ? heartbeat : before) as Partial<HandedBack> & {
    readonly begun?: number;
  };
  const attemptsUsed = last.begun ?? Math.max(isFirst ? 0 : 1, before.attemptsUsed);
  return { ...handedBackOf({ ...before, ...last, attemptsUsed }), missed: (before.missed ?? 0) + 1 };
}

/**
 * Returns the progress with which an activity continues after Temporal's last attempt has timed out. Returns
 * undefined if all its attempts have begun.
 */
export function afterLastTimeout(request: unknown, heartbeat: unknown): HandedBack | undefined {
  const { attemptsAllowed = 0 } = (request ?? {}) as CountedRequest;
  const begun = begunAttempts(request, heartbeat);
  return begun.attemptsUsed < attemptsAllowed ? begun : undefined;
}
