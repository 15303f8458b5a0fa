import { FileArtifactStore } from '../../src/storage/artifact-store';
import { Copies } from '../../src/storage/copies/copies';
import { listCopies } from '../../src/storage/copies/find-copy';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const CONTENT = Buffer.from('the same bytes in every task');

class CountingStore extends FileArtifactStore {
  listed = 0;

  override async *listRecords(name: string): ReturnType<FileArtifactStore['listRecords']> {
    for await (const record of super.listRecords(name)) {
      this.listed += 1;
      yield record;
    }
  }
}

function openCopies(store: CountingStore, role: 'given' | 'made', id: string): Copies {
  return new Copies(store, role, { namespace: 'default', id });
}

async function listOwners(store: CountingStore, artifact: string): Promise<string[]> {
  const owners: string[] = [];
  for await (const owner of listCopies(store, artifact)) owners.push(owner);
  return owners;
}

test('a task that has its own copy lists no copy of an equal task', async () => {
  const store = new CountingStore(folder.path);
  for (let task = 0; task < 10; task += 1) await openCopies(store, 'made', `task-${task}`).put(CONTENT);
  const copies = openCopies(store, 'made', 'last');

  await copies.adopt(await copies.put(CONTENT));

  expect(store.listed).toBe(1);
});

test.each(['given', 'made'] as const)('an owner takes an upload over as %s', async (role) => {
  const store = new CountingStore(folder.path);
  const reference = await new Copies(store, 'given').put(CONTENT);

  await openCopies(store, role, 'task').adopt(reference);

  const owners = await listOwners(store, reference.artifact);
  expect(owners).toEqual([expect.stringMatching(/^[0-9a-f]{32}$/)]);
});

test('a client removes a second upload of content that the owner already has', async () => {
  const store = new CountingStore(folder.path);
  const copies = openCopies(store, 'given', 'task');
  await copies.put(CONTENT);
  const reference = await new Copies(store, 'given').put(CONTENT);

  await copies.adopt(reference);

  expect(await listOwners(store, reference.artifact)).toHaveLength(1);
});
