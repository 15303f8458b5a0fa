import { entriesAt } from '../../../src/core/crdt/knowledge';
import { decodeKnowledge, encodeKnowledge } from '../../../src/core/crdt/knowledge-json';
import { ReplicaState } from '../../../src/core/crdt/replica';
import { authorOf } from '../../../src/core/crdt/sibling';

const NOTES = { type: 'orMap', name: 'notes' } as const;
const AUTHORS = ['web', 'archive', undefined, 'web'];

const replica = ReplicaState.create('archive');
for (const [index, author] of AUTHORS.entries())
  replica.apply({ ...NOTES, set: `key ${index}`, value: index, ...(author && { author }) }, 1000);
const json = encodeKnowledge(replica.knowledge);

function readAuthors(stored: unknown) {
  const entries = entriesAt(decodeKnowledge(JSON.parse(JSON.stringify(stored)), 'stored'), NOTES);
  return [...(entries?.values() ?? [])].flat().map(authorOf);
}

test('the author of each entry survives JSON', () => {
  expect(readAuthors(json)).toEqual(AUTHORS);
});

test('the siblings in JSON have no author, so a worker of 0.7.0 can read them', () => {
  const siblings = Object.values(json.crdts['orMap']?.['notes'] ?? {}).flat();
  expect(siblings.map((sibling) => sibling.length)).toEqual([5, 5, 5, 5]);
});

test('knowledge without authors keeps its entries', () => {
  expect(readAuthors({ ...json, authors: undefined })).toEqual(AUTHORS.map(() => undefined));
});
