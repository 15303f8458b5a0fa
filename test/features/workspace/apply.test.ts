import fs, { chmodSync, mkdirSync, readdirSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { openTaskFiles } from '../../../src/features/workspace/client/task-files';
import { readFolderChanges } from '../../../src/features/workbench/server/folder-changes';
import { type Tree, changesOf } from '../../support/folders';
import { TemporaryFolder } from '../../support/temporary-folder';
import { prepare, snapshot } from './trees';

const disk = TemporaryFolder.ofEachTest();
const outside = TemporaryFolder.ofEachTest();
const at = (path: string): string => join(disk.path, path);
const change = (before: Tree, after: Tree) => prepare(disk.path, changesOf(before), changesOf(after));
afterEach(() => jest.restoreAllMocks());

async function expectConflict(
  files: { apply(folder: string): Promise<void> },
  paths: string[],
): Promise<void> {
  const before = await snapshot(disk.path);
  await expect(files.apply(disk.path)).rejects.toMatchObject({
    type: 'ApplyConflict',
    message: expect.stringContaining(paths.join(', ')),
    details: { paths },
  });
  expect(await snapshot(disk.path)).toEqual(before);
}

// oxlint-disable-next-line jest/expect-expect -- `expectConflict` has the assertions.
test('writes nothing if changed paths have other changes, and names them', async () => {
  const { files } = await change(
    { a: '1', b: '1', c: '1', d: '1', e: '1' },
    { a: '2', b: '2', d: '2', e: '1', f: '2' },
  );
  for (const path of ['b', 'c', 'e', 'f']) disk.write(path, '3');
  rmSync(at('d'));
  await expectConflict(files, ['b', 'c', 'd', 'f']);
});

test('notices a file that is saved during the download', async () => {
  const { artifacts, files } = await change({ a: '1', b: '1' }, { a: '2', b: '2' });
  const get = artifacts.get.bind(artifacts);
  jest.spyOn(artifacts, 'get').mockImplementation((reference) => (disk.write('b', 'mine'), get(reference)));
  await expect(files.apply(disk.path)).rejects.toMatchObject({ details: { paths: ['b'] } });
  expect(await snapshot(disk.path)).toEqual({ a: 'file 1', b: 'file mine' });
});

test('writes nothing if a content cannot be read', async () => {
  const { artifacts, files } = await change({ a: '1', b: '1' }, { b: '2' });
  jest.spyOn(artifacts, 'get').mockRejectedValue(new Error('no bucket'));
  await expect(files.apply(disk.path)).rejects.toThrow('no bucket');
  expect(await snapshot(disk.path)).toEqual({ a: 'file 1', b: 'file 1' });
});

test.each([0, 1, 2])('completes after an interruption at the rename %i', async (stop) => {
  const { files } = await change({ a: '1', 'b/c': '1', d: '1' }, { a: '2', b: '2', 'd/e': '2' });
  const { renameSync } = fs;
  let count = 0;
  jest.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    if (count++ === stop) throw new Error('interrupted');
    renameSync(from, to);
  });
  await expect(files.apply(disk.path)).rejects.toThrow('interrupted');
  await files.apply(disk.path);
  expect(await snapshot(disk.path)).toEqual({ a: 'file 2', b: 'file 2', d: 'folder', 'd/e': 'file 2' });
});

test('keeps the other permissions of a changed file', async () => {
  const { files } = await change({ a: '1', b: '1', 'c*': '1' }, { a: '2', 'b*': '1', c: '2' });
  for (const [path, mode] of Object.entries({ a: 0o600, b: 0o640, c: 0o775 })) chmodSync(at(path), mode);
  await files.apply(disk.path);
  expect(['a', 'b', 'c'].map((path) => statSync(at(path)).mode & 0o777)).toEqual([0o600, 0o750, 0o664]);
});

test('keeps ignored files in a removed folder', async () => {
  const { files } = await change({ 'old/a': '1', 'old/empty/': '' }, { 'new/': '' });
  disk.write('old/.env', 'secret');
  await files.apply(disk.path);
  expect(await snapshot(disk.path)).toEqual({ new: 'folder', old: 'folder', 'old/.env': 'file secret' });
});

// oxlint-disable-next-line jest/expect-expect -- `expectConflict` has the assertions.
test('does not replace a folder that has ignored files', async () => {
  const { files } = await change({ 'old/deep/a': '1' }, { old: '2' });
  disk.write('old/deep/.env', 'secret');
  await expectConflict(files, ['old']);
});

