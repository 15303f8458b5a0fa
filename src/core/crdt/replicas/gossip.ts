/**
 * Determines which replicas exchange messages in each round (a gossip protocol).
 *
 * The rounds follow Demers and others, "Epidemic algorithms for replicated database maintenance" (1987). The
 * peers follow the dissemination barrier of Hensgen, Finkel and Manber (1988), with the base `fanout + 1`. In
 * round k, replica i of n sends to the replicas i + j · base^k, for j from 1 to `fanout`, if that is less
 * than n. Each replica therefore sends and receives the same number of messages, and a change reaches all
 * replicas after {@link roundsToAll} rounds.
 *
 * The changes of one replica travel only along a tree of these paths. The path to a replica at distance d is
 * given by the digits of d in the base `fanout + 1`. Each replica therefore receives a change once, whatever
 * the first round is.
 */
import type { Member } from './members';

/** Number of peers that a replica sends to in a round. */
export const FANOUT = 3;
/** Length of a round, in ms. In a round, at most {@link FANOUT} others send to a replica. */
export const ROUND = 1000;

/** Returns the round at `now` (ms since 1970). All replicas with correct clocks are in the same round. */
export function roundAt(now: number): number {
  return Math.floor(now / ROUND);
}

/** Returns the number of rounds until a change has reached all `size` replicas. */
export function roundsToAll(size: number): number {
  let rounds = 0;
  for (let reached = 1; reached < size; reached *= FANOUT + 1) rounds += 1;
  return rounds;
}

/**
 * Returns the replicas that `self` sends to in `round`. `members` are all replicas, sorted, including `self`.
 * If `origin` is given and is a member, the result is for changes made by `origin`.
 */
export function peersIn(round: number, members: readonly Member[], self: Member, origin?: Member): Member[] {
  const size = members.length;
  const place = members.indexOf(self);
  if (size < 2 || place < 0) return [];
  const base = FANOUT + 1;
  const stride = base ** (round % roundsToAll(size));
  const root = origin === undefined ? -1 : members.indexOf(origin);
  const distance = root < 0 ? 0 : (place - root + size) % size;
  // The replica itself receives the change in this round. It forwards the change in the other rounds.
  if (Math.floor(distance / stride) % base !== 0) return [];
  const peers: Member[] = [];
  for (let step = 1; step <= FANOUT && distance + step * stride < size; step += 1) {
    peers.push(members[(place + step * stride) % size] as Member);
  }
  return peers;
}

/** Returns the member after `self`. If every replica equals its successor, all replicas are equal. */
export function successor(members: readonly Member[], self: Member): Member | undefined {
  const next = members[(members.indexOf(self) + 1) % members.length];
  return next === self ? undefined : next;
}
