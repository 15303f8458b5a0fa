/**
 * Handles the lost writes of a replica that was restored from a backup. The restored replica reuses the
 * numbers of the lost writes. Other replicas may still have the lost writes. To keep both, these replicas
 * move the lost writes to a new replica id, which is the same everywhere.
 */
import type { Json } from '../values/json';
import { type CausalContext, type ReplicaId, addAll } from './causal-context';
import { setEntry } from './entry-index';
import { type Knowledge, type Place, eachKey, entriesAt, join, noKnowledge } from './knowledge';
import type { Entries, Sibling } from './sibling';

/** The lost writes of `replica`: those with numbers above `after`. */
export interface LostBranch {
  readonly replica: ReplicaId;
  readonly after: number;
  /** Values of the replica's own counters after write number `after`. Later totals include them. */
  readonly counters: readonly OwnCounter[];
}

/** The total of one replica in a counter. */
export type OwnCounter = readonly [type: 'gCounter' | 'pnCounter', name: string, total: Sibling];

/**
 * Returns the new replica id for `branch`. If an earlier branch already has the id, because the same backup
 * was restored twice, the function appends `~`.
 */
function freeId(context: CausalContext, { replica, after }: LostBranch): ReplicaId {
  let id = `${replica}~${after}`;
  while (context.has(id)) id += '~';
  return id;
}

export function ownCounters(knowledge: Knowledge, replica: ReplicaId): OwnCounter[] {
  return (['gCounter', 'pnCounter'] as const).flatMap((type) =>
    [...(knowledge.crdts.get(type) ?? [])].flatMap(([name, entries]) =>
      (entries.get(replica) ?? []).map((total) => [type, name, total] as const),
    ),
  );
}

/**
 * Moves the lost writes in `knowledge` to a new replica id. New writes with the old numbers can then be
 * merged.
 */
export function separateBranch(knowledge: Knowledge, branch: LostBranch): void {
  const id = freeId(knowledge.context, branch);
  const lost = noKnowledge('all');
  const isLost = ([replica, counter]: Sibling): boolean =>
    replica === branch.replica && counter > branch.after;
  for (const { place, key, siblings } of eachKey(knowledge)) {
    const taken = siblings.filter(isLost);
    if (taken.length === 0) continue;
    const base = place.type.endsWith('Counter') ? counterBefore(branch, place) : undefined;
    const left = siblings.filter((one) => !isLost(one));
    replace(knowledge, place, key, base === undefined ? left : [base]);
    // Skip names with @. They list the running replicas, and the new id is not one of them.
    if (place.name.startsWith('@')) continue;
    for (const sibling of taken) {
      const moved = movedTo(id, branch, sibling, base);
      const newKey = keyOf(place, key, moved);
      replace(lost, place, newKey, [...(entriesAt(lost, place)?.get(newKey) ?? []), moved]);
    }
  }
  for (const part of ['context', 'replaced', 'leftOut'] as const) {
    addAll(lost[part], takeAfter(knowledge[part], branch, id));
  }
  join(knowledge, lost);
}

function counterBefore({ counters }: LostBranch, { type, name }: Place): Sibling | undefined {
  return counters.find((one) => one[0] === type && one[1] === name)?.[2];
}

function movedTo(id: ReplicaId, { after }: LostBranch, sibling: Sibling, base: Sibling | undefined): Sibling {
  const [, counter, ms, logical, value, ...term] = sibling;
  const own = base === undefined ? value : difference(value, base[4]);
  return [id, counter - after, ms, logical, own, ...term];
}

/** Subtracts totals, which are numbers or lists of numbers. */
function difference(total: Json, before: Json): Json {
  return Array.isArray(total)
    ? total.map((one, index) => difference(one, (before as Json[])[index] ?? 0))
    : (total as number) - (before as number);
}

/** Returns the new key of a moved sibling. The keys of counters and logs contain the writer's id. */
function keyOf({ type }: Place, key: string, [replica, counter]: Sibling): string {
  if (type === 'appendLog') return JSON.stringify([replica, counter]);
  return type.endsWith('Counter') ? replica : key;
}

function replace(
  knowledge: Knowledge,
  { type, name }: Place,
  key: string,
  siblings: readonly Sibling[],
): void {
  const named = knowledge.crdts.get(type) ?? new Map<string, Entries>();
  const entries = named.get(name) ?? new Map<string, readonly Sibling[]>();
  setEntry(entries, key, siblings.length > 0 ? siblings : undefined);
  if (entries.size > 0) named.set(name, entries);
  else named.delete(name);
  if (named.size > 0) knowledge.crdts.set(type, named);
  else knowledge.crdts.delete(type);
}

/** Removes the branch's dots from `context` and returns them under `id`. */
function takeAfter(context: CausalContext, { replica, after }: LostBranch, id: ReplicaId): CausalContext {
  const [kept, taken]: [number[], number[]] = [[], []];
  const intervals = context.get(replica) ?? [];
  for (let index = 0; index < intervals.length; index += 2) {
    const [from, to] = [intervals[index] as number, intervals[index + 1] as number];
    if (from <= after) kept.push(from, Math.min(to, after));
    if (to > after) taken.push(Math.max(from, after + 1) - after, to - after);
  }
  if (kept.length > 0) context.set(replica, kept);
  else context.delete(replica);
  return new Map(taken.length === 0 ? [] : [[id, taken]]);
}
