import { CallJournal } from '../../src/storage/calls/call-journal';
import { RecordCache } from '../../src/storage/calls/record-cache';

function countingStore() {
  const records = new Map<string, Uint8Array>();
  const store = {
    records,
    reads: 0,
    record: async (name: string, content: Uint8Array) =>
      records.get(name) ?? (records.set(name, content), content),
    recall: async (name: string) => ((store.reads += 1), records.get(name)),
  };
  return store;
}

/** Opens the journal, adds `count` calls, and returns the number of entries that it had. */
async function extend(
  store: ReturnType<typeof countingStore>,
  cache: RecordCache | undefined,
  count: number,
) {
  const journal = new CallJournal(store, 'root/step/act', 'agent', undefined, cache);
  await journal.open();
  const { length } = journal.begun;
  for (let at = length; at < length + count; at += 1)
    await journal.begin({ call: `${at}-a`, kind: 'model', name: 'm', try: 1, by: 'b', place: `c/${at}` });
  journal.keepInCache();
  return length;
}

test('a warm journal reads only its first entry and those of other workers', async () => {
  const [store, cache] = [countingStore(), new RecordCache()];
  await extend(store, cache, 100);
  store.reads = 0;
  expect([await extend(store, cache, 0), store.reads]).toEqual([100, 2]);
  await extend(store, undefined, 3);
  store.reads = 0;
  expect([await extend(store, cache, 0), store.reads]).toEqual([103, 6]);
});

test('records that were deleted and written again do not come from the cache', async () => {
  const [store, cache] = [countingStore(), new RecordCache()];
  await extend(store, cache, 5);
  store.records.clear();
  await extend(store, undefined, 2);
  expect(await extend(store, cache, 0)).toBe(2);
});

test('the oldest journals leave a full cache, and one that is too large never enters it', () => {
  const cache = new RecordCache(3000);
  const sizes = { a: 1000, b: 1000, c: 1000, huge: 4000 };
  for (const [name, size] of Object.entries(sizes))
    cache.keep(name, new Map([['record', new Uint8Array(size)]]));
  expect(Object.keys(sizes).filter((name) => cache.take(name))).toEqual(['b', 'c']);
});
