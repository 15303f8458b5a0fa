import { mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { VALUE_MAXIMUM_BYTES, load, store } from '../../src/storage/stored-values';
import { artifactStoreLaws } from '../support/artifact-store-laws';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
let artifacts: FileArtifactStore;

beforeEach(() => {
  artifacts = new FileArtifactStore(join(folder.path, 'artifacts'));
});

function files(): string[] {
  return readdirSync(folder.path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

const onlyFile = (): string => {
  expect(files()).toHaveLength(1);
  return files()[0] ?? '';
};

describe('a folder', () => {
  artifactStoreLaws(() => [artifacts, new FileArtifactStore(join(folder.path, 'artifacts'))]);
});

test('the same content twice is one file, written once', async () => {
  const first = await artifacts.put(Buffer.from('hello'));
  const { ino } = statSync(onlyFile());
  expect(await artifacts.put(Buffer.from('hello'))).toEqual(first);
  expect(statSync(onlyFile()).ino).toBe(ino);
});

test('concurrent writes of the same content leave one file', async () => {
  const content = Buffer.alloc(1_000_000, 'x');
  await Promise.all(Array.from({ length: 20 }, () => artifacts.put(content)));
  expect(statSync(onlyFile()).size).toBe(1_000_000);
});

test('concurrent records with the same name leave one file', async () => {
  const told = await Promise.all(
    Array.from({ length: 20 }, (_, index) => artifacts.record('calls/a/1', Buffer.from(`${index}`))),
  );
  expect(readFileSync(onlyFile(), 'utf8')).toBe(Buffer.from(told[0] ?? '').toString());
});

test('a deleted file is reported as missing, with the store and a hint', async () => {
  const reference = await artifacts.put(Buffer.from('hello'));
  rmSync(onlyFile());
  await expect(artifacts.get(reference)).rejects.toMatchObject({
    type: 'ArtifactMissing',
    message: expect.stringContaining(folder.path) as string,
    fix: expect.stringContaining('CADRE_ARTIFACTS') as string,
  });
});

test.each([
  ['longer', 'hello, world'],
  ['shorter', 'hell'],
  ['of the same length', 'jello'],
])(
  'a changed file, now %s, is not returned, and storing its content again repairs it',
  async (_what, text) => {
    const reference = await artifacts.put(Buffer.from('hello'));
    writeFileSync(onlyFile(), text);
    await expect(artifacts.get(reference)).rejects.toMatchObject({
      type: 'ArtifactMissing',
      message: expect.stringContaining('was changed') as string,
    });
    await artifacts.put(Buffer.from('hello'));
    expect(Buffer.from(await artifacts.get(reference)).toString()).toBe('hello');
  },
);

test('a folder that cannot be written fails the write, and leaves nothing behind', async () => {
  const blocked = new FileArtifactStore(folder.write('a-file', ''));
  await expect(blocked.put(Buffer.from('hello'))).rejects.toMatchObject({
    code: expect.any(String) as string,
  });
  expect(readFileSync(onlyFile(), 'utf8')).toBe('');
});

test('a folder that cannot be used fails records as ArtifactsUnavailable', async () => {
  const blocked = new FileArtifactStore(folder.write('a-file', ''));
  const unavailable = { type: 'ArtifactsUnavailable', message: expect.stringContaining('a-file') as string };
  await expect(blocked.record('calls/a/1', Buffer.from('one'))).rejects.toMatchObject(unavailable);
  await expect(blocked.recall('calls/a/1')).rejects.toMatchObject(unavailable);
});

test('a failed write leaves no part behind', async () => {
  const { artifact } = await artifacts.put(Buffer.from('hello'));
  const path = onlyFile();
  rmSync(path);
  // A folder has the name of the artifact, so the final rename fails.
  mkdirSync(join(path, 'in-the-way'), { recursive: true });
  await expect(artifacts.put(Buffer.from('hello'))).rejects.toMatchObject({
    code: expect.any(String) as string,
  });
  expect(files()).toEqual([]);
  expect(artifact).toMatch(/^sha256:/);
});

describe('values', () => {
  test.each([
    ['a text', (text: string): unknown => text],
    ['a text in an object', (report: string): unknown => ({ report })],
  ])('over the limit are rejected before anything is written: %s', async (_what, valueOf) => {
    const value = valueOf('x'.repeat(VALUE_MAXIMUM_BYTES));
    await expect(store(artifacts, value, 1000, 'The output of agent "fat"')).rejects.toMatchObject({
      type: 'OutputTooLarge',
      message: 'The output of agent "fat" has 419430402 bytes of JSON or more; the limit is 419430400',
      fix: expect.stringContaining('context.artifacts') as string,
    });
    expect(files()).toEqual([]);
  });

  test('are in the history up to the maximum, and in the store above it', async () => {
    expect(await store(artifacts, 'abc', 5)).toEqual({ value: 'abc' });
    const stored = await store(artifacts, 'abcd', 5);
    expect(stored).toEqual({ artifact: expect.any(String) as string, bytes: 6 });
    expect(await load(artifacts, stored)).toBe('abcd');
  });

  test.each([null, false, 0, '', [], {}, 'a\ud800b', { text: '語 😀', deep: [[[1.5e-7]]] }])(
    '%j is unchanged when it is read from the history and from the store',
    async (value) => {
      expect(await load(artifacts, await store(artifacts, value, 1000))).toEqual(value);
      expect(await load(artifacts, await store(artifacts, value, -1))).toEqual(value);
    },
  );
});

test.each([
  ['a part that is too long for a file name', 'other', 'a'.repeat(300)],
  ['a name below a record', 'notes', 'notes/one/two'],
  ['the name of a folder of records', 'notes/one', 'notes'],
])('%s is refused as invalid, so that no step waits for the store', async (_what, earlier, name) => {
  const named = new FileArtifactStore(join(folder.path, 'names'));
  await named.record(earlier, Buffer.from('earlier'));
  await expect(named.record(name, Buffer.from('later'))).rejects.toMatchObject({ type: 'InputInvalid' });
  expect(await named.recall(name)).toBeUndefined();
});
