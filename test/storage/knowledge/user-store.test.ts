// Writers, a deletion and crashes in random orders, one request to the store at a time.
import { setImmediate } from 'node:timers/promises';
import type { Operation } from '../../../src/core/crdt/replica';
import { UserStore, type UserWrite } from '../../../src/storage/knowledge/user-store';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { rounds } from '../../support/size';
import { Random } from '../../support/random';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { NEW_KEY, OLD_KEY, keyringOf } from '../../support/encryption';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TemporaryFolder } from '../../support/temporary-folder';

class Store extends MemoryArtifacts {
  requests = 0;
  /** Runs before and after each request. */
  pause = (): Promise<void> => Promise.resolve();

  override record(name: string, content: Uint8Array) {
    return this.paused(() => super.record(name, content));
  }

  override recall(name: string) {
    return this.paused(() => super.recall(name));
  }

  async *listRecords(folder: string) {
    for (const name of this.namesIn(folder)) yield { name, writtenAt: 0 };
  }

  async removeRecords(folder: string) {
    const names = this.namesIn(folder);
    for (const name of names) await this.removeRecord(name);
    return names.length;
  }

  removeRecord(name: string) {
    return this.paused(async () => void this.contents.delete(name));
  }

  get text(): string {
    return Buffer.concat([...this.contents.values()]).toString();
  }

  private namesIn(folder: string): string[] {
    return [...this.contents.keys()].filter((name) => name.startsWith(`${folder}/`));
  }

  private async paused<Result>(work: () => Promise<Result>): Promise<Result> {
    this.requests += 1;
    await this.pause();
    const result = await work();
    await this.pause();
    return result;
  }
}

const disk = TemporaryFolder.ofEachTest();
const count: Operation = { type: 'pnCounter', name: 'n', by: 1 };
const add = (value: string): Operation => ({ type: 'orSet', name: 's', add: value });
const remove = (value: string): Operation => ({ type: 'orSet', name: 's', remove: `"${value}"`, dots: [] });
/** A write of a task that began before any deletion, and has seen all writes. */
const writeOf = (id: string, ...operations: Operation[]): UserWrite => ({
  id,
  select: (deletedAt) => (deletedAt ? [] : [{ operations, at: 0, saw: 0, lastWrite: Infinity }]),
});

function unsteady(seed: number, crashRate: number): { artifacts: Store; user: UserStore } {
  const random = new Random(seed);
  const artifacts = new Store();
  artifacts.pause = async () => {
    // A long pause lets others finish whole generations.
    for (let left = random.oneOf([0, 0, 0, 0, 0, 1, 1, 2, 3, 80]); left > 0; left -= 1)
      await Promise.resolve();
    if (random.between(0, 1) < 0.02) await setImmediate();
    if (random.between(0, 1) < crashRate) throw new Error('crash');
  };
  return { artifacts, user: new UserStore(artifacts, 'key') };
}

async function retrying(work: () => Promise<unknown>): Promise<void> {
  await work().catch((error: Error) => (error.message === 'crash' ? retrying(work) : Promise.reject(error)));
}

const SEEDS = Array.from({ length: rounds(40, 400) }, (_, seed) => seed);
const WRITERS = ['a', 'b', 'c', 'd'];

test('concurrent writes that crash and repeat count once each, and removed values leave the store', async () => {
  for (const seed of SEEDS) {
    const { artifacts, user } = unsteady(seed, seed % 2 === 0 ? 0 : 0.01);
    const work = async (name: string): Promise<void> => {
      for (let round = 0; round < 6; round += 1) {
        const last = round % 2 === 0 ? add(`secret ${name}`) : remove(`secret ${name}`);
        await retrying(() => user.write(writeOf(`${name}${round}`, count, add(`${name}${round}`), last)));
      }
    };
    await Promise.all(WRITERS.map(work));
    artifacts.pause = () => Promise.resolve();
    const { replica } = await user.read();
    const found = [replica.value('pnCounter', 'n'), replica.value('orSet', 's').length];
    // A writer that crashes in a removed generation leaves its record until a deletion.
    const isKept = seed % 2 === 0 && artifacts.text.includes('secret');
    expect({ seed, found, isKept }).toEqual({ seed, found: [24, 24], isKept: false });
  }
});

