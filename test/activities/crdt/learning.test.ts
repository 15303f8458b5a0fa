// Unit tests of an agent's knowledge during one attempt.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Learning, NO_KNOWLEDGE } from '../../../src/activities/crdt/learning';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';

/** 2023-11-14, in ms. */
const T = 1_700_000_000_000;

/** Returns the agent's replica with `operations` applied at {@link T}. */
function replicaWith(...operations: Operation[]): ReplicaState {
  const replica = ReplicaState.create('research:1');
  for (const operation of operations) replica.apply(operation, T);
  return replica;
}

function startLearning({ read, refusal }: { read?: () => Promise<ReplicaState>; refusal?: string }) {
  const open = read && (() => read().then((saved) => ({ saved, current: saved })));
  return new Learning({ ...NO_KNOWLEDGE, ...(open && { open }) }, refusal);
}

/** Returns an attempt that reads `replica`, and the number of reads. */
function attempt(replica: ReplicaState) {
  let reads = 0;
  const learning = startLearning({
    read: async () => {
      reads += 1;
      return replica;
    },
  });
  return { learning, knowledge: learning.knowledge, reads: () => reads };
}

describe('a change to knowledge', () => {
  test('is not in the replica yet', async () => {
    const replica = replicaWith();
    const { learning, knowledge } = attempt(replica);
    knowledge.counter('sources').increment(2);
    knowledge.growOnlyCounter('pages').increment();
    knowledge.set('facts').add('yes');
    knowledge.register('status').assign('done', { term: 3 });
    knowledge.log('trail').append({ at: 1 });
    expect(await learning.settle()).toEqual([
      { type: 'pnCounter', name: 'sources', by: 2 },
      { type: 'gCounter', name: 'pages', by: 1 },
      { type: 'orSet', name: 'facts', add: 'yes' },
      { type: 'lwwRegister', name: 'status', assign: 'done', term: 3 },
      { type: 'appendLog', name: 'trail', append: { at: 1 } },
    ]);
    expect(replica.context.size).toBe(0);
  });

  test('needs no replica', async () => {
    const { knowledge, learning } = attempt(replicaWith());
    knowledge.set('facts').add('yes');
    expect(await learning.settle()).toHaveLength(1);
    expect(attempt(replicaWith()).reads()).toBe(0);
  });

  test("is a copy that later changes to the agent's object do not affect", async () => {
    const { learning, knowledge } = attempt(replicaWith());
    const finding = { text: 'as it was', marks: [1] };
    knowledge.set('facts').add(finding);
    finding.text = 'changed';
    finding.marks.push(2);
    expect(await learning.settle()).toEqual([
      { type: 'orSet', name: 'facts', add: { text: 'as it was', marks: [1] } },
    ]);
    await expect(knowledge.set('facts').values()).resolves.toEqual([{ text: 'as it was', marks: [1] }]);
  });

  test.each<[string, (knowledge: ReturnType<typeof attempt>['knowledge']) => void, RegExp]>([
    ['by', (knowledge) => knowledge.counter('n').increment(0.5), /Expected by to be a whole number/],
    ['add', (knowledge) => knowledge.set('n').add(Number.NaN), /Expected add to be JSON/],
    ['add', (knowledge) => knowledge.set('n').add('x'.repeat(9000)), /Expected add to be at most 8 KiB/],
    ['set', (knowledge) => knowledge.map('n').set('k'.repeat(1001), 1), /Expected set to be a text/],
    ['name', (knowledge) => knowledge.map('n'.repeat(201)).set('k', 1), /Expected `name` to be a text/],
    ['term', (knowledge) => knowledge.register('n').assign(1, { term: -1 }), /Expected term to be a whole/],
  ])('with an invalid `%s` is rejected', async (_field, write, message) => {
    const { learning, knowledge } = attempt(replicaWith());
    expect(() => write(knowledge)).toThrow(message);
    expect(await learning.settle()).toEqual([]);
  });

  test('is one of at most 1,000 per attempt', async () => {
    const { knowledge, learning } = attempt(replicaWith());
    for (let index = 0; index < 1000; index += 1) knowledge.counter('n').increment();
    expect(() => knowledge.counter('n').increment()).toThrow(
      /Expected the changes of an attempt to its knowledge to be at most 1000 operations of 64 KiB in total, got {"operations":1001/,
    );
    expect(await learning.settle()).toHaveLength(1000);
  });

  test('is limited to 64 KiB', async () => {
    const { knowledge, learning } = attempt(replicaWith());
    for (let index = 0; index < 8; index += 1) knowledge.set('facts').add(`${index}${'x'.repeat(8000)}`);
    expect(() => knowledge.set('facts').add('y'.repeat(8000))).toThrow(/64 KiB in total/);
    expect(await learning.settle()).toHaveLength(8);
    // A rejected operation takes no room.
    knowledge.set('facts').add('z'.repeat(100));
    expect(await learning.settle()).toHaveLength(9);
  });

  test('is rejected with the reason if the attempt cannot write, while reading works', async () => {
    const { knowledge } = startLearning({
      read: async () => replicaWith({ type: 'orSet', name: 'facts', add: 'yes' }),
      refusal: 'A leader only reads',
    });
    expect(() => knowledge.set('facts').add('no')).toThrow('A leader only reads');
    await expect(knowledge.set('facts').remove('yes')).rejects.toThrow('A leader only reads');
    await expect(knowledge.set('facts').values()).resolves.toEqual(['yes']);
  });
});

describe('knowledge that is read', () => {
  const known: Operation[] = [
    { type: 'orSet', name: 'facts', add: 'old' },
    { type: 'pnCounter', name: 'sources', by: 5 },
    { type: 'lwwMap', name: 'by name', set: 'a', value: 1 },
  ];

  test("is the replica with the attempt's changes, before and after the first read", async () => {
    const { knowledge, reads } = attempt(replicaWith(...known));
    knowledge.set('facts').add('mine');
    knowledge.counter('sources').increment(2);
    await expect(knowledge.set('facts').values()).resolves.toEqual(['old', 'mine']);
    await expect(knowledge.counter('sources').value()).resolves.toBe(7);
    knowledge.counter('sources').decrement();
    knowledge.lastWriteMap('by name').set('a', 2);
    await expect(knowledge.counter('sources').value()).resolves.toBe(6);
    await expect(knowledge.lastWriteMap('by name').value()).resolves.toEqual({ a: 2 });
    await expect(knowledge.set('facts').has('old')).resolves.toBe(true);
    await expect(knowledge.log('nothing').values()).resolves.toEqual([]);
    expect(reads()).toBe(1);
  });

  test("has only the attempt's own changes if there is no replica", async () => {
    const { knowledge } = startLearning({});
    knowledge.set('facts').add('mine');
    await expect(knowledge.set('facts').values()).resolves.toEqual(['mine']);
  });

  test('stays as it was at the first read', async () => {
    const replica = replicaWith(...known);
    const { knowledge } = attempt(replica);
    await expect(knowledge.counter('sources').value()).resolves.toBe(5);
    replica.apply({ type: 'pnCounter', name: 'sources', by: 100 }, T);
    await expect(knowledge.counter('sources').value()).resolves.toBe(5);
  });

  test('is requested again after a failed read', async () => {
    let fails = true;
    const { knowledge } = startLearning({
      read: async () => {
        if (fails) throw new Error('nobody answers');
        return replicaWith(...known);
      },
    });
    knowledge.counter('sources').increment();
    await expect(knowledge.counter('sources').value()).rejects.toThrow('nobody answers');
    fails = false;
    await expect(knowledge.counter('sources').value()).resolves.toBe(6);
  });
});

describe('a removed entry', () => {
  const place = { type: 'orSet', name: 'facts' } as const;
  const known = replicaWith({ ...place, add: 'old' });

  test('names the dots that were read, so that entries added in the meantime stay', async () => {
    const { learning, knowledge } = attempt(known);
    await expect(knowledge.set('facts').remove('old')).resolves.toBe(true);
    expect(await learning.settle()).toEqual([{ ...place, remove: '"old"', dots: [['research:1', 1]] }]);
    const replica = ReplicaState.read(JSON.parse(JSON.stringify(known)));
    replica.apply({ ...place, add: 'old' }, T);
    for (const operation of await learning.settle()) replica.apply(operation, T);
    expect(replica.value('orSet', 'facts')).toEqual(['old']);
  });

  test('is not read any more', async () => {
    const { knowledge } = attempt(known);
    await knowledge.set('facts').remove('old');
    await expect(knowledge.set('facts').values()).resolves.toEqual([]);
    await expect(knowledge.set('facts').remove('old')).resolves.toBe(false);
  });

  test('need not exist', async () => {
    const { learning, knowledge } = attempt(known);
    await expect(knowledge.set('facts').remove('new')).resolves.toBe(false);
    await expect(knowledge.map('n').delete('k')).resolves.toBe(false);
    expect(await learning.settle()).toEqual([]);
  });

  test('is not sent if the attempt itself had added it', async () => {
    const { learning, knowledge } = attempt(known);
    knowledge.set('facts').add({ b: 1, a: 2 });
    knowledge.set('others').add({ b: 1, a: 2 });
    await expect(knowledge.set('facts').remove({ a: 2, b: 1 })).resolves.toBe(true);
    expect(await learning.settle()).toEqual([{ type: 'orSet', name: 'others', add: { b: 1, a: 2 } }]);
    await expect(knowledge.set('facts').values()).resolves.toEqual(['old']);
  });

  test('is removed in the replica, too, if the attempt had overwritten an existing entry', async () => {
    const { learning, knowledge } = attempt(known);
    knowledge.set('facts').add('old');
    await expect(knowledge.set('facts').remove('old')).resolves.toBe(true);
    await expect(knowledge.set('facts').values()).resolves.toEqual([]);
    const replica = ReplicaState.read(JSON.parse(JSON.stringify(known)));
    for (const operation of await learning.settle()) replica.apply(operation, T);
    expect(replica.value('orSet', 'facts')).toEqual([]);
  });

  test('can be added again', async () => {
    const { learning, knowledge } = attempt(known);
    await knowledge.set('facts').remove('old');
    knowledge.set('facts').add('old');
    const replica = ReplicaState.read(JSON.parse(JSON.stringify(known)));
    for (const operation of await learning.settle()) replica.apply(operation, T);
    expect(replica.value('orSet', 'facts')).toEqual(['old']);
    await expect(knowledge.set('facts').values()).resolves.toEqual(['old']);
  });

  test('is removed once, however often it was added and removed', async () => {
    const { learning, knowledge } = attempt(known);
    await knowledge.set('facts').remove('old');
    knowledge.set('facts').add('old');
    await expect(knowledge.set('facts').remove('old')).resolves.toBe(true);
    expect(await learning.settle()).toEqual([{ ...place, remove: '"old"', dots: [['research:1', 1]] }]);
    await expect(knowledge.set('facts').values()).resolves.toEqual([]);
  });

  test('can also be the key of a map', async () => {
    const map = { type: 'orMap', name: 'by name' } as const;
    const replica = replicaWith({ ...map, set: 'a', value: 1 }, { ...map, set: 'b', value: 2 });
    const { learning, knowledge } = attempt(replica);
    knowledge.map('by name').set('c', 3);
    await expect(knowledge.map('by name').delete('a')).resolves.toBe(true);
    await expect(knowledge.map('by name').delete('c')).resolves.toBe(true);
    expect(await learning.settle()).toEqual([{ ...map, remove: 'a', dots: [['research:1', 1]] }]);
    await expect(knowledge.map('by name').value()).resolves.toEqual({ b: [2] });
  });

  test('needs no await, and keeps its place among the changes', async () => {
    const { learning, knowledge } = attempt(replicaWith({ ...place, add: 'old' }, { ...place, add: 'back' }));
    const facts = knowledge.set('facts');
    facts.add('brief');
    const found = [facts.remove('old'), facts.remove('brief'), facts.remove('back'), facts.remove('later')];
    facts.add('back');
    facts.add('later');
    expect(await learning.settle()).toEqual([
      { ...place, remove: '"old"', dots: [['research:1', 1]] },
      { ...place, remove: '"back"', dots: [['research:1', 2]] },
      { ...place, add: 'back' },
      { ...place, add: 'later' },
    ]);
    expect(await Promise.all(found)).toEqual([true, true, true, false]);
  });

  test('without await fails the attempt if the replica cannot be read', async () => {
    const learning = startLearning({ read: () => Promise.reject(new Error('no answer')) });
    void learning.knowledge.map('n').delete('k');
    await expect(learning.settle()).rejects.toThrow('no answer');
  });

  test('makes room for other changes', async () => {
    const { knowledge } = attempt(replicaWith());
    for (let index = 0; index < 8; index += 1) knowledge.set('facts').add(`${index}${'x'.repeat(8000)}`);
    for (let index = 0; index < 8; index += 1)
      await knowledge.set('facts').remove(`${index}${'x'.repeat(8000)}`);
    expect(() => knowledge.set('facts').add('y'.repeat(8000))).not.toThrow();
  });
});

test('a read that fails before the agent awaits it is no unhandled rejection', async () => {
  const { knowledge } = startLearning({ read: () => Promise.reject(new Error('cancelled')) });
  const known = knowledge.set('facts').has('x');
  // Node reports an unhandled rejection before the next turn of its loop, and Jest then fails the test.
  await nextTurn();
  await expect(known).rejects.toThrow('cancelled');
});
