import { appendFileSync, copyFileSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkEncryption } from '../../../src/cli/commands/doctor/encryption';
import { type ArtifactStore, FileArtifactStore } from '../../../src/storage/artifact-store';
import { encryptArtifacts } from '../../../src/storage/encryption/encrypt-artifacts';
import { type Journal, type JournalPosition, openJournal } from '../../../src/features/batch/storage/journal';
import { openArtifacts } from '../../../src/storage/open-artifacts';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { artifactStoreLaws } from '../../support/artifact-store-laws';
import { NEW_KEY, OLD_KEY, WRONG_KEY, filesIn, keyringOf, storedText } from '../../support/encryption';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const SECRET = Buffer.from('planted secret');
const KEY_MISSING = { type: 'EncryptionKeyMissing' };
const CHANGED = { type: 'DecryptionFailed' };

const open = (...keys: string[]): ArtifactStore =>
  openArtifacts({ CADRE_ARTIFACTS: folder.path, CADRE_ENCRYPTION_KEYS: keys.join(',') });

describe('two clients during a rotation', () => {
  artifactStoreLaws(() => [open(OLD_KEY, NEW_KEY), open(NEW_KEY, OLD_KEY)]);
});

test.each([
  ['with a key', [OLD_KEY], false],
  ['without a key', [], true],
])('%s, a search finds secrets in the folder only if they are clear', async (_, keys, isFound) => {
  await open(...keys).put(Buffer.from('secret artifact'));
  await open(...keys).record('calls/a/1', Buffer.from('secret record'));
  const journal = openJournal(open(...keys), 'batches/a/journal-0');
  await journal.append('"secret line"');
  await journal.close();
  for (const kind of ['artifact', 'record', 'line'])
    expect(storedText(folder.path).includes(`secret ${kind}`)).toBe(isFound);
});

test('clear data stays readable, and keeps its first write and its reference', async () => {
  const reference = await open().put(SECRET);
  await open().record('calls/a/1', SECRET);
  expect(await open(OLD_KEY).get(reference)).toEqual(SECRET);
  expect(await open(OLD_KEY).record('calls/a/1', Buffer.from('late'))).toEqual(SECRET);
  expect(await open(OLD_KEY).put(SECRET)).toEqual(reference);
});

test.each([[[]], [[WRONG_KEY]], [[NEW_KEY]]])(
  'a process without the key fails and changes nothing (%#)',
  async (keys) => {
    const reference = await open(OLD_KEY).put(SECRET);
    await open(OLD_KEY).record('calls/a/1', SECRET);
    const before = storedText(folder.path);
    await expect(open(...keys).get(reference)).rejects.toMatchObject(KEY_MISSING);
    await expect(open(...keys).preview?.(reference, 2)).rejects.toMatchObject(KEY_MISSING);
    await expect(open(...keys).recall('calls/a/1')).rejects.toMatchObject(KEY_MISSING);
    await expect(open(...keys).record('calls/a/1', Buffer.from('late'))).rejects.toMatchObject(KEY_MISSING);
    expect(storedText(folder.path)).toBe(before);
  },
);

test('a reader of an earlier version does not open or remove an encrypted artifact', async () => {
  const reference = await open(OLD_KEY).put(SECRET);
  await expect(new FileArtifactStore(folder.path).get(reference)).rejects.toMatchObject({
    type: 'ArtifactMissing',
  });
  expect(await open(OLD_KEY).get(reference)).toEqual(SECRET);
});

test('content has one copy per key that wrote it, so new tasks do not need an old key', async () => {
  await open(OLD_KEY).put(SECRET);
  await open(OLD_KEY).put(SECRET);
  expect(filesIn(folder.path)).toHaveLength(1);
  const reference = await open(NEW_KEY, OLD_KEY).put(SECRET);
  expect(await open(NEW_KEY).get(reference)).toEqual(SECRET);
});

test('a changed artifact is kept and reported, and writing it again repairs it', async () => {
  const reference = await open(OLD_KEY).put(SECRET);
  appendFileSync(filesIn(folder.path)[0] ?? '', 'x');
  await expect(open(OLD_KEY).get(reference)).rejects.toMatchObject(CHANGED);
  expect(filesIn(folder.path)).toHaveLength(1);
  await open(OLD_KEY).put(SECRET);
  expect(await open(OLD_KEY).get(reference)).toEqual(SECRET);
});

test('a record under another name is refused', async () => {
  await open(OLD_KEY).record('calls/a/1', SECRET);
  copyFileSync(join(folder.path, 'calls/a/1'), join(folder.path, 'calls/a/2'));
  await expect(open(OLD_KEY).recall('calls/a/2')).rejects.toMatchObject(CHANGED);
});

test('content that is itself encrypted is returned unchanged', async () => {
  const content = await keyringOf(OLD_KEY).seal(SECRET, 'elsewhere');
  expect(await open(OLD_KEY).get(await open(OLD_KEY).put(content))).toEqual(content);
});

test('a custom store gets only encrypted bytes, and keeps its class and its other methods', async () => {
  class Custom extends MemoryArtifacts {
    readonly #name = 'custom';
    name(): string {
      return this.#name;
    }
  }
  const custom = Object.freeze(new Custom());
  const store = encryptArtifacts(encryptArtifacts(custom, keyringOf(OLD_KEY)), undefined);
  expect(await store.get(await store.put(SECRET))).toEqual(SECRET);
  await store.record('calls/a/1', SECRET);
  expect([...custom.contents.values()].map((one) => Buffer.from(one).includes(SECRET))).toEqual([
    false,
    false,
  ]);
  expect(store instanceof Custom && store.name()).toBe('custom');
  expect('preview' in store).toBe(false);
});

