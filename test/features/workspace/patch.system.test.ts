// Real git applies the patches of random trees. CADRE_TEST_SEED repeats a case.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { formatHunks } from '../../../src/features/workspace/storage/format-hunks';
import { quotePath } from '../../../src/features/workspace/core/quote-path';
import { writeDisk } from '../../../src/storage/folder/disk';
import type { FileChange } from '../../../src/storage/folder/entries';
import { openTaskFiles } from '../../../src/features/workspace/client/task-files';
import { storeFolder } from '../../../src/storage/folder/store-folder';
import { FolderVersion } from '../../../src/storage/folder/version';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { changesOf } from '../../support/folders';
import { rounds } from '../../support/size';
import { Random } from '../../support/random';
import { TemporaryFolder } from '../../support/temporary-folder';
import { prepare, snapshot } from './trees';

const disk = TemporaryFolder.ofEachTest();
const chosen = process.env['CADRE_TEST_SEED'];
const SEEDS = chosen ? [Number(chosen)] : Array.from({ length: rounds(6, 400) }, (_, at) => at + 1);
const NAMES = ['a', 'b c', ' d ', 'q"uote', 'back\\slash', 'new\nline', 'tab\t', 'ü😀', '-x'];
const LINES = [
  'a\n',
  'b\n',
  'c\r\n',
  '\n',
  '\r',
  '-- a/x\n',
  '@@ -1 +1 @@\n',
  '\\ No\n',
  'ü \n',
  '\u2028',
  '$&\n',
  'end',
];

function randomContent(random: Random, old: Uint8Array | undefined): Uint8Array {
  const text = (most: number): string =>
    Array.from({ length: random.between(0, most) }, () => random.oneOf(LINES)).join('');
  const lines = Buffer.from(old ?? [])
    .toString()
    .split(/(?<=\n)/);
  const edit = (): Buffer =>
    Buffer.from(lines.map((line) => (random.between(0, 8) < 1 ? text(3) : line)).join('') + text(2));
  return random.oneOf([
    () => Buffer.from(''),
    () => Buffer.from(text(60)),
    () => Buffer.from(`\ufeff${text(5)}`),
    () => Buffer.from('Gr\xfc\xdfe\n', 'latin1'),
    () => Buffer.from(Array.from({ length: random.between(1, 300) }, () => random.between(0, 256))),
    () => old ?? Buffer.from(text(60)),
    edit,
    edit,
  ])();
}

function randomTree(random: Random, old: readonly FileChange[], parent = ''): FileChange[] {
  return NAMES.slice(0, parent === '' ? undefined : 3).flatMap((name): FileChange[] => {
    const path = parent + name;
    const kind = random.oneOf(['file', 'file', 'file', 'executable', 'link', 'folder', 'removed'] as const);
    if (kind === 'removed') return [];
    if (kind === 'folder') return parent.split('/').length > 2 ? [] : randomTree(random, old, `${path}/`);
    if (kind === 'link') return [{ path, kind, content: Buffer.from(random.oneOf(NAMES)) }];
    const found = old.find((one) => one.path === path);
    return [
      { path, kind, content: randomContent(random, found && 'content' in found ? found.content : undefined) },
    ];
  });
}

function gitApply(cwd: string, patch: string, ...flags: string[]): void {
  const env = { PATH: process.env['PATH'], GIT_CONFIG_NOSYSTEM: '1', GIT_CEILING_DIRECTORIES: disk.path };
  execFileSync('git', ['apply', '--whitespace=nowarn', ...flags], { cwd, env, input: patch, stdio: 'pipe' });
}

