/**
 * A set of named CRDTs with a common causal context. Replicas store knowledge and send it to each other. A
 * delta has the same form as a whole state, so {@link join} merges both. The merge is the join of causal
 * δ-CRDTs by Almeida, Shoker, Baquero (2018).
 *
 * 1. If the context contains a dot, its sibling is in the entries, or was replaced or removed.
 * 2. Every operation has a dot, also a removal. Equal contexts therefore mean equal knowledge.
 * 3. Removals leave no tombstones. A dot in the context without a sibling in the entries was removed.
 * 4. The context contains an operation only if the siblings that it replaced are also gone. If a replacement
 *    arrives before the write that it replaces, `replaced` contains the dot of that write until it arrives.
 */
import {
  type CausalContext,
  type Dot,
  addAll,
  addDot,
  contextOf,
  covers,
  exceeds,
  removeAll,
  unionOf,
  without,
} from './causal-context';
import type { EntryChange } from './crdt-type';
import { copyEntries, layerEntries, setEntry } from './entry-index';
import { type HybridTime } from './hybrid-clock';
import { LayeredMap, type StringMap } from './layered-map';
import { type Entries, type Sibling, byDot, dotOf, isSameDot } from './sibling';
import type { CrdtName } from './types';

/** Identifies a CRDT: its kind and the name that users gave it. */
export interface Place {
  readonly type: CrdtName;
  readonly name: string;
}

/** All knowledge of a replica, or a part of it. */
export interface Knowledge {
  readonly context: CausalContext;
  readonly crdts: Map<CrdtName, StringMap<Entries>>;
  /** Dots of siblings that were replaced or removed and are not in the context. */
  readonly replaced: CausalContext;
  /**
   * Dots of siblings that this part leaves out because its recipient has them. Only that recipient may merge
   * the part.
   */
  readonly leftOut: CausalContext;
  /**
   * The former places of replaced and removed siblings. `keys`: only under the keys in this part, so the merge can skip
   * all other keys. A key can have an empty list. `all`: under any key.
   */
  reach: 'keys' | 'all';
}

type Write = NonNullable<EntryChange['write']>;

/** Siblings that a join added and removed. */
export interface Changes {
  readonly added: Sibling[];
  readonly removed: Sibling[];
}

export function noKnowledge(reach: Knowledge['reach']): Knowledge {
  return { context: new Map(), crdts: new Map(), replaced: new Map(), leftOut: new Map(), reach };
}

export function entriesAt({ crdts }: Knowledge, { type, name }: Place): Entries | undefined {
  return crdts.get(type)?.get(name);
}

/** Returns true if a collection of any type has entries under `name`. */
export function hasCollection({ crdts }: Knowledge, name: string): boolean {
  return [...crdts.values()].some((named) => named.has(name));
}

/** Returns an independent copy of `knowledge`, in which `copyNamed` makes the collections of each type. */
export function copyKnowledge(
  { context, crdts, replaced, leftOut }: Knowledge,
  copyNamed: (named: StringMap<Entries>) => StringMap<Entries> = copyCollectionsOfType,
): Knowledge {
  return {
    context: unionOf(context),
    crdts: new Map([...crdts].map(([type, named]) => [type, copyNamed(named)])),
    replaced: without(replaced, context),
    leftOut: without(leftOut, context),
    reach: 'all',
  };
}

function copyCollectionsOfType(named: StringMap<Entries>): StringMap<Entries> {
  if (named instanceof LayeredMap) return named.copy(copyEntries);
  return new Map([...named].map(([name, entries]) => [name, copyEntries(entries)]));
}

/** Returns the delta of one operation. */
export function deltaOf(
  { type, name }: Place,
  { write, replaces }: EntryChange,
  dot: Dot,
  time: HybridTime,
): Knowledge {
  const delta = noKnowledge('keys');
  const entries = makeEntries(delta, { type, name });
  addDot(delta.context, dot);
  for (const [key, siblings] of replaces) {
    entries.set(key, []);
    for (const sibling of siblings) addDot(delta.replaced, dotOf(sibling));
  }
  if (write !== undefined) entries.set(write.key, [toSibling(write, dot, time)]);
  return delta;
}

function toSibling({ value, term, author }: Write, dot: Dot, time: HybridTime): Sibling {
  if (author !== undefined) return [...dot, ...time, value, term ?? 0, author];
  return term === undefined ? [...dot, ...time, value] : [...dot, ...time, value, term];
}

/** Returns the write that puts the value of `sibling` under `key` again, with its term and its author. */
export function repeatWrite(key: string, [, , , , value, term, author]: Sibling): Write {
  return { key, value, term, author };
}

/**
 * Merges `from` into `into`, which is changed in place. `from` is not changed. Merge a part into a replica's
 * state only if {@link mayJoin} returns true.
 */
