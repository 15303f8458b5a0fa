/**
 * Takes back saved operations with new ones, so replicas converge as after any other write.
 *
 * 1. A counter gets the opposite change.
 * 2. A key loses the saved write if nothing has replaced it. If that empties the key, the values before return.
 * 3. A value that returns has a new dot, but its original time. So it loses against later writes, and the reversal
 *    of the save that wrote it still recognises it.
 * 4. If the save of a returning value was undone earlier, its reversal is applied again. So the order does not matter.
 * 5. Removals, logs and grow-only types are never reversed.
 */
import { canonicalJson } from '../values/json';
import { elementKey, isRemoval } from './collection';
import type { HybridTime } from './hybrid-clock';
import { type Knowledge, type Place, join, noKnowledge, repeatWrite } from './knowledge';
import { type Operation, type ReplicaState, keepsConcurrent } from './replica';
import { type Sibling, isSameDot, newest, valueOf } from './sibling';

export type Reversal = CounterReversal | KeyReversal;

type CounterReversal = Place & { readonly by: number };

export interface KeyReversal extends Place {
  readonly key: string;
  /** The dots and times of the saved writes. Their values are null. */
  readonly written: readonly Sibling[];
  /**
   * The values that return if the key becomes empty: those that these writes replaced, and the newest one that stayed.
   * If that one was undone first, it leads to the values that it had replaced.
   */
  readonly replaced: readonly Sibling[];
  /** Present if all restored copies of a write go. Two undos can each restore it. Earlier releases remove one copy. */
  readonly allCopies?: true;
}

/** Returns true if an undo takes the operation back. */
export function isReversible(operation: Operation): boolean {
  return operation.type === 'pnCounter' || (!isRemoval(operation) && keyOf(operation) !== undefined);
}

/** Returns one text for all operations on the same key. Undefined if the operation has no key to reverse. */
export function addressOf(one: Operation | KeyReversal): string | undefined {
  const key = 'written' in one ? one.key : keyOf(one);
  return key === undefined ? undefined : JSON.stringify([one.type, one.name, key]);
}

export function keyOf(operation: Operation): string | undefined {
  if (isRemoval(operation)) return operation.remove;
  if ('add' in operation) return operation.type === 'orSet' ? elementKey(operation.add) : undefined;
  if ('set' in operation) return operation.set;
  return 'assign' in operation ? '' : undefined;
}

/** Returns the reversal of each counter that `operations` change in total. */
export function reverseCounters(operations: readonly Operation[]): Reversal[] {
  const sums = new Map<string, number>();
  for (const one of operations)
    if (one.type === 'pnCounter' && 'by' in one) sums.set(one.name, (sums.get(one.name) ?? 0) - one.by);
  return [...sums].flatMap(([name, by]) => (by === 0 ? [] : [{ type: 'pnCounter', name, by }]));
}

/** Call it before `operations` are applied to `replica`. The returned function then lists the reversals of their keys. */
export function trackKeys(replica: ReplicaState, operations: readonly Operation[]): () => KeyReversal[] {
  const keys = new Map<string, Place & { key: string; before: readonly Sibling[]; isForgotten: boolean }>();
  for (const operation of operations) {
    const [address, key] = [addressOf(operation), keyOf(operation)];
    if (address === undefined || key === undefined) continue;
    const { type, name } = operation;
    const before = replica.entries(operation).get(key) ?? [];
    const isForgotten = isRemoval(operation) || keys.get(address)?.isForgotten === true;
    keys.set(address, { type, name, key, before, isForgotten });
  }
  return () =>
    [...keys.values()].flatMap(({ before, isForgotten, ...at }) => {
      const after = replica.entries(at).get(at.key) ?? [];
      const written = without(after, before).map(withoutValue);
      if (written.length === 0) return [];
      const replaced = without(before, after);
      const stayed = keepsConcurrent(at) ? without(before, replaced) : [];
      if (stayed.length > 0) replaced.push(newest(stayed));
      return [{ ...at, written, replaced: isForgotten ? [] : replaced }];
    });
}

