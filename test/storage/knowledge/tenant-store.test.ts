import { saveForTenant } from '../../../src/activities/crdt/save-for-tenant';
import type { SaveDependencies } from '../../../src/activities/crdt/save';
import { noKnowledge } from '../../../src/core/crdt/knowledge';
import { type ArtifactStore, FileArtifactStore } from '../../../src/storage/artifact-store';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { pruneTenantVersions } from '../../../src/storage/knowledge/prune-tenant-versions';
import { TenantStore } from '../../../src/storage/knowledge/tenant-store';
import { ownerFolder } from '../../../src/storage/owner-folder';
import { NEW_KEY, keyringOf, storedText } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';

const TEAM = { namespace: 'default', cadre: 'shop' };
const READER = { id: 'reader', run: '0123456789abcdef' };

let folder: TemporaryFolder;
let artifacts: FileArtifactStore;
let writes = 0;

beforeEach(() => {
  folder = new TemporaryFolder();
  artifacts = new FileArtifactStore(folder.path);
});
afterEach(() => folder.remove());

const open = (store: ArtifactStore = artifacts, team = TEAM) => new TenantStore(store, team, 'acme');
const readPlan = async (store = open()) => (await store.read()).replica.value('lwwRegister', 'plan');

async function assign(value: string, times = 1, store = open()): Promise<void> {
  for (let time = 0; time < times; time += 1) {
    await store.write({
      id: `write ${(writes += 1)}`,
      change: (replica) =>
        replica.apply({ type: 'lwwRegister', name: 'plan', assign: value }, 1) ?? noKnowledge('keys'),
    });
  }
}

test('an old version stays while a task refers to it, and a prune then removes it', async () => {
  await assign('bronze');
  const version = await open().pin(READER);
  await artifacts.record(`${ownerFolder(READER)}/knowledge/first-read`, new Uint8Array());
  await assign('silver', 70);
  await assign('gold', 130);
  const prune = (before: number) => pruneTenantVersions(artifacts, TEAM, before);
  const readOld = async () => (await open().readVersion(version)).value('lwwRegister', 'plan');

  await prune(Date.now() + 1000);
  expect(await readOld()).toBe('bronze');
  await artifacts.removeRecords(ownerFolder(READER));
  await prune(0);
  expect(await readOld()).toBe('bronze');
  await prune(Date.now() + 1000);
  expect([await readOld(), await readPlan()]).toEqual(['gold', 'gold']);
  expect(storedText(folder.path)).not.toMatch(/bronze|silver/);
});

test('a prune removes the record of a deleted reader from the current generation', async () => {
  await assign('bronze');
  const stored = { ...READER, id: 'stored' };
  for (const reader of [READER, stored]) await open().pin(reader);
  await artifacts.record(`${ownerFolder(stored)}/knowledge/first-read`, new Uint8Array());
  const countAfterPrune = async (before: number): Promise<number> => {
    await pruneTenantVersions(artifacts, TEAM, before);
    const records = await Array.fromAsync(artifacts.listRecords('tenant-knowledge'));
    return records.filter(({ name }) => name.includes('/readers/')).length;
  };
  expect([await countAfterPrune(0), await countAfterPrune(Date.now() + 1000)]).toEqual([2, 1]);
  expect(await readPlan()).toBe('bronze');
});

test('two tenants have separate knowledge', async () => {
  await assign('gold');
  expect([await readPlan(), await readPlan(new TenantStore(artifacts, TEAM, 'globex'))]).toEqual([
    'gold',
    undefined,
  ]);
});

test('a deletion removes all versions', async () => {
  await assign('bronze');
  const version = await open().pin(READER);
  await assign('gold', 70);
  await open().delete('deletion');
  expect((await open().readVersion(version)).value('lwwRegister', 'plan')).toBeUndefined();
  expect(storedText(folder.path)).not.toMatch(/bronze|gold/);
});

test('the cache serves neither another team nor a store that was emptied', async () => {
  await assign('bronze');
  expect([await readPlan(), await readPlan(open(artifacts, { ...TEAM, cadre: 'other' }))]).toEqual([
    'bronze',
    undefined,
  ]);
  await artifacts.removeRecords('tenant-knowledge');
  expect(await readPlan()).toBeUndefined();
});

test("an encrypted store has neither the values nor the tenant's name in clear text", async () => {
  const store = open(encryptArtifacts(artifacts, keyringOf(NEW_KEY)));
  await assign('gold plan', 70, store);
  expect(await readPlan(store)).toBe('gold plan');
  expect(storedText(folder.path)).not.toMatch(/gold plan|acme/);
  await expect(readPlan(open(encryptArtifacts(artifacts, undefined)))).rejects.toMatchObject({
    type: 'EncryptionKeyMissing',
  });
});

test('a repeated save counts once, also after hundreds of other saves', async () => {
  const dependencies = { artifacts, replicas: { team: TEAM } } as unknown as SaveDependencies;
  const parts = [{ decisions: [], operations: [{ type: 'pnCounter', name: 'paid', by: 1 } as const] }];
  const save = () =>
    saveForTenant(dependencies, 'acme', parts, { root: 'task/run', id: 'save', task: 'task' });
  const first = await save();
  await assign('gold', 300);
  expect(await save()).toEqual(first);
  expect((await open().read()).replica.value('pnCounter', 'paid')).toBe(1);
});