export function join(into: Knowledge, from: Knowledge): Changes {
  const changes: Changes = { added: [], removed: [] };
  if (from.reach === 'all') dropRemoved(into, from, changes);
  for (const [type, named] of from.crdts) {
    for (const [name, entries] of named) {
      const mine = makeEntries(into, { type, name });
      for (const [key, theirs] of entries) joinKey(mine, key, theirs, { into, from }, changes);
      if (mine.size === 0) dropEntries(into, { type, name });
    }
  }
  addAll(into.context, from.context);
  addAll(into.replaced, from.replaced);
  removeAll(into.replaced, into.context);
  addAll(into.leftOut, from.leftOut);
  removeAll(into.leftOut, into.context);
  if (from.reach === 'all') into.reach = 'all';
  return changes;
}

/** Returns the part of `knowledge` that a replica with the context `seen` lacks. */
export function since(knowledge: Knowledge, seen: CausalContext): Knowledge {
  const known: Dot[] = [];
  const crdts: Knowledge['crdts'] = new Map();
  for (const { place, key, siblings } of eachKey(knowledge)) {
    const unknown = siblings.filter(([replica, counter]) => !covers(seen, replica, counter));
    for (const sibling of siblings) if (!unknown.includes(sibling)) known.push(dotOf(sibling));
    if (unknown.length > 0) makeEntries({ crdts }, place).set(key, unknown);
  }
  const leftOut = unionOf(contextOf(known), knowledge.leftOut);
  const context = without(knowledge.context, leftOut);
  return { context, crdts, replaced: unionOf(knowledge.replaced), leftOut, reach: 'all' };
}

/**
 * Returns true if `into` has everything that `from` leaves out. Otherwise, the merge could remove siblings
 * without adding their replacements.
 */
export function mayJoin(into: Knowledge, from: Knowledge): boolean {
  return !exceeds(from.leftOut, into.context);
}

/** Iterates over all keys with their siblings. */
export function* eachKey({
  crdts,
}: Pick<Knowledge, 'crdts'>): Generator<{ place: Place; key: string; siblings: readonly Sibling[] }> {
  for (const [type, named] of crdts) {
    for (const [name, entries] of named) {
      for (const [key, siblings] of entries) yield { place: { type, name }, key, siblings };
    }
  }
}

/**
 * Merges the siblings under one key. If `reach` is `keys`, an empty key is kept, because it records a
 * removal.
 */
function joinKey(
  mine: Entries,
  key: string,
  theirs: readonly Sibling[],
  { into, from }: { into: Knowledge; from: Knowledge },
  changes: Changes,
): void {
  const before = mine.get(key) ?? [];
  const added = theirs.filter((one) => !hasSeen(into, one) && !before.some((other) => isSameDot(one, other)));
  const removed = before.filter(
    (one) => hasSeen(from, one) && !theirs.some((other) => isSameDot(one, other)),
  );
  changes.added.push(...added);
  changes.removed.push(...removed);
  const kept = removed.length === 0 ? before : before.filter((one) => !removed.includes(one));
  const after = added.length === 0 ? kept : [...kept, ...added].sort(byDot);
  setEntry(mine, key, after.length > 0 || into.reach === 'keys' ? after : undefined);
}

/** Removes siblings that `from` has replaced or removed, under keys that `from` does not list. */
function dropRemoved(into: Knowledge, from: Knowledge, changes: Changes): void {
  for (const { place, key, siblings } of eachKey(into)) {
    if (entriesAt(from, place)?.has(key) === true) continue;
    const removed = siblings.filter((one) => hasSeen(from, one));
    if (removed.length === 0) continue;
    changes.removed.push(...removed);
    const entries = makeEntries(into, place);
    const kept = siblings.filter((one) => !removed.includes(one));
    setEntry(entries, key, kept.length > 0 || into.reach === 'keys' ? kept : undefined);
    if (entries.size === 0) dropEntries(into, place);
  }
}

/** Returns true if `knowledge` has the sibling, or has replaced or removed it. */
function hasSeen({ context, replaced }: Knowledge, [replica, counter]: Sibling): boolean {
  return covers(context, replica, counter) || covers(replaced, replica, counter);
}

/** Returns the entries to change. */
function makeEntries({ crdts }: Pick<Knowledge, 'crdts'>, { type, name }: Place): Entries {
  let named = crdts.get(type);
  if (named === undefined) crdts.set(type, (named = new Map()));
  let entries = named.get(name);
  if (entries === undefined) named.set(name, (entries = new Map()));
  else if (named instanceof LayeredMap && named.isShared(name))
    named.set(name, (entries = layerEntries(entries)));
  return entries;
}

function dropEntries({ crdts }: Knowledge, { type, name }: Place): void {
  const named = crdts.get(type);
  named?.delete(name);
  if (named?.size === 0) crdts.delete(type);
}
