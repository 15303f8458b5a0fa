// Properties of the undo of saves, for random operations on every kind of CRDT.
import * as fc from 'fast-check';
import { encodeKnowledge } from '../../../src/core/crdt/knowledge-json';
import { ReplicaState } from '../../../src/core/crdt/replica';
import {
  type Reversal,
  applyReversals,
  newestFirst,
  reverseCounters,
  trackKeys,
} from '../../../src/core/crdt/reversal';
import { CRDT_NAMES, type CrdtName } from '../../../src/core/crdt/types';
import { rounds } from '../../support/size';
import { operationOf } from './operations';

const RUNS = { numRuns: rounds(100, 3000) };
const REVERSIBLE = ['pnCounter', 'lwwRegister', 'mvRegister', 'orSet', 'lwwMap', 'orMap'] as const;

const drawsOf = (types: readonly CrdtName[], removes: fc.Arbitrary<boolean>) =>
  fc.array(
    fc.record({
      type: fc.constantFrom(...types),
      key: fc.constantFrom('a', 'b', '__proto__'),
      value: fc.integer({ min: 0, max: 2 }),
      amount: fc.integer({ min: 1, max: 3 }),
      term: fc.constantFrom(undefined, undefined, 1, 2),
      removes,
    }),
    { maxLength: 6 },
  );
const anySave = drawsOf(CRDT_NAMES, fc.boolean());
const writes = drawsOf(REVERSIBLE, fc.constant(false));
type Draws = typeof anySave extends fc.Arbitrary<infer Value> ? Value : never;

let now = 0;

/** Applies one save, and returns its reversals. */
function save(replica: ReplicaState, draws: Draws): Reversal[] {
  const operations = draws.map(({ type, ...draw }) =>
    operationOf({ type, name: 'x' }, { ...draw, read: replica }),
  );
  const listKeys = trackKeys(replica, operations);
  for (const operation of operations) replica.apply(operation, (now += 1));
  return [...reverseCounters(operations), ...listKeys()];
}

const undo = (replica: ReplicaState, reversals: readonly Reversal[]) =>
  applyReversals(replica, JSON.parse(JSON.stringify(reversals)), (now += 1));
const valuesOf = (replica: ReplicaState, types: readonly CrdtName[] = CRDT_NAMES) =>
  JSON.stringify(types.map((type) => replica.value(type, 'x')));

test('undoing saves from the last one restores each earlier value, and the order of entries', async () => {
  await fc.assert(
    fc.property(anySave, fc.array(writes, { maxLength: 5 }), (first, saves) => {
      const replica = ReplicaState.create('a');
      save(replica, first);
      const steps = saves.map((draws) => ({ before: valuesOf(replica), reversals: save(replica, draws) }));
      for (const { before, reversals } of steps.toReversed()) {
        undo(replica, reversals);
        expect(valuesOf(replica)).toBe(before);
      }
    }),
    RUNS,
  );
});

test('saves that are undone together need no order', async () => {
  await fc.assert(
    fc.property(anySave, fc.array(writes, { maxLength: 5 }), (first, saves) => {
      const replica = ReplicaState.create('a');
      save(replica, first);
      const before = valuesOf(replica);
      undo(replica, newestFirst(saves.flatMap((draws) => save(replica, draws))));
      expect(valuesOf(replica)).toBe(before);
    }),
    RUNS,
  );
});

test('an undo changes no key that was written or removed since, and no log or grow-only type', async () => {
  await fc.assert(
    fc.property(anySave, anySave, fc.boolean(), (first, draws, removes) => {
      const replica = ReplicaState.create('a');
      save(replica, first);
      const reversals = save(replica, draws);
      save(
        replica,
        draws.map((draw) => ({ ...draw, removes, term: 2 })),
      );
      const types = CRDT_NAMES.filter((type) => type !== 'pnCounter');
      const before = valuesOf(replica, types);
      undo(replica, reversals);
      expect(valuesOf(replica, types)).toBe(before);
    }),
    RUNS,
  );
});

test('a value that the save removed does not return, even if the save wrote its key again', () => {
  const replica = ReplicaState.create('a');
  const draw = { type: 'lwwMap', key: 'a', amount: 1, term: undefined, removes: false } as const;
  save(replica, [{ ...draw, value: 1 }]);
  undo(
    replica,
    save(replica, [
      { ...draw, value: 0, removes: true },
      { ...draw, value: 2 },
    ]),
  );
  expect(replica.value('lwwMap', 'x')).toEqual({});
});

test('replicas converge after undos and concurrent saves, whatever the order of the deltas', async () => {
  await fc.assert(
    fc.property(anySave, anySave, anySave, fc.boolean(), (first, undone, concurrent, hasSeen) => {
      const a = ReplicaState.create('a');
      save(a, first);
      const early = a.copy('b');
      const reversals = save(a, undone);
      const [b, c, saved] = [hasSeen ? a.copy('b') : early, ReplicaState.create('c'), a.copy('a')];
      const delta = undo(a, reversals);
      save(b, concurrent);
      for (const part of [delta, b.knowledge, delta, saved.knowledge]) c.merge(part, now);
      b.merge(a.knowledge, now);
      a.merge(b.knowledge, now);
      for (const other of [b, c])
        expect(encodeKnowledge(other.knowledge)).toEqual(encodeKnowledge(a.knowledge));
    }),
    RUNS,
  );
});

test('a concurrent write wins over the value that an undo restores', () => {
  const a = ReplicaState.create('a');
  const assign = (replica: ReplicaState, value: number) =>
    save(replica, [{ type: 'lwwRegister', key: 'a', value, amount: 1, term: undefined, removes: false }]);
  assign(a, 1);
  const reversals = assign(a, 2);
  const b = a.copy('b');
  assign(b, 3);
  undo(a, reversals);
  a.merge(b.knowledge, now);
  expect(a.value('lwwRegister', 'x')).toBe(3);
});

test('an undo removes each copy of its value that undos on different replicas have restored', () => {
  const a = ReplicaState.create('a');
  const add = (replica: ReplicaState) =>
    save(replica, [{ type: 'orSet', key: 'a', value: 1, amount: 1, term: undefined, removes: false }]);
  const first = add(a);
  const b = a.copy('b');
  for (const replica of [a, b]) undo(replica, add(replica));
  a.merge(b.knowledge, now);
  undo(
    a,
    first.map((one) => ({ ...one, allCopies: true })),
  );
  expect(a.value('orSet', 'x')).toEqual([]);
});
