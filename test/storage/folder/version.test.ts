import * as fc from 'fast-check';
import type { ArtifactReference } from '../../../src/core/values/stored';
import type { FileChange } from '../../../src/storage/folder/entries';
import { mergeVersions } from '../../../src/storage/folder/merge';
import { FolderVersion } from '../../../src/storage/folder/version';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { type Tree, changesOf, readTree } from '../../support/folders';
import { cases } from '../../support/size';
import { mergeLines } from '../../../src/storage/folder/merge-lines';

function countingStore() {
  const inner = new MemoryArtifacts();
  const counts = { written: 0, reads: 0, largest: 0 };
  const put = (content: Uint8Array) => {
    counts.written += content.byteLength;
    counts.largest = Math.max(counts.largest, content.byteLength);
    return inner.put(content);
  };
  return { counts, put, get: (one: ArtifactReference) => ((counts.reads += 1), inner.get(one)) };
}

/** Commits the changes that lead to `tree`. */
function become(version: FolderVersion, tree: Tree): Promise<FolderVersion> {
  const changes = changesOf(tree);
  const gone = [...version.entries.keys()].filter((path) => !changes.some((one) => one.path === path));
  return version.commit([...gone.map((path): FileChange => ({ path, kind: 'removed' })), ...changes]);
}

const anyTree = fc
  .dictionary(
    fc
      .tuple(
        fc.array(fc.constantFrom('a', 'b', 'ü'), { minLength: 1, maxLength: 3 }),
        fc.constantFrom('', '', '*', '@', '/'),
      )
      .map(([names, mark]) => names.join('/') + mark),
    fc.constantFrom('', '1\n2\n3\n', '1\n2\nx\n', 'y\n2\n3\n', '\0'),
    { maxKeys: 5, noNullPrototype: true },
  )
  .map((tree) => {
    const kept: Record<string, string> = {};
    const bare = (name: string): string => `${name.replace(/[/*@]$/, '')}/`;
    for (const [name, text] of Object.entries(tree))
      if (
        !Object.keys(kept).some((one) => bare(one).startsWith(bare(name)) || bare(name).startsWith(bare(one)))
      )
        kept[name] = name.endsWith('/') ? '' : text;
    return kept;
  });

test('every version of a history stays readable, and a cold worker makes the same references', () =>
  fc.assert(
    fc.property(fc.array(anyTree, { maxLength: 12 }), async (trees) => {
      const store = new MemoryArtifacts();
      let version = await FolderVersion.create(store, []);
      const { reference: origin } = version;
      const references = [];
      for (const tree of trees) {
        const cold = await become(await FolderVersion.open(store, version.reference), tree);
        version = await become(version, tree);
        expect(cold.reference).toEqual(version.reference);
        references.push(version.reference);
      }
      expect(await Promise.all(references.map((one) => readTree(store, one)))).toEqual(trees);
      expect(version.origin).toEqual(origin);
    }),
    cases(100, 3000),
  ));

test('500 changes store little more than their bytes, and leave few artifacts to read', async () => {
  const store = countingStore();
  const text = (seed: number): string => String(seed).padEnd(4000, '.');
  const files = Array.from({ length: 5000 }, (_, at) => [`d${at % 50}/f${at}`, text(at)]);
  let version = await FolderVersion.create(store, changesOf(Object.fromEntries(files)));
  expect(store.counts.largest).toBeLessThanOrEqual(16 * 1024 * 1024);
  store.counts.written = 0;
  for (let at = 0; at < 500; at += 1)
    version = await version.commit(changesOf({ [`d${at % 50}/f${at}`]: text(-at - 1) }));
  expect(store.counts.written).toBeLessThan(10 * 500 * 4000);
  store.counts.reads = 0;
  const cold = await FolderVersion.open(store, version.reference);
  let changed = 0;
  for await (const change of cold.readChanges([...cold.entries.keys()]))
    if ('content' in change && change.content[0] === '-'.charCodeAt(0)) changed += 1;
  expect(changed).toBe(500);
  expect(store.counts.reads).toBeLessThan(20);
});

test.each(['../x', '/x', 'a//b', '.git/hooks/x', 'a/.GIT/x', '.g\u200cit/x', 'a\0', 'x'.repeat(256)])(
  'the path %j is refused, also in a layer that Cadre did not write',
  async (path) => {
    const store = new MemoryArtifacts();
    await expect(FolderVersion.create(store, changesOf({ [path]: 'x' }))).rejects.toThrow('Expected a path');
    const forged = await store.put(
      Buffer.from(JSON.stringify({ folder: 1, below: [], packs: [], rows: [[path, 'folder']] })),
    );
    await expect(FolderVersion.open(store, { type: 'folder', files: 0, ...forged })).rejects.toThrow(
      'Expected a path',
    );
  },
);

