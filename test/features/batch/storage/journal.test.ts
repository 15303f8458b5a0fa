import { appendFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type ArtifactStore, FileArtifactStore } from '../../../../src/storage/artifact-store';
import { JournalStates } from '../../../../src/features/batch/client/journal-states';
import { openJournal } from '../../../../src/features/batch/storage/journal';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

/** A store that is not a folder, such as a bucket. */
function recordsOnly(): ArtifactStore {
  const store = new FileArtifactStore(join(folder.path, 'records'));
  return {
    put: (content) => store.put(content),
    get: (reference) => store.get(reference),
    record: (name, content) => store.record(name, content),
    recall: (name) => store.recall(name),
  };
}

test.each([
  ['a folder', () => new FileArtifactStore(join(folder.path, 'files'))],
  ['a store with records', recordsOnly],
])('in %s, lines of all writers are read back in their order', async (_what, storeOf) => {
  const first = openJournal(storeOf(), 'batches/one');
  expect(await first.read()).toEqual([]);
  const numbers = Array.from({ length: 50 }, (_, number) => number);
  await Promise.all(numbers.map((number) => first.append(JSON.stringify({ number }))));
  await first.close();
  const second = openJournal(storeOf(), 'batches/one');
  expect(await second.read()).toEqual(numbers.map((number) => ({ number })));
  await second.append('{"number":50}');
  expect(await openJournal(storeOf(), 'batches/one').read()).toHaveLength(51);
  await second.close();
});

test('a line that a killed writer left incomplete is ignored, and later lines are not', async () => {
  const store = new FileArtifactStore(join(folder.path, 'cut'));
  const killed = openJournal(store, 'batches/one');
  await killed.append('{"number":1}');
  const path = join(store.folder, 'batches', 'one');
  appendFileSync(join(path, readdirSync(path)[0] ?? ''), '{"number":');
  const next = openJournal(store, 'batches/one');
  expect(await next.read()).toEqual([{ number: 1 }]);
  await next.append('{"number":2}');
  expect(await openJournal(store, 'batches/one').read()).toEqual([{ number: 1 }, { number: 2 }]);
  await Promise.all([killed.close(), next.close()]);
  await next.remove();
  expect(await openJournal(store, 'batches/one').read()).toEqual([]);
});

test.each([
  ['before', [1, 3]],
  ['after', [1, 2, 3]],
])('a write that fails %s its record is stored hides no later line', async (when, lines) => {
  const store = recordsOnly();
  const record: ArtifactStore['record'] = async (name, content) => {
    if (!Buffer.from(content).toString().endsWith('\n2\n')) return store.record(name, content);
    if (when === 'after') await store.record(name, content);
    throw new Error('the bucket is down');
  };
  const journal = openJournal({ ...store, record }, `batches/${when}`);
  await journal.append('1');
  await expect(journal.append('2')).rejects.toThrow('down');
  await journal.append('3');
  expect(await openJournal(store, `batches/${when}`).read()).toEqual(lines);
});

test('lines after a gap in the records are read', async () => {
  const store = recordsOnly();
  for (const number of [1, 3]) await store.record(`batches/gap/00000${number}`, Buffer.from(`${number}\n`));
  expect(await openJournal(store, 'batches/gap').read()).toEqual([1, 3]);
});

test.each([
  ['a folder', () => new FileArtifactStore(join(folder.path, 'files'))],
  ['a store with records', recordsOnly],
])('in %s, a writer cannot continue next to its successor', async (_what, storeOf) => {
  const open = () => openJournal(storeOf(), 'batches/claimed');
  const [first, second] = [open(), open()];
  await first.claim();
  await first.append('1');
  expect(await second.claim()).toEqual([1]);
  await second.append('2');
  await expect(first.append('2')).rejects.toThrow('Another worker has taken over');
  expect(await open().read()).toEqual([1, 2]);
  await Promise.all([first.close(), second.close()]);
});

test.each([
  ['a folder', () => new FileArtifactStore(join(folder.path, 'files'))],
  ['a store with records', recordsOnly],
])('in %s, a read from a position returns only the new lines', async (_what, storeOf) => {
  const writer = openJournal(storeOf(), 'batches/followed');
  const reader = openJournal(storeOf(), 'batches/followed');
  await writer.claim();
  await writer.append('"ä"');
  const first = await reader.readAfter(undefined);
  await writer.append('2');
  const second = await reader.readAfter(first.end);
  expect([first, second, await reader.readAfter(second.end)]).toMatchObject([
    { content: ['ä'], isWhole: true },
    { content: [2], isWhole: false },
    { content: [], isWhole: false },
  ]);
  await writer.close();
});

test('a reader waits for the end of a line, and forgets the lines of a replaced writer', async () => {
  const store = new FileArtifactStore(join(folder.path, 'replaced'));
  const open = () => openJournal(store, 'batches/one');
  const [first, second, reader] = [open(), open(), open()];
  const states = new JournalStates();
  const revisions = async () => [...(await states.read(reader)).values()].map(({ facts }) => facts.revision);
  const line = (revision: number): string =>
    JSON.stringify({ version: 2, row: 1, at: 0, events: [], facts: { revision } });
  const file = join(store.folder, 'batches', 'one', '000001.jsonl');
  await first.claim();
  await first.append(line(1));
  await second.claim();
  await second.close();
  // The second writer has not written yet, so readers still see what the first one adds.
  appendFileSync(file, `${line(2)}\n`);
  expect(await revisions()).toEqual([2]);
  const successor = join(store.folder, 'batches', 'one', '000002.jsonl');
  appendFileSync(successor, `#${line(1).length + 2}\n${line(3)}\n`);
  expect(await revisions()).toEqual([3]);
  appendFileSync(successor, line(4).slice(0, 20));
  expect(await revisions()).toEqual([3]);
  appendFileSync(successor, `${line(4).slice(20)}\n`);
  expect(await revisions()).toEqual([4]);
  await first.close();
});
