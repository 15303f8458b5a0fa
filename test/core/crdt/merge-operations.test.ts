import { mergeOperations } from '../../../src/core/crdt/merge-operations';
import type { Operation } from '../../../src/core/crdt/replica';

const ofRow = (row: number): Operation[] => [
  { type: 'pnCounter', name: 'stock', by: 2 },
  { type: 'pnCounter', name: 'stock', by: -2 },
  { type: 'orSet', name: 'seen', add: 'lamp' },
  { type: 'lwwMap', name: 'last', set: 'row', value: row },
  { type: 'appendLog', name: 'log', append: 'done' },
];

test('counters are added up, repeated writes count once, and logs keep each entry', () => {
  expect(mergeOperations([...ofRow(1), ...ofRow(2)])).toEqual([
    { type: 'appendLog', name: 'log', append: 'done' },
    { type: 'pnCounter', name: 'stock', by: 4 },
    { type: 'pnCounter', name: 'stock', by: -4 },
    ...ofRow(2).slice(2),
  ]);
});
