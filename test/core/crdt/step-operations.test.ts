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
