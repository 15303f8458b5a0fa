// Readers and writers of a tenant share its cached versions.
import { dirname } from 'node:path/posix';
import * as fc from 'fast-check';
import { dotsAt } from '../../../src/core/crdt/handles';
import { type Knowledge, join, noKnowledge } from '../../../src/core/crdt/knowledge';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import { knowledgeBytes } from '../../../src/core/crdt/replicas/knowledge-bytes';
import type { ArtifactStore } from '../../../src/storage/artifact-store';
import { forgetGeneration } from '../../../src/storage/knowledge/generation-cache';
import { TenantStore } from '../../../src/storage/knowledge/tenant-store';
import { cases } from '../../support/size';
import { DeletingMemory } from './deleting-memory';

const TEAM = { namespace: 'default', cadre: 'shop' };
const PAID = { type: 'orSet', name: 'paid' } as const;
const INVOICES = Array.from({ length: 2000 }, (_, number): Operation => ({ ...PAID, add: `INV-${number}` }));

let writes = 0;

const open = (artifacts: ArtifactStore): TenantStore => new TenantStore(artifacts, TEAM, 'acme');

function write(artifacts: ArtifactStore, operations: readonly Operation[]): Promise<void> {
  const change = (replica: ReplicaState): Knowledge => {
    const delta = noKnowledge('keys');
    for (const operation of operations) join(delta, replica.apply(operation, 1) ?? noKnowledge('keys'));
    return delta;
  };
  return open(artifacts).write({ id: `write ${(writes += 1)}`, change });
}

/** Fills a new store with records that this process has not read. */
async function fill(laterSaves: number): Promise<DeletingMemory> {
  const artifacts = new DeletingMemory();
  await write(artifacts, INVOICES);
  for (let save = 0; save < laterSaves; save += 1) await write(artifacts, [{ ...PAID, add: save }]);
  for (const name of artifacts.contents.keys()) forgetGeneration(dirname(name));
  return artifacts;
}

async function readAsStep(artifacts: ArtifactStore): Promise<ReplicaState> {
  const store = open(artifacts);
  const saved = await store.readVersion(await store.pin(undefined));
  return saved.overlay(ReplicaState.create(''), ['catalog']).copy('');
}

test.each([
  ['a large delta', 0],
  ['a snapshot', 63],
  ['a delta after a snapshot', 65],
])(
  'concurrent steps fetch the knowledge once and share it if the last record is %s',
  async (_name, saves) => {
    const artifacts = await fill(saves);
    const fetched: string[] = [];
    const counting = artifacts.withPause(async (name) => {
      if ((artifacts.contents.get(name)?.length ?? 0) > 50_000) fetched.push(name);
    });
    const views = await Promise.all(Array.from({ length: 30 }, () => readAsStep(counting)));
    expect(fetched).toHaveLength(1);
    expect(new Set(views.map((view) => view.entries(PAID))).size).toBe(1);
    expect(views[0]?.entries(PAID).size).toBe(INVOICES.length + saves);
  },
);

test('a step that reads and adds an entry, and its save, scan no other entry', async () => {
  const artifacts = await fill(0);
  const loaded = (await readAsStep(artifacts)).entries(PAID);
  await write(artifacts, [{ ...PAID, add: 'first' }]);
  const scan = jest.spyOn(loaded, Symbol.iterator as never);
  const view = await readAsStep(artifacts);
  view.apply({ ...PAID, add: 'second' }, 1);
  expect(['"first"', '"second"', '"INV-7"'].map((key) => view.copy('').entries(PAID).has(key))).toEqual([
    true,
    true,
    true,
  ]);
  await write(artifacts, [{ ...PAID, add: 'third' }]);
  expect(scan).not.toHaveBeenCalled();
  expect((await readAsStep(artifacts)).entries(PAID).has('"second"')).toBe(false);
});

test('the next generation shares its values with the one before', async () => {
  const artifacts = await fill(0);
  const readEntry = async () => (await readAsStep(artifacts)).entries(PAID).get('"INV-7"');
  const before = await readEntry();
  for (let save = 0; save < 70; save += 1) await write(artifacts, [{ ...PAID, add: save }]);
  expect(await readEntry()).toBe(before);
});

test('the cache does not serve a large version after its deletion', async () => {
  const artifacts = await fill(63);
  const version = await open(artifacts).pin(undefined);
  await open(artifacts).delete('deletion');
  expect((await open(artifacts).readVersion(version)).entries(PAID).size).toBe(0);
});

test('concurrent reads of two stores with the same names get their own values', async () => {
  const stores = [new DeletingMemory(), new DeletingMemory(), new DeletingMemory()];
  for (const [add, artifacts] of stores.slice(1).entries()) await write(artifacts, [{ ...PAID, add }]);
  await readAsStep(new DeletingMemory());
  const views = await Promise.all(stores.map((artifacts) => open(artifacts).read()));
  expect(views.map(({ replica }) => replica.value('orSet', 'paid'))).toEqual([[], [0], [1]]);
});

test('layers and their copies equal replicas that share nothing', async () => {
  const anyChange = fc.record({
    action: fc.constantFrom('add', 'add', 'remove', 'remove', 'layer', 'flatten', 'copy'),
    pick: fc.nat(),
    name: fc.constantFrom('a', 'b'),
    value: fc.nat(2),
  });
  const clone = (replica: ReplicaState): ReplicaState => ReplicaState.read(replica.toJSON());
  const describe = (replica: ReplicaState) => [replica.toJSON(), knowledgeBytes(replica.knowledge)];
  await fc.assert(
    fc.property(fc.array(anyChange, { minLength: 20, maxLength: 40 }), (changes) => {
      type Pair = [layered: ReplicaState, plain: ReplicaState];
      const pairs: Pair[] = [[ReplicaState.create('x'), ReplicaState.create('x')]];
      const frozen: Pair[] = [];
      for (const { action, pick, name, value } of changes) {
        const index = pick % pairs.length;
        const [layered, plain] = pairs[index] as Pair;
        const place = { type: 'orSet', name } as const;
        const removal = { ...place, remove: `${value}`, dots: dotsAt(plain.entries(place), `${value}`) };
        if (action === 'copy') pairs.push([layered.copy('x'), clone(plain)]);
        else if (action === 'layer' || action === 'flatten') {
          frozen.push([layered, plain]);
          pairs[index] = [(action === 'flatten' ? layered.flatten() : layered).layer(), clone(plain)];
        } else
          for (const one of [layered, plain])
            one.apply(action === 'add' ? { ...place, add: value } : removal, 1);
        knowledgeBytes(layered.knowledge);
      }
      for (const [layered, plain] of [...pairs, ...frozen])
        expect(describe(layered)).toEqual(describe(plain));
    }),
    cases(100, 3000),
  );
});