async function checkTrees(before: readonly FileChange[], after: readonly FileChange[]): Promise<void> {
  const [patched, applied, expected] = ['patched', 'applied', 'expected'].map((name) =>
    join(disk.path, name),
  ) as [string, string, string];
  for (const path of [patched, applied, expected]) mkdirSync(path);
  const { files } = await prepare(patched, before, after);
  await writeDisk(applied, before);
  await writeDisk(expected, after);
  // Git looks through the old link in such a change, and may then refuse even its own patch.
  const hasLinkToFolder = before.some(
    ({ kind, path }) => kind === 'link' && after.some((one) => one.path.startsWith(`${path}/`)),
  );
  try {
    gitApply(patched, await files.patch());
    expect(await snapshot(patched, { folders: false })).toEqual(await snapshot(expected, { folders: false }));
  } catch (error) {
    if (!hasLinkToFolder || !/^error: .*symbolic link/m.test(String(error))) throw error;
  }
  for (const _repetition of [1, 2]) {
    await files.apply(applied);
    expect(await snapshot(applied)).toEqual(await snapshot(expected));
  }
}

// oxlint-disable-next-line jest/expect-expect -- `checkTrees` has the assertions.
test.each(SEEDS)('git apply and apply both give the version of the seed %i', async (seed) => {
  const random = new Random(seed);
  const before = randomTree(random, []);
  await checkTrees(before, randomTree(random, before));
});

test('replaces the whole file if it has too many differences', async () => {
  const text = (mark: string): string =>
    `same\n${Array.from({ length: 1200 }, (_, at) => mark + at).join('\n')}`;
  expect(await formatHunks(text('a'), text('b'))).toMatch(/^@@ -1,1201 \+1,1201 @@\n-same\n/);
  await checkTrees(changesOf({ big: text('a') }), changesOf({ big: text('b') }));
});

test('lists empty folders, and leaves them out of the patch', async () => {
  const before = changesOf({ 'gone/': '', 'kept/': '', 'src/a': 'one\ntwo\n', run: '' });
  const after = changesOf({ 'new/empty/': '', 'kept/b': '', 'src/a': 'one\n2\n', 'run*': '' });
  const { files } = await prepare(disk.path, before, after);
  expect(files.changes).toEqual([
    { path: 'gone', change: 'removed', kind: 'folder', size: 0 },
    { path: 'kept/b', change: 'added', kind: 'file', size: 0 },
    { path: 'new/empty', change: 'added', kind: 'folder', size: 0 },
    { path: 'run', change: 'changed', kind: 'executable', size: 0 },
    { path: 'src/a', change: 'changed', kind: 'file', size: 6 },
  ]);
  expect((await files.patch()).replace(/^index .*\n/gm, '')).toBe(
    'diff --git a/kept/b b/kept/b\nnew file mode 100644\ndiff --git a/run b/run\nold mode 100644\nnew mode 100755\n' +
      'diff --git a/src/a b/src/a\n--- a/src/a\n+++ b/src/a\n@@ -1,2 +1,2 @@\n one\n-two\n+2\n',
  );
});

test('quotes paths that could mislead a reader', () => {
  expect(['ü b/c', 'a\nb', '\u001b[8mx', 'a\u202eb', ' a'].map(quotePath)).toEqual([
    'ü b/c',
    '"a\\nb"',
    '"\\u{1b}[8mx"',
    '"a\\u{202e}b"',
    '" a"',
  ]);
});

test.each([
  ['.', ''],
  ['apps/shop', ''],
  ['apps/shop', 'apps'],
])('git applies the patch of a subfolder in %j, with the ignore rule %j', async (cwd, rule) => {
  execFileSync('git', ['init'], { cwd: disk.path, stdio: 'pipe' });
  disk.write('.gitignore', rule);
  disk.write('apps/shop/a', '1');
  const [artifacts, shop] = [new MemoryArtifacts(), join(disk.path, 'apps/shop')];
  const base = await FolderVersion.open(artifacts, await storeFolder(artifacts, shop));
  const { reference } = await base.commit(changesOf({ a: '2', b: '3' }));
  const input = await (await openTaskFiles(artifacts, reference, [])).patch();
  execFileSync('git', ['apply'], { cwd: join(disk.path, cwd), input, stdio: 'pipe' });
  expect(await snapshot(shop)).toEqual({ a: 'file 2', b: 'file 3' });
});