test('follows no local link', async () => {
  const { files } = await change(
    { 'src/a': '1', 'src/b': '1', c: '1' },
    { 'src/a': '2', 'src/new/d': '2', c: '2' },
  );
  for (const path of ['a', 'b']) outside.write(path, '1');
  for (const path of ['src', 'c']) rmSync(at(path), { recursive: true });
  symlinkSync(outside.path, at('src'));
  symlinkSync(join(outside.path, 'a'), at('c'));
  await expectConflict(files, ['c', 'src']);
  expect(await snapshot(outside.path)).toEqual({ a: 'file 1', b: 'file 1' });
});

test('replaces a link with a folder, and does not write through it', async () => {
  const { files } = await change({ 'out@': outside.path }, { 'out/a': '2' });
  outside.write('a', '2');
  await files.apply(disk.path);
  expect(await snapshot(disk.path)).toEqual({ out: 'folder', 'out/a': 'file 2' });
});

test('refuses a folder in .git, and one that does not exist', async () => {
  const { files } = await change({}, { config: '1' });
  mkdirSync(at('.git'));
  for (const path of ['.git', 'missing'])
    await expect(files.apply(at(path))).rejects.toMatchObject({ type: 'InputInvalid' });
});

describe('on a file system that ignores case', () => {
  beforeEach(() => {
    const fold = (path: string): string => {
      if (path === '/') return path;
      const parent = fold(dirname(path));
      const names = statSync(parent, { throwIfNoEntry: false })?.isDirectory() ? readdirSync(parent) : [];
      const same = (name: string): boolean => name.toLowerCase() === basename(path).toLowerCase();
      return join(parent, names.find(same) ?? basename(path));
    };
    const places = {
      lstatSync: 0,
      accessSync: 0,
      mkdirSync: 0,
      writeFileSync: 0,
      unlinkSync: 0,
      symlinkSync: 1,
      renameSync: 1,
    };
    for (const [name, place] of Object.entries(places)) {
      const real = fs[name as 'mkdirSync'] as (...given: unknown[]) => undefined;
      jest
        .spyOn(fs, name as 'mkdirSync')
        .mockImplementation((...given: unknown[]) =>
          real(
            ...given.map((one, index) =>
              index === place && String(one).startsWith(disk.path) ? fold(String(one)) : one,
            ),
          ),
        );
    }
  });

  test('renames to another spelling', async () => {
    const { files } = await change({ Readme: '1', 'Src/a': '1' }, { README: '1', 'src/a': '1' });
    for (const _repetition of [1, 2]) {
      await files.apply(disk.path);
      expect(await snapshot(disk.path)).toEqual({ README: 'file 1', src: 'folder', 'src/a': 'file 1' });
    }
  });

  test.each<[Tree, string]>([
    [{}, 'Out'],
    [{ 'Out@': '' }, 'out'],
  ])('does not write through a link with another spelling: %j', async (before, named) => {
    const link = { 'Out@': outside.path };
    const { files } = await change('Out@' in before ? link : {}, { ...link, 'out/a': '1' });
    await expectConflict(files, [named]);
    expect(readdirSync(outside.path)).toEqual([]);
  });
});

test('compares with the one related folder of the input, and otherwise with the origin', async () => {
  const { artifacts, base, version } = await change({ a: '1' }, { a: '2' });
  const last = (await version.commit(changesOf({ b: '3' }))).reference;
  const baseFor = async (...given: (typeof last)[]) => (await openTaskFiles(artifacts, last, given)).base;
  expect(await baseFor(version.reference)).toEqual(version.reference);
  expect(await baseFor(version.reference, last)).toEqual(base.reference);
  expect(await baseFor()).toEqual(base.reference);
});

test('the page gets a limited part of large changes', async () => {
  const many = Object.fromEntries(
    Array.from({ length: 150 }, (_, index) => [`f${index}`, 'line\n'.repeat(500)]),
  );
  const { artifacts, version } = await change({}, { a: '\0', b: 'x'.repeat(2 ** 21), ...many });
  const { files, total } = await readFolderChanges(artifacts, { version: version.reference });
  expect([files.length, total, files.flatMap(({ lines = [] }) => lines).length]).toEqual([100, 152, 2000]);
  expect(files.slice(0, 3).map(({ omitted }) => omitted)).toEqual(['binary', 'size', 'size']);
});
