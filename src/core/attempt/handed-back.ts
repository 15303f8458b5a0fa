import { isRecord } from '../values/json';
import { omitUndefined } from '../values/omit-undefined';
import { type Recorded, recordedField } from './recorded';
import type { Stored } from '../values/stored';

/** The outcome of an effect, or the record of a call's result. */
export type UnwrittenResult =
  | {
      readonly effect: { readonly action: string; readonly agent: string; readonly name: string };
      readonly outcome: Stored;
    }
  | { readonly record: string; readonly json: string };

/**
 * State that a stopping worker returns with an unfinished step. It is in the details of a `HandedBack`
 * failure. The interrupted attempt does not count, and the agent's checkpoint is kept.
 */
export interface HandedBack {
  /** Number of failed attempts before the interrupted one. */
  readonly attemptsUsed: number;
  readonly checkpoint?: unknown;
  /** Present if an attempt made recorded calls. */
  readonly called?: true;
  /** @internal Present if an attempt has written records. */
  readonly recorded?: Recorded;
  /** Present if a breaker refused the step, and the step has waited since. */
  readonly waited?: true;
  /** Time in ms that the step has waited for reserved budget to be released, or for a silent account. Default 0. */
  readonly held?: number;
  /** Number of hand-backs in a row because of retries that never began. Default 0. */
  readonly missed?: number;
  /** Number of times that a compensation has started again because a store was down. Default 0. */
  readonly outages?: number;
  /** Number of times in a row that the step got no permit from its throttle. Default 0. */
  readonly throttled?: number;
  /** @internal Results that the store has not accepted. The next attempt writes them first. */
  readonly unwritten?: readonly UnwrittenResult[];
}

/**
 * First detail of a `HandedBack` failure from a worker that could not decrypt the activity. The other details
 * are the request, if the worker could not read it, and the last heartbeat.
 */
export interface HandedBackUnread extends Pick<HandedBack, 'attemptsUsed' | 'held'> {
  readonly unread: true;
}

/** Returns the state that an activity's request has from earlier attempts. */
export function handedBackIn(request: unknown): HandedBack {
  return readHandedBack(isRecord(request) ? request['handedBack'] : undefined);
}

/** Combines the details of a {@link HandedBackUnread} failure. Returns undefined for any other details. */
export function unreadHandedBack([counts, request, heartbeat]: readonly unknown[]): HandedBack | undefined {
  if (!isRecord(counts) || counts['unread'] !== true) return undefined;
  const before = handedBackIn(request);
  const { attemptsUsed, held = before.held } = readHandedBack(counts);
  const last = isRecord(heartbeat) ? (heartbeat as Partial<HandedBack>) : before;
  const { checkpoint, called } = last;
  return {
    attemptsUsed: before.attemptsUsed + attemptsUsed,
    ...omitUndefined({ checkpoint, called, held, unwritten: before.unwritten }),
    ...recordedField(last),
  };
}

/** Returns true for the details with which a model agent starts its limits again. */
export function hasProgressed(details: unknown): boolean {
  return isRecord(details) && details['progressed'] === true;
}

/** Reads the details of a `HandedBack` failure. */
export function readHandedBack(details: unknown): HandedBack {
  if (!isRecord(details) || typeof details['attemptsUsed'] !== 'number') return { attemptsUsed: 0 };
  return handedBackOf(details as unknown as HandedBack);
}

/** Returns the fields for the next attempt from a failure, an event or a state. */
export function handedBackOf({
  attemptsUsed,
  checkpoint,
  called,
  recorded,
  held,
  missed,
  outages,
  throttled,
  unwritten,
}: HandedBack): HandedBack {
  return {
    attemptsUsed,
    ...omitUndefined({ checkpoint }),
    ...(called === true ? { called } : {}),
    ...omitUndefined({ recorded, held, missed, outages, throttled, unwritten }),
  };
}