test('a custom store around an encrypted one writes data that other clients can read', async () => {
  const inner = open(OLD_KEY);
  const logging: ArtifactStore = {
    put: (content) => inner.put(content),
    get: (reference) => inner.get(reference),
    record: (name, content) => inner.record(name, content),
    recall: (name) => inner.recall(name),
  };
  for (const [index, store] of [logging, encryptArtifacts(logging, keyringOf(OLD_KEY))].entries()) {
    const content = Buffer.from(`content ${index}`);
    expect(await inner.get(await store.put(content))).toEqual(content);
    expect(await store.record(`calls/a/${index}`, content)).toEqual(content);
    expect(await inner.recall(`calls/a/${index}`)).toEqual(content);
  }
});

describe('a journal', () => {
  const NAME = 'batches/a/journal-0';
  const firstFile = (): string => join(folder.path, NAME, '000001.jsonl');

  async function write(store: ArtifactStore, ...lines: number[]): Promise<unknown[]> {
    const journal: Journal = openJournal(store, NAME);
    try {
      const earlier = await journal.claim();
      for (const line of lines) await journal.append(`[${line}]`);
      return earlier.flat();
    } finally {
      await journal.close();
    }
  }

  test.each(['files', 'records'])('in %s continues after keys are enabled and rotated', async (kind) => {
    const plain = kind === 'files' ? new FileArtifactStore(folder.path) : new MemoryArtifacts();
    const store = (...keys: string[]) =>
      encryptArtifacts(plain, keys.length === 0 ? undefined : keyringOf(...keys));
    await write(store(), 1);
    expect(await write(store(OLD_KEY), 2)).toEqual([1]);
    await expect(write(store(), 9)).rejects.toMatchObject(KEY_MISSING);
    await expect(write(store(WRONG_KEY), 9)).rejects.toMatchObject(KEY_MISSING);
    expect(await write(store(NEW_KEY, OLD_KEY), 3)).toEqual([1, 2]);
    expect(await write(store(NEW_KEY, OLD_KEY))).toEqual([1, 2, 3]);
  });

  test('in files cannot be read by earlier versions, which read each entry of its folder', async () => {
    const readAll = () =>
      readdirSync(join(folder.path, NAME)).map((name) => readFileSync(join(folder.path, NAME, name)));
    await write(open(), 1);
    expect(readAll()).toHaveLength(1);
    await write(open(OLD_KEY), 2);
    expect(readAll).toThrow('EISDIR');
  });

  test.each(['~', '~AENBRFJFAQ'])(
    'skips the torn last line %s, also after another writer has continued',
    async (torn) => {
      await write(open(OLD_KEY), 1);
      appendFileSync(firstFile(), torn);
      expect(await write(open(OLD_KEY), 2)).toEqual([1]);
      expect(await write(open(OLD_KEY))).toEqual([1, 2]);
    },
  );

  test.each([
    ['start', (line: string) => line.slice(1)],
    ['middle', (line: string) => `${line.slice(0, 30)}AAAA${line.slice(30)}`],
    ['end', (line: string) => line.slice(0, -1)],
  ])('reports a line with a damaged %s', async (_, damage) => {
    await write(open(OLD_KEY), 1, 2, 3);
    const lines = readFileSync(firstFile(), 'utf8').split('\n');
    for (const damaged of [1, 2]) {
      writeFileSync(
        firstFile(),
        lines.map((line, index) => (index === damaged ? damage(line) : line)).join('\n'),
      );
      await expect(openJournal(open(OLD_KEY), NAME).read()).rejects.toMatchObject(CHANGED);
    }
  });

  test('reports a damaged line to a reader that gets the lines one by one', async () => {
    await write(open(OLD_KEY), 1, 2, 3, 4);
    const [header, first, second, third = '', fourth] = readFileSync(firstFile(), 'utf8').split('\n');
    writeFileSync(firstFile(), `${header}\n`);
    const journal = openJournal(open(OLD_KEY), NAME);
    let position: JournalPosition | undefined;
    const add = async (line: string | undefined): Promise<unknown[]> => {
      appendFileSync(firstFile(), `${line}\n`);
      const { content, end } = await journal.readAfter(position);
      position = end;
      return content.flat();
    };
    expect([await add(first), await add(second)]).toEqual([[1], [2]]);
    await add(third.slice(0, -1));
    await expect(add(fourth)).rejects.toMatchObject(CHANGED);
  });
});

test('doctor reports the key, and a machine that lacks the key of an earlier check', async () => {
  const check = (...keys: string[]) =>
    checkEncryption(open(), keys.length === 0 ? undefined : keyringOf(...keys));
  expect(await check()).toBeUndefined();
  expect(await check(OLD_KEY)).toMatchObject({ kind: 'ok', message: 'the key "old" encrypts new data' });
  expect(await check()).toMatchObject({
    kind: 'warning',
    message: expect.stringContaining('no keys') as string,
  });
  expect(await check(NEW_KEY, OLD_KEY)).toMatchObject({ kind: 'ok' });
  expect(await check(OLD_KEY)).toMatchObject({
    kind: 'warning',
    message: expect.stringContaining('"new"') as string,
  });
  expect(await check(NEW_KEY, WRONG_KEY)).toMatchObject({ kind: 'warning' });
  expect(filesIn(folder.path)).toHaveLength(2);
});

test('a reader without keys reports an outage of the store, not a missing artifact', async () => {
  const reference = await open(OLD_KEY).put(SECRET);
  const store = new FileArtifactStore(folder.path);
  store.recall = () => Promise.reject(new Error('the store is down'));
  await expect(encryptArtifacts(store, undefined).get(reference)).rejects.toThrow('the store is down');
});
