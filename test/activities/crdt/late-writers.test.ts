// A writer stops at each of its requests to the store. Another process repeats its work, and the first one continues later.
import { randomUUID } from 'node:crypto';
import { type SaveDependencies, saveForUser } from '../../../src/activities/crdt/save';
import { saveForTenant } from '../../../src/activities/crdt/save-for-tenant';
import { takeBackGroup } from '../../../src/activities/crdt/take-back';
import { noKnowledge } from '../../../src/core/crdt/knowledge';
import { type Operation, ReplicaState } from '../../../src/core/crdt/replica';
import type { Save } from '../../../src/core/crdt/saving/save-state';
import type { ArtifactStore } from '../../../src/storage/artifact-store';
import { TenantStore } from '../../../src/storage/knowledge/tenant-store';
import { UserStore } from '../../../src/storage/knowledge/user-store';
import { DeletingMemory } from '../../storage/knowledge/deleting-memory';
import { isAllowedForFunction } from '../../support/function-role';

const OPTIONS = { root: 'task/run', id: 'save', task: 'task' };
/** More writes than a head recognises. */
const MANY = 330;
const CREDIT: Operation = { type: 'pnCounter', name: 'credit', by: 100 };
const VISIT: Operation = { type: 'gCounter', name: 'visits', by: 1 };

let team = { namespace: 'default', cadre: 'shop' };

const PROCESS = { TenantStore, saveForTenant, saveForUser, takeBackGroup };
/** The frozen writer has its own modules, and so its own queues and caches. */
let frozenProcess = PROCESS;
jest.isolateModules(() => {
  const modules = ['save-for-tenant', 'save', 'take-back', '../../storage/knowledge/tenant-store'].map(
    (name) => jest.requireActual(`../../../src/activities/crdt/${name}`),
  );
  frozenProcess = Object.assign({}, ...modules);
});
const frozenStores = new WeakSet<ArtifactStore>();
const findProcess = (artifacts: ArtifactStore): typeof PROCESS =>
  frozenStores.has(artifacts) ? frozenProcess : PROCESS;

const depend = (artifacts: ArtifactStore) => ({ artifacts, replicas: { team } }) as SaveDependencies;
const stepOf = (operation: Operation) => ({
  operations: [operation],
  at: 0,
  saw: 0,
  lastWrite: 0,
  startedAt: 1,
  user: 'ada',
});

interface Owner {
  open(artifacts: ArtifactStore): TenantStore | UserStore;
  save(artifacts: ArtifactStore, operation: Operation): Promise<{ saves: readonly Save[] }>;
  /** Writes without a receipt. */
  write(artifacts: ArtifactStore, id: string, operation: Operation): Promise<unknown>;
}

const tenant: Owner = {
  open: (artifacts) => new TenantStore(artifacts, team, 'acme'),
  save: (artifacts, operation) =>
    findProcess(artifacts).saveForTenant(
      depend(artifacts),
      'acme',
      [{ decisions: [], operations: [operation] }],
      OPTIONS,
    ),
  write: (artifacts, id, operation) =>
    new TenantStore(artifacts, team, 'acme').write({
      id,
      change: (replica) => replica.apply(operation, 1) ?? noKnowledge('keys'),
    }),
};
const user: Owner = {
  open: (artifacts) => new UserStore(artifacts, 'ada'),
  save: (artifacts, operation) =>
    findProcess(artifacts).saveForUser(artifacts, 'ada', [stepOf(operation)], OPTIONS),
  write: (artifacts, id, operation) =>
    new UserStore(artifacts, 'ada').write({ id, select: () => [stepOf(operation)] }),
};

afterEach(() => jest.restoreAllMocks());

async function writeMany(owner: Owner, artifacts: ArtifactStore, length = MANY): Promise<void> {
  for (let number = 0; number < length; number += 1) await owner.write(artifacts, `visit ${number}`, VISIT);
}

/** Runs `test` for each request of a writer. The writer waits before that request until `meanwhile` has ended. */
async function forEachPause(
  test: (
    artifacts: DeletingMemory,
    run: (
      write: (store: ArtifactStore) => Promise<unknown>,
      meanwhile: () => Promise<unknown>,
    ) => Promise<void>,
  ) => Promise<void>,
): Promise<void> {
  for (let pauseAt = 1; ; pauseAt += 1) {
    const artifacts = new DeletingMemory();
    let requests = 0;
    // The writer must make the same requests in each round, so it starts with the same cache.
    team = { ...team, cadre: randomUUID() };
    await test(artifacts, async (write, meanwhile) => {
      await new frozenProcess.TenantStore(artifacts, team, 'acme').read();
      const store = artifacts.withPause(async () => (requests += 1) === pauseAt && meanwhile());
      frozenStores.add(store);
      await write(store);
      if (requests < pauseAt) await meanwhile();
    });
    if (requests < pauseAt) return;
  }
}

