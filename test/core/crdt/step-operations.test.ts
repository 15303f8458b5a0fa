import { elementKey } from '../../../src/core/crdt/collection';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import { applySteps } from '../../../src/core/crdt/step-operations';

const place = { type: 'orSet', name: 'tags' } as const;
const add: Operation = { ...place, add: 'urgent' };
const remove: Operation = { ...place, remove: elementKey('urgent'), dots: [] };

test.each([
  ['only the second addition', { at: 2, saw: 0, id: 'second' }, ['urgent']],
  ['both additions', { at: 2, saw: 2 }, []],
])('two steps add a value at once, and a removal has seen %s', (_seen, remover, expected) => {
  const replica = ReplicaState.create('');
  const steps = [
    { at: 0, saw: 0, id: 'first', operations: [{ ...add }] },
    { at: 1, saw: 0, id: 'second', operations: [{ ...add }] },
    { ...remover, operations: [remove] },
  ];
  applySteps(replica, steps, 0);
  expect(replica.value('orSet', 'tags')).toEqual(expected);
});

test('a value is gone if each of two parallel additions has its own removal', () => {
  const replica = ReplicaState.create('');
  const steps = [
    { at: 0, saw: 0, id: 'first', operations: [{ ...add }] },
    { at: 1, saw: 0, id: 'second', operations: [{ ...add }] },
    { at: 2, saw: 0, id: 'first', operations: [{ ...remove }] },
    { at: 3, saw: 0, id: 'second', operations: [{ ...remove }] },
  ];
  applySteps(replica, steps, 0);
  expect(replica.value('orSet', 'tags')).toEqual([]);
});

test("a row that adds and removes a value leaves another row's addition", () => {
  const replica = ReplicaState.create('user');
  const steps = [
    { at: 0, saw: 0, task: 'row-1', operations: [{ ...add }] },
    { at: 0, saw: 0, task: 'row-2', operations: [{ ...add }] },
    { at: 1, saw: 1, task: 'row-2', operations: [{ ...remove }] },
  ];
  applySteps(replica, steps, 0);
  expect(replica.value('orSet', 'tags')).toEqual(['urgent']);
});
