/**
 * Finds writes that an agent's replica lost because the server was restored from a backup. The replica's
 * first write after the restore ends a pause. Offline replicas know how many writes there were before. If
 * that number is higher than the replica's own number at the start of the pause, the difference was lost.
 */
import type { CausalContext, ReplicaId } from '../causal-context';
import { nextCounter } from '../causal-context';
import { type LostBranch, type OwnCounter, ownCounters } from '../branch';
import type { ReplicaState } from '../replica';
import { jsonBytes } from '../../values/json';

/** A period in which a replica made no writes. */
export interface Pause {
  /** Number of the replica's writes before the pause. */
  readonly after: number;
  /** Time of the next write, in ms since 1970. */
  readonly until: number;
  /** Length of the pause, in ms. */
  readonly ms: number;
  /** Values of the replica's own counters during the pause. */
  readonly counters: readonly OwnCounter[];
}

/** The writes of one replica, as it reports them. */
export interface WriterReport {
  readonly replica: ReplicaId;
  /** Number of the replica's writes. */
  readonly written: number;
  readonly counters: readonly OwnCounter[];
  readonly pauses: readonly Pause[];
}

/** The number of a replica's writes that the cadre knew at a given server time, in ms since 1970. */
export interface ObservedWrites {
  readonly written: number;
  readonly at: number;
}

/** Minimum length of a pause, in ms. A restore takes longer. */
const PAUSE_MINIMUM = 2000;
/** Maximum number and size, in bytes of JSON, of the pauses kept. The longest are kept. */
const PAUSES_KEPT = 64;
const PAUSES_MAXIMUM_BYTES = 64 * 1024;
/** Assumed clock difference between the server's machines, in ms. */
const CLOCKS_APART = 500;

/** Returns the pause that a write at `now` ends, or undefined if there was none. */
export function pauseBefore(
  replica: ReplicaState,
  wroteAt: number | undefined,
  now: number,
): Pause | undefined {
  const after = writtenBy(replica.context, replica.id);
  // States from earlier versions do not contain the time of the last write.
  const ms = wroteAt === undefined ? PAUSE_MINIMUM : now - wroteAt;
  if (after === 0 || ms < PAUSE_MINIMUM) return undefined;
  return { after, until: now, ms, counters: ownCounters(replica.knowledge, replica.id) };
}

export function withPause(pauses: readonly Pause[], pause: Pause): Pause[] {
  const all = [...pauses, pause];
  while (all.length > PAUSES_KEPT || jsonBytes(all) > PAUSES_MAXIMUM_BYTES) {
    const shortest = all.reduce((least, one) => (one.ms < least.ms ? one : least));
    all.splice(all.indexOf(shortest), 1);
  }
  return all;
}

/** Returns the number of writes by `replica` in `context`, up to the first missing one. */
export function writtenBy(context: CausalContext, replica: ReplicaId): number {
  return nextCounter(context, replica) - 1;
}

/** Returns the writes that `writer` must have lost according to `known`, or undefined if there are none. */
export function lostBranch(writer: WriterReport, known: ObservedWrites): LostBranch | undefined {
  const { replica, written, counters, pauses } = writer;
  const pause = pauses.find(({ until, after }) => until > known.at + CLOCKS_APART && after < known.written);
  if (pause !== undefined) return { replica, after: pause.after, counters: pause.counters };
  return known.written > written ? { replica, after: written, counters } : undefined;
}
