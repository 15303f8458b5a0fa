import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { localFolder, openFolder, storeFolder } from '../../../src';
import { storeFiles } from '../../../src/storage/store-file';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { type Tree, readTree, storeTree } from '../../support/folders';
import { TemporaryFolder } from '../../support/temporary-folder';
import { readScope } from '../../../src/core/task/task-scope';

const disk = TemporaryFolder.ofEachTest();
const store = new MemoryArtifacts();
const fill = (tree: Tree): void => Object.entries(tree).forEach(([path, text]) => disk.write(path, text));
const upload = async (path = ''): Promise<Tree> =>
  readTree(store, await storeFolder(store, join(disk.path, path)));
const git = (...args: string[]): string => execFileSync('git', args, { cwd: disk.path, encoding: 'utf8' });

test('binary files, run bits, empty folders, links and all names survive', async () => {
  const bytes = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
  fill({ 'in/Größe 😀\n"x".txt': 'a', 'in/empty': '' });
  writeFileSync(join(disk.path, 'in/image'), bytes);
  disk.script('in/run');
  mkdirSync(join(disk.path, 'in/a/b'), { recursive: true });
  symlinkSync('../../outside', join(disk.path, 'in/link'));
  const first = await storeFolder(store, join(disk.path, 'in'));
  expect(Object.keys(await readTree(store, first))).toEqual([
    'Größe 😀\n"x".txt',
    'a/b/',
    'empty',
    'image',
    'link@',
    'run*',
  ]);
  await (await openFolder(store, first)).writeTo(join(disk.path, 'out'));
  expect(readFileSync(join(disk.path, 'out/image'))).toEqual(bytes);
  expect(await storeFolder(store, join(disk.path, 'out'))).toEqual(first);
});

test('the upload has the files that git would add', async () => {
  git('init', '-q');
  git('config', 'core.excludesFile', disk.write('.git/own', 'top\n'));
  fill({
    '.gitignore': '\ufeff.env\r\n# note\r\n*.log\r\n!keep.log\r\nbuild/\r\n/top\r\n',
    '.git/info/exclude': 'private\n',
    'app/[id]/.gitignore': 'local\n/anchored\ndeep/x\n!b.log\n!build/\n',
  });
  for (const folder of ['', 'app/', 'app/[id]/', 'app/[id]/sub/', 'app/i/'])
    for (const name of [
      '.env',
      'A.LOG',
      'a.log',
      'b.log',
      'keep.log',
      'build/x',
      'top',
      'private',
      'local',
      'anchored',
      'deep/x',
    ])
      disk.write(folder + name, '');
  const expected = git('ls-files', '-oz', '--exclude-standard').split('\0').filter(Boolean);
  const files = async (path: string): Promise<string[]> =>
    Object.keys(await upload(path))
      .filter((one) => !one.endsWith('/'))
      .sort();
  expect(await files('')).toEqual(expected);
  expect(await files('app')).toEqual(
    expected.filter((one) => one.startsWith('app/')).map((one) => one.slice(4)),
  );
  expect(await files('build')).toEqual(['x']);
});

test('a .gitignore in UTF-16 applies', async () => {
  fill({ '.env': 'secret' });
  writeFileSync(join(disk.path, '.gitignore'), Buffer.from('\ufeff.env\r\n', 'utf16le'));
  expect(Object.keys(await upload())).toEqual(['.gitignore']);
});

test('a .gitignore that cannot be decoded refuses the upload', async () => {
  writeFileSync(join(disk.path, '.gitignore'), Buffer.from('a\nprivat-m\xfcller\n', 'latin1'));
  await expect(upload()).rejects.toThrow(/\.gitignore is not valid UTF-8 in line 2: save it as UTF-8/);
});

test('a version with a base keeps the rules of the upload', async () => {
  fill({ '.gitignore': '.env', old: '1' });
  const base = await storeFolder(store, disk.path);
  fill({ '.gitignore': '', '.env': 'secret', new: '2' });
  rmSync(join(disk.path, 'old'));
  expect(await readTree(store, await storeFolder(store, disk.path, { base }))).toEqual({
    '.gitignore': '',
    new: '2',
  });
});

test.each([
  ['a file', 1, 65, 'The file f0 has 68157440 bytes; the limit is 64 MiB'],
  ['a folder', 5, 60, 'The folder has more than 256 MiB'],
])('%s over the limit is refused before anything is stored', async (_what, count, mib, message) => {
  for (let at = 0; at < count; at += 1) truncateSync(disk.write(`f${at}`, ''), mib * 1024 * 1024);
  const put = jest.fn();
  await expect(storeFolder({ put, get: put }, disk.path)).rejects.toMatchObject({
    type: 'InputTooLarge',
    message: expect.stringContaining(message),
  });
  expect(put).not.toHaveBeenCalled();
});

test('a wrong path and a name that is not UTF-8 are refused with the cause', async () => {
  await expect(upload('none')).rejects.toThrow(/Cannot read the folder .*none: ENOENT/);
  await expect(storeFolder(store, disk.write('file', ''))).rejects.toThrow('that of a folder');
  expect(() => localFolder('')).toThrow('a non-empty string');
  writeFileSync(Buffer.concat([Buffer.from(`${disk.path}/a`), Buffer.from([0xfc])]), '');
  await expect(upload()).rejects.toThrow('its name is not UTF-8');
});

test('only localFolder names a folder of this machine, and JSON cannot', async () => {
  fill({ a: '1' });
  const input = { repo: localFolder(disk.path) };
  expect(await storeFiles(store, input)).toMatchObject({ repo: { type: 'folder', files: 1 } });
  expect(() => readScope({ context: input })).toThrow(
    '`repo` in `context` to be the result of `storeFolder`',
  );
  const sent = { repo: { ...JSON.parse(JSON.stringify(input.repo)), path: disk.path } };
  expect(await storeFiles(store, sent)).toBe(sent);
});

test('a reader follows links only inside the folder, and writes only to an empty folder', async () => {
  const tree = { 'd/a': '1', 'in@': 'd/../d', 'up@': '../x', 'root@': '/etc/passwd', 'loop@': 'loop' };
  const files = await openFolder(store, await storeTree(store, tree));
  expect(String(await files.read('in/a'))).toBe('1');
  for (const path of ['up', 'root', '../d/a', '/d/a'])
    await expect(files.read(path)).rejects.toThrow('leads out of the folder');
  await expect(files.read('loop')).rejects.toThrow('a loop of links');
  fill({ mine: '' });
  await expect(files.writeTo(disk.path)).rejects.toThrow('that of an empty folder');
});