test('no entry can be below a link', async () => {
  const store = new MemoryArtifacts();
  await expect(FolderVersion.create(store, changesOf({ 'a@': '/etc', 'a/x': '' }))).rejects.toThrow(
    'Expected a to be a folder',
  );
  const rows = [
    ['a', 'link', '', 0, -1, 0],
    ['a/x', 'folder'],
  ];
  const forged = await store.put(Buffer.from(JSON.stringify({ folder: 1, below: [], packs: [], rows })));
  await expect(FolderVersion.open(store, { type: 'folder', files: 0, ...forged })).rejects.toThrow(
    'to be a stored folder',
  );
});

describe('a merge', () => {
  const MANY = Array.from({ length: 150_000 }, (_, at) => `${at}\n`).join('');

  async function merge(base: Tree, ours: Tree, theirs: Tree) {
    const store = new MemoryArtifacts();
    const start = await FolderVersion.create(store, changesOf(base));
    const { version, conflicts } = await mergeVersions(
      start,
      await become(start, ours),
      await become(start, theirs),
      'coder',
    );
    return { tree: await readTree(store, version.reference), conflicts };
  }

  test.each<[string, Tree, Tree, Tree, Tree]>([
    ['distant lines', { a: '1\n2\n3' }, { a: '0\n1\n2\n3' }, { a: '1\n2\n4' }, { a: '0\n1\n2\n4' }],
    [
      'neighbouring lines',
      { a: '1\r\n2\r\n' },
      { a: 'x\r\n2\r\n' },
      { a: '1\r\nü\r\n' },
      { a: 'x\r\nü\r\n' },
    ],
    [
      'a removed line and an edit of the next',
      { a: 'a\nb\nc' },
      { a: 'b\nc' },
      { a: 'a\nx\nc' },
      { a: 'x\nc' },
    ],
    ['both ends of a long file', { a: MANY }, { a: `x\n${MANY}` }, { a: `${MANY}y` }, { a: `x\n${MANY}y` }],
    ['the same edit', { a: '1' }, { a: '2' }, { a: '2' }, { a: '2' }],
    ['a run bit and an edit', { a: '\0' }, { 'a*': '\0' }, { a: '\0x' }, { 'a*': '\0x' }],
    ['a removed folder and a new file in it', { 'd/a': '1' }, { 'd/a': '1', 'd/b': '2' }, {}, { 'd/b': '2' }],
  ])('joins %s', async (_what, base, ours, theirs, tree) => {
    expect(await merge(base, ours, theirs)).toEqual({ tree, conflicts: [] });
  });

  test('marks edits of the same line, and keeps the other changes', async () => {
    expect(await merge({ a: '1\n2' }, { a: '1\nx' }, { a: '1\ny', b: '' })).toEqual({
      tree: { a: '1\n<<<<<<< workspace\nx\n=======\ny\n>>>>>>> coder\n', b: '' },
      conflicts: [{ path: 'a', isMarked: true }],
    });
  });

  test.each<[string, Tree, Tree, Tree]>([
    ['binary files', { a: '\0' }, { a: '\0x' }, { a: '\0y' }],
    ['an edit and a removal', { a: '1' }, { a: '2' }, {}],
    ['a removal and an edit', { a: '1' }, {}, { a: '2' }],
    ['a file and a folder', {}, { a: '1' }, { 'a/b': '2' }],
    ['a file in place of a changed folder', { 'a/b': '1' }, { 'a/b': '2' }, { a: '3' }],
  ])('reports %s, and keeps our side', async (_what, base, ours, theirs) => {
    expect(await merge(base, ours, theirs)).toEqual({
      tree: ours,
      conflicts: [{ path: 'a', isMarked: false }],
    });
  });

  test('joins any edits of different lines, and adds no line twice', async () => {
    const edits = fc.array(fc.constantFrom('', '', 'ours', 'theirs', 'both'), { maxLength: 30 });
    await fc.assert(
      fc.property(edits, (by) => {
        const textOf = (...sides: string[]): string =>
          by.map((who, at) => `${sides.includes(who) ? who : ''}${at}\n`).join('');
        const { text, isMarked } = mergeLines(
          [textOf('ours', 'both'), textOf(), textOf('theirs', 'both')],
          'coder',
        );
        expect(isMarked ? by.includes('both') : text === textOf('ours', 'theirs', 'both')).toBe(true);
      }),
      cases(300, 10_000),
    );
    expect(mergeLines(['x\nA\n', 'a\n', 'x\na\n'], 'coder').isMarked).toBe(true);
  });

  test('loses no changed file without a conflict', () =>
    fc.assert(
      fc.property(anyTree, anyTree, anyTree, async (base, ours, theirs) => {
        const { tree, conflicts } = await merge(base, ours, theirs);
        const paths = Object.keys(tree).map((name) => name.replace(/[*@]$/, ''));
        for (const side of conflicts.length === 0 ? [ours, theirs] : [ours])
          for (const [name, text] of Object.entries(side))
            if (base[name] !== text && !name.endsWith('/'))
              expect(paths).toContain(name.replace(/[*@]$/, ''));
        expect(await merge(base, base, theirs)).toEqual({ tree: theirs, conflicts: [] });
      }),
      cases(300, 10_000),
    ));
});
