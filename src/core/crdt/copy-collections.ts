import { type Knowledge, type Place, entriesAt, join, noKnowledge, repeatWrite } from './knowledge';
import { places } from './knowledge-json';
import type { ReplicaState } from './replica';
import { type Entries, inOrder } from './sibling';
import { CRDT_TYPES } from './types';

/**
 * Adds the collections of `from` that are called `name` to `into`, and returns the delta. Counters are added up. Other
 * entries keep their times, and a key that `into` has keeps its value.
 */
export function copyCollections(from: Knowledge, name: string, into: ReplicaState, now: number): Knowledge {
  const delta = noKnowledge('keys');
  for (const place of places(from).filter((one) => one.name === name))
    for (const write of copyEntries(place, entriesAt(from, place) as Entries, into, now)) join(delta, write);
  return delta;
}

function* copyEntries(place: Place, entries: Entries, into: ReplicaState, now: number): Generator<Knowledge> {
  if (place.type === 'gCounter' || place.type === 'pnCounter') {
    const by = CRDT_TYPES[place.type].value(entries);
    const write = by === 0 ? undefined : into.apply({ ...place, by }, now);
    if (write !== undefined) yield write;
    return;
  }
  // The key of a log's entry is the dot of its first write, so it is also unique in `into`.
  for (const [key, siblings] of inOrder(entries)) {
    if (into.entries(place).has(key)) continue;
    for (const sibling of siblings) {
      const [, , ms, logical] = sibling;
      yield into.write(place, { write: repeatWrite(key, sibling), replaces: [] }, now, [ms, logical]);
    }
  }
}