test('a deletion among running writers leaves no value', async () => {
  for (const seed of SEEDS) {
    const { artifacts, user } = unsteady(seed, 0);
    const work = async (name: string): Promise<void> => {
      for (let round = 0; round < 5; round += 1) {
        await user.write(writeOf(`${name}${round}`, add(`secret ${name}${round}`)));
        if (name === 'a' && round === seed % 5) await user.delete('deletion');
      }
    };
    await Promise.all(WRITERS.map(work));
    const { replica } = await user.read();
    expect([seed, replica.value('orSet', 's'), artifacts.text.includes('secret')]).toEqual([seed, [], false]);
  }
});

test('writers in a real folder do not fail when another one removes a generation', async () => {
  const artifacts = new FileArtifactStore(disk.path);
  const work = async (name: string): Promise<void> => {
    for (let round = 0; round < rounds(12, 80); round += 1)
      await new UserStore(artifacts, 'key').write(writeOf(`${name}${round}`, count, add(name), remove(name)));
  };
  await Promise.all(WRITERS.map(work));
  expect((await new UserStore(artifacts, 'key').read()).replica.value('pnCounter', 'n')).toBe(
    4 * rounds(12, 80),
  );
});

test('a repeated deletion removes what a crashed writer has left', async () => {
  const artifacts = new Store();
  const user = new UserStore(artifacts, 'key');
  await user.write(writeOf('1', add('secret')));
  await user.delete('first');
  await artifacts.record('knowledge/key/data/0/2', Buffer.from('secret'));
  await user.delete('second');
  expect(artifacts.text).not.toContain('secret');
});

test.each([
  ['intact', 3, false],
  ['intact', 11, false],
  ['damaged', 11, true],
])(
  'a deletion of %s knowledge with %d saves can be repeated after a kill at each request',
  async (_name, saves, isDamaged) => {
    for (let limit = 0, isKilled = true; isKilled; limit += 1) {
      const artifacts = new Store();
      const user = new UserStore(artifacts, 'key');
      for (let save = 0; save < saves; save += 1) await user.write(writeOf(`${save}`, add(`secret ${save}`)));
      if (isDamaged) artifacts.contents.set('knowledge/key/data/1/2', Buffer.from('{secret'));
      let pauses = 0;
      artifacts.pause = () => ((pauses += 1) > limit ? Promise.reject(new Error('kill')) : Promise.resolve());
      isKilled = await user.delete('first').then(
        () => false,
        () => true,
      );
      artifacts.pause = () => Promise.resolve();
      if (isKilled) await user.delete('second');
      expect([limit, artifacts.text.includes('secret')]).toEqual([limit, false]);
      expect((await user.read()).replica.value('orSet', 's')).toEqual([]);
    }
  },
);

test('a repeated removal erases what its first try has left, and no entry is dropped for its age', async () => {
  const artifacts = new Store();
  const user = new UserStore(artifacts, 'key');
  await user.write(writeOf('1', add('secret'), ...Array.from({ length: 2100 }, (_, at) => add(`${at}`))));
  jest.spyOn(artifacts, 'removeRecords').mockRejectedValueOnce(new Error('crash'));
  await expect(user.write(writeOf('2', remove('secret')))).rejects.toThrow('crash');
  await user.write(writeOf('3', remove('secret')));
  expect([artifacts.text.includes('secret'), (await user.read()).replica.value('orSet', 's').length]).toEqual(
    [false, 2100],
  );
});

test('knowledge whose key is gone can be deleted and used again', async () => {
  const artifacts = new Store();
  const open = (key: string) => new UserStore(encryptArtifacts(artifacts, keyringOf(key)), 'key');
  for (let write = 0; write < 10; write += 1) await open(OLD_KEY).write(writeOf(`${write}`, count));
  const user = open(NEW_KEY);
  await expect(user.read()).rejects.toMatchObject({ type: 'EncryptionKeyMissing' });
  await user.delete('deletion');
  await user.write({ id: 'new', select: () => [{ operations: [count], at: 0, saw: 0 }] });
  expect((await user.read()).replica.value('pnCounter', 'n')).toBe(1);
  expect([...artifacts.contents.keys()].filter((name) => /data\/[012]\//.test(name))).toEqual([]);
});

test('a store that cannot delete refuses a deletion', async () => {
  await expect(new UserStore(new MemoryArtifacts(), 'key').delete('id')).rejects.toThrow('removeRecords');
});

test('a read after 1,000 writes takes fewer than 30 requests', async () => {
  const artifacts = new Store();
  const user = new UserStore(artifacts, 'key');
  for (let write = 0; write < 1007; write += 1) await user.write(writeOf(`${write}`, count));
  artifacts.requests = 0;
  expect((await user.read()).replica.value('pnCounter', 'n')).toBe(1007);
  expect(artifacts.requests).toBeLessThan(30);
});
