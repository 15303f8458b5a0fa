import { writeDeletionMark } from '../../../src/storage/thread/deletion-mark';
import { Transcript } from '../../../src/storage/thread/thread-store';
import { Store } from './store';

const LISTING = 'thread-owners/ada/key';

test('a mark that arrives after a concurrent deletion is removed', async () => {
  const store = new Store();
  await new Transcript(store, 'key').owner.write('ada');
  await store.record(LISTING, Buffer.from('"chat"'));
  await writeDeletionMark(new Store(store.contents, () => store.contents.delete(LISTING)), LISTING);
  expect([...store.contents.keys()]).toEqual(['threads/key/owner']);
});