/** Orders the reversals of several saves, so that the last write of each key is taken back first. */
export function newestFirst<One extends Reversal>(reversals: readonly One[]): One[] {
  const timeOf = (one: Reversal): HybridTime =>
    'written' in one && one.written[0] !== undefined ? timeOfWrite(one.written[0]) : [0, 0];
  return reversals.toSorted((a, b) => timeOf(b)[0] - timeOf(a)[0] || timeOf(b)[1] - timeOf(a)[1]);
}

/**
 * Returns the reversals to apply together so that `own` restores no value of an undone save: those of the undone saves,
 * and those of `own` under the same keys. Returns none if there is no such value. `findUndone` returns the reversal of
 * a write that `later` has replaced, or undefined if that write is not undone.
 */
export async function chainReversals<One extends KeyReversal>(
  own: readonly One[],
  findUndone: (writes: readonly (readonly [later: One, write: Sibling])[]) => Promise<(One | undefined)[]>,
): Promise<One[]> {
  const identify = (one: One, write: Sibling): string => JSON.stringify([addressOf(one), timeOfWrite(write)]);
  const seen = new Set(own.flatMap((one) => one.written.map((write) => identify(one, write))));
  const isNew = (id: string): boolean => !seen.has(id) && Boolean(seen.add(id));
  const earlier = new Map<string, One>();
  for (let level = own; level.length > 0;) {
    const writes = level.flatMap((one) =>
      one.replaced.filter((write) => isNew(identify(one, write))).map((write) => [one, write] as const),
    );
    level = (await findUndone(writes)).filter((one) => one !== undefined);
    for (const one of level) earlier.set(JSON.stringify([addressOf(one), one.written]), one);
  }
  const addresses = new Set([...earlier.values()].map(addressOf));
  return newestFirst([...own.filter((one) => addresses.has(addressOf(one))), ...earlier.values()]);
}

/** Applies the reversals in order at `now` (ms since 1970), and returns their delta. */
export function applyReversals(
  replica: ReplicaState,
  reversals: readonly Reversal[],
  now: number,
): Knowledge {
  const delta = noKnowledge('keys');
  for (const reversal of reversals) {
    const { type, name } = reversal;
    const deltas =
      'written' in reversal
        ? reverseKey(replica, reversal, now)
        : [replica.apply({ type, name, by: reversal.by }, now)];
    for (const one of deltas) if (one !== undefined) join(delta, one);
  }
  return delta;
}

function reverseKey(replica: ReplicaState, reversal: KeyReversal, now: number): Knowledge[] {
  const { key, written, replaced } = reversal;
  const present = replica.entries(reversal).get(key) ?? [];
  const find = (one: Sibling): Sibling | undefined =>
    present.find((other) => isSameDot(one, other)) ?? present.find((other) => isSameTime(one, other));
  const found = written.map(find).filter((one) => one !== undefined);
  const isCopy = (one: Sibling): boolean =>
    found.some(
      (other) =>
        !written.some((write) => isSameDot(write, other)) &&
        isSameTime(one, other) &&
        canonicalJson(valueOf(one)) === canonicalJson(valueOf(other)),
    );
  const own = reversal.allCopies ? present.filter((one) => found.includes(one) || isCopy(one)) : found;
  if (own.length === 0) return [];
  const removal = replica.write(reversal, { replaces: [[key, own]] }, now);
  const restore = (one: Sibling): Knowledge =>
    replica.write(reversal, { write: repeatWrite(key, one), replaces: [] }, now, timeOfWrite(one));
  // A concurrent write has replaced the earlier values too. In a set they are equal, and must outlast its undo.
  const isReplaced = reversal.type !== 'orSet' && without(present, own).length > 0;
  return isReplaced ? [removal] : [removal, ...replaced.map(restore)];
}

function without(siblings: readonly Sibling[], others: readonly Sibling[]): Sibling[] {
  return siblings.filter((one) => !others.some((other) => isSameDot(one, other)));
}

/** A restored value has the time of its original write. */
export function isSameTime(a: Sibling, b: Sibling): boolean {
  return a[2] === b[2] && a[3] === b[3];
}

export function withoutValue([replica, counter, ms, logical]: Sibling): Sibling {
  return [replica, counter, ms, logical, null];
}

function timeOfWrite([, , ms, logical]: Sibling): HybridTime {
  return [ms, logical];
}
