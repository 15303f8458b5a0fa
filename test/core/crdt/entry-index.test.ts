// Compares the cached order and size of entries with those of a full scan.
import * as fc from 'fast-check';
import { separateBranch } from '../../../src/core/crdt/branch';
import { listOldest, measureEntries, setEntry } from '../../../src/core/crdt/entry-index';
import { dotsAt } from '../../../src/core/crdt/handles';
import { ReplicaState } from '../../../src/core/crdt/replica';
import { knowledgeBytes } from '../../../src/core/crdt/replicas/knowledge-bytes';
import { type Entries, inOrder } from '../../../src/core/crdt/sibling';
import { jsonBytes } from '../../../src/core/values/json';
import { cases } from '../../support/size';

const PLACE = { type: 'orMap', name: 'notes' } as const;
const anyKey = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'ü');

function readIndex(entries: Entries, count: number, exceptKey: string) {
  return { oldest: listOldest(entries, count, exceptKey), bytes: measureEntries(entries) };
}

function scanEntries(entries: Entries, count: number, exceptKey: string) {
  const others = inOrder(entries).filter(([key]) => key !== exceptKey);
  // Recorded histories depend on this exact size.
  const sizes = [...entries].flatMap(([key, siblings]) => [
    jsonBytes(key) + 5,
    ...siblings.map((one) => jsonBytes(one) + 1),
  ]);
  return { oldest: others.slice(0, count), bytes: sizes.reduce((sum, size) => sum + size, 0) };
}

test('the oldest entries and the size equal those of a scan after any writes, merges and restores', async () => {
  const anyChange = fc.record({
    action: fc.constantFrom('set', 'set', 'set', 'remove', 'merge', 'restore', 'branch'),
    isFirst: fc.boolean(),
    key: anyKey,
    now: fc.nat(20),
    maxEntries: fc.integer({ min: 1, max: 6 }),
  });
  await fc.assert(
    fc.property(fc.array(anyChange, { minLength: 20, maxLength: 50 }), (changes) => {
      const [first, second] = [ReplicaState.create('first'), ReplicaState.create('second')];
      for (const { action, isFirst, key, now, maxEntries } of changes) {
        const [own, other] = isFirst ? [first, second] : [second, first];
        const actions = {
          set: () => own.apply({ ...PLACE, set: key, value: now }, now, maxEntries),
          remove: () => own.apply({ ...PLACE, remove: key, dots: dotsAt(own.entries(PLACE), key) }, now),
          merge: () => own.merge(other.since(own.context), now, () => false),
          restore: () => own.write(PLACE, { write: { key, value: 'old' }, replaces: [] }, now, [now, 0]),
          branch: () => separateBranch(own.knowledge, { replica: other.id, after: maxEntries, counters: [] }),
        };
        actions[action]();
        const entries = own.entries(PLACE);
        expect(readIndex(entries, maxEntries, key)).toEqual(scanEntries(entries, maxEntries, key));
      }
    }),
    cases(100, 3000),
  );
});

test('keys with the same write keep the order of a scan', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(anyKey, fc.nat(3)), { minLength: 20 }), (changes) => {
      const entries: Entries = new Map();
      for (const [key, time] of changes) {
        setEntry(entries, key, time === 0 ? undefined : [['writer', 1, time, 0, null]]);
        expect(readIndex(entries, 6, '')).toEqual(scanEntries(entries, 6, ''));
      }
    }),
    cases(50, 1000),
  );
});

test('writing to a full collection and measuring it does not scan its entries', () => {
  const replica = ReplicaState.create('writer');
  const write = (number: number): void => {
    replica.apply({ ...PLACE, set: `key ${number}`, value: number }, number, 100);
    knowledgeBytes(replica.knowledge);
  };
  for (let number = 0; number <= 100; number += 1) write(number);
  const entries = replica.entries(PLACE);
  const scan = jest.fn(() => Map.prototype.entries.call(entries));
  entries[Symbol.iterator] = scan;
  for (let number = 101; number < 300; number += 1) write(number);
  expect(scan).not.toHaveBeenCalled();
  expect([entries.size, entries.has('key 199'), entries.has('key 200')]).toEqual([100, false, true]);
});