describe.each([
  ['tenant', tenant],
  ['user', user],
])('the knowledge of a %s', (_name, owner) => {
  const readState = async (artifacts: ArtifactStore) => (await owner.open(artifacts).read()).replica;
  const undo = (artifacts: ArtifactStore, saves: readonly Save[]) =>
    findProcess(artifacts).takeBackGroup(depend(artifacts), saves, { task: 'task', isSent: false });

  test.each([CREDIT, { type: 'gCounter', name: 'credit', by: 100 } as const])(
    'a frozen save of a $type counts once after hundreds of other saves',
    (credit) =>
      forEachPause(async (artifacts, run) => {
        await run(
          (store) => owner.save(store, credit),
          () => owner.save(artifacts, credit).then(() => writeMany(owner, artifacts)),
        );
        expect((await readState(artifacts)).value(credit.type, 'credit')).toBe(100);
      }),
  );

  test('a frozen undo counts once after hundreds of other saves', () =>
    forEachPause(async (artifacts, run) => {
      const { saves } = await owner.save(artifacts, CREDIT);
      await run(
        (store) => undo(store, saves),
        () => undo(artifacts, saves).then(() => writeMany(owner, artifacts)),
      );
      expect((await readState(artifacts)).value('pnCounter', 'credit')).toBe(0);
    }));

  test('an undo that is first repeated after hundreds of other saves counts once', () =>
    forEachPause(async (artifacts, run) => {
      const { saves } = await owner.save(artifacts, CREDIT);
      await run(
        (store) => undo(store, saves),
        () => writeMany(owner, artifacts).then(() => undo(artifacts, saves)),
      );
      expect((await readState(artifacts)).value('pnCounter', 'credit')).toBe(0);
    }));

  test('a frozen save does not restore its value after a deletion and hundreds of other saves', () =>
    forEachPause(async (artifacts, run) => {
      const secret: Operation = { type: 'gSet', name: 'notes', add: 'secret' };
      await run(
        (store) => owner.save(store, secret),
        async () => {
          await owner.save(artifacts, secret);
          await owner.open(artifacts).delete('deletion');
          await writeMany(owner, artifacts);
        },
      );
      expect(artifacts.text).not.toContain('secret');
    }));

  test('a slow snapshot does not restore deleted values', () =>
    forEachPause(async (artifacts, run) => {
      await owner.write(artifacts, 'first', { type: 'orSet', name: 'notes', add: 'secret' });
      // The next save closes a generation of either owner.
      await writeMany(owner, artifacts, 62);
      await run(
        (store) => owner.save(store, CREDIT),
        () => owner.open(artifacts).delete('deletion'),
      );
      expect(artifacts.text).not.toContain('secret');
    }));

  test('the role of a function lets a save remove what it has written after a deletion', async () => {
    const removed: string[] = [];
    await forEachPause(async (artifacts, run) => {
      await owner.write(artifacts, 'first', VISIT);
      await run(
        (store) => {
          store.removeRecords = (folder) => (removed.push(folder), artifacts.removeRecords(folder));
          return owner.save(store, CREDIT);
        },
        () => owner.open(artifacts).delete('deletion'),
      );
    });
    expect(removed).not.toEqual([]);
    expect(removed.filter((folder) => !isAllowedForFunction('s3:DeleteObject', `cadre/${folder}/1`))).toEqual(
      [],
    );
  });
});

test('a save that has changed nothing changes nothing when it is repeated', async () => {
  const artifacts = new DeletingMemory();
  const secret: Operation = { type: 'gSet', name: 'notes', add: 'secret' };
  await tenant.write(artifacts, 'first', secret);
  await tenant.save(artifacts, secret);
  await tenant.open(artifacts).delete('deletion');
  await tenant.save(artifacts, secret);
  expect(artifacts.text).not.toContain('secret');
});

test('a save that the full tenant has refused does not arrive after another task has made room', () =>
  forEachPause(async (artifacts, run) => {
    const store = new TenantStore(artifacts, team, 'acme');
    const isFull = jest.spyOn(TenantStore.prototype as never, 'checkSize');
    let isRefused = false;
    await run(
      (paused) => tenant.save(paused, CREDIT),
      async () => {
        await writeMany(tenant, artifacts, 1);
        const checkSize = Reflect.get(store, 'checkSize') as (before: number, after: number) => void;
        isFull.mockImplementationOnce((() => checkSize.call(store, 0, Infinity)) as never);
        isRefused = 'isRefused' in (await tenant.save(artifacts, CREDIT));
        isFull.mockRestore();
      },
    );
    expect((await store.read()).replica.value('pnCounter', 'credit')).toBe(isRefused ? 0 : 100);
  }));

test("a row's own save is left out if the save of its range has arrived hundreds of saves ago", async () => {
  const artifacts = new DeletingMemory();
  const shared = await user.save(artifacts, CREDIT);
  await writeMany(user, artifacts);
  const own = { ...OPTIONS, id: 'row', includedIn: OPTIONS.id };
  expect(await saveForUser(artifacts, 'ada', [stepOf(CREDIT)], own)).toEqual(shared);
  expect((await user.open(artifacts).read()).replica.value('pnCounter', 'credit')).toBe(100);
});

test("a repeated copy of the team's counter counts once after hundreds of other saves", async () => {
  const artifacts = new DeletingMemory();
  const store = new TenantStore(artifacts, team, 'acme');
  const ofTeam = ReplicaState.create('team');
  ofTeam.apply(CREDIT, 1);
  await store.copyFromTeam(ofTeam.knowledge, 'credit');
  await writeMany(tenant, artifacts);
  await store.copyFromTeam(ofTeam.knowledge, 'credit');
  expect((await store.read()).replica.value('pnCounter', 'credit')).toBe(100);
});

test('a save counts once if a worker of 0.8.0 has closed its generation', async () => {
  const artifacts = new DeletingMemory();
  await tenant.save(artifacts, CREDIT);
  await writeMany(tenant, artifacts);
  for (const name of artifacts.contents.keys())
    if (name.includes('/generations/')) artifacts.contents.set(name, new Uint8Array());
  await tenant.save(artifacts, CREDIT);
  expect((await tenant.open(artifacts).read()).replica.value('pnCounter', 'credit')).toBe(100);
});
