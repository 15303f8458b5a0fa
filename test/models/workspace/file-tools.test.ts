import { FILE_TOOLS, type VersionTool } from '../../../src/models/workspace/file-tools';
import { readWorkspace } from '../../../src/models/workspace/options';
import { findFile } from '../../../src/storage/folder/open-folder';
import { FolderVersion } from '../../../src/storage/folder/version';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';

/** Runs a tool on a workspace whose only file has `content`. */
async function use(tool: string, content: Buffer | string, input: object = {}, encoding?: string) {
  const before = await FolderVersion.create(new MemoryArtifacts(), [
    { path: 'a', kind: 'file', content: Buffer.from(content) },
  ]);
  const { text, version } = await (FILE_TOOLS[tool] as VersionTool).run(
    { path: 'a', ...input } as never,
    before,
    encoding,
  );
  return { text, content: Buffer.from(await version.read(findFile(version, 'a'))) };
}

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const declare = (encoding: string): string => `<?xml version="1.0" encoding="${encoding}"?>`;

function legacy(encoding: string, word: string, hex: string) {
  const bytes = Buffer.from(hex, 'hex').toString('latin1');
  return [
    encoding,
    `${declare(encoding)}${word}`,
    (text: string) => latin1(text.replaceAll(word, bytes)),
  ] as const;
}

describe.each<readonly [string, string, (text: string) => Buffer]>([
  ['UTF-8 with a mark', 'Käse 😀', (text) => Buffer.from(`\ufeff${text}`)],
  ['UTF-16LE', 'Käse 😀', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16BE', 'Käse', (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['UTF-8 with an outdated declaration', `${declare('ISO-8859-1')}Käse`, (text) => Buffer.from(text)],
  legacy('Windows-1252', 'Käse für 5 €', '4be473652066fc7220352080'),
  legacy('Windows-1251', 'Привет, как дела', 'cff0e8e2e5f22c20eae0ea20e4e5ebe0'),
  legacy('Shift-JIS', 'こんにちは表示', '82b182f182c982bf82cd955c8ea6'),
])('a file in %s', (_name, word, encode) => {
  test.each(['\n', '\r\n', '\r'])('is read, searched and changed with the line end %j', async (end) => {
    const [old, now] = [`${word}\nprice=4\n`, `${word}\nalso=${word}\nprice=5\n`];
    const [before, after] = [encode(old.replaceAll('\n', end)), encode(now.replaceAll('\n', end))];
    expect((await use('read_file', before)).text).toContain(word);
    expect((await use('search_files', before, { text: 'PRICE' })).text).toBe('a:2: price=4');
    expect((await use('edit_file', before, { old, new: now })).content).toEqual(after);
    expect(
      (await use('edit_file', before, { old: 'price=4', new: `also=${word}\nprice=5` })).content,
    ).toEqual(after);
    expect((await use('write_file', before, { content: now })).content).toEqual(after);
  });
});

test('each line keeps its end in a file with mixed line ends', async () => {
  const [before, after] = ['a\r\nb\nc\r\nd\ne', Buffer.from('a\r\nb\nx\r\nd\ne')];
  expect((await use('edit_file', before, { old: 'b\nc\nd', new: 'b\nx\nd' })).content).toEqual(after);
  expect((await use('write_file', before, { content: 'a\nb\nx\nd\ne' })).content).toEqual(after);
});

test('a file that cannot be decoded is neither read nor changed, and each tool says why', async () => {
  const content = latin1('price=4\nCrème brûlée');
  const inputs = { read_file: {}, edit_file: { old: '4', new: '5' }, write_file: { content: 'price=5' } };
  for (const [tool, input] of Object.entries(inputs))
    await expect(use(tool, content, input)).rejects.toThrow(
      /^a is not valid UTF-8 in line 2.* save it as UTF-8$/,
    );
  expect((await use('search_files', content, { text: 'price' })).text).toContain('they are not UTF-8: a');
});

describe('a workspace with `encoding`', () => {
  test.each<readonly [string, string, (text: string) => Buffer]>([
    ['that encoding', 'windows-1252', latin1],
    ['UTF-8', 'windows-1252', (text) => Buffer.from(text)],
    ['UTF-16 without a mark', 'utf-16le', (text) => Buffer.from(text, 'utf16le')],
  ])('reads, searches and changes a file in %s', async (_name, encoding, encode) => {
    const [before, after] = [encode('Crème: 4\r\n'), encode('Crème: Käse\r\n')];
    expect((await use('read_file', before, {}, encoding)).text).toContain('Crème: 4');
    expect((await use('search_files', before, { text: 'crème' }, encoding)).text).toBe('a:1: Crème: 4');
    expect((await use('edit_file', before, { old: '4', new: 'Käse' }, encoding)).content).toEqual(after);
    expect((await use('write_file', before, { content: 'Crème: Käse\n' }, encoding)).content).toEqual(after);
  });

  test('refuses a file that mixes it with UTF-8', async () => {
    const mixed = Buffer.concat([latin1('Crème\n'), Buffer.from('Käse\n')]);
    await expect(use('read_file', mixed, {}, 'windows-1252')).rejects.toThrow('is UTF-8 in line 2');
  });

  test('refuses an unknown encoding', () => {
    expect(() => readWorkspace('a', { encoding: 'ansi' }, [])).toThrow(/workspace\.encoding.*windows-1252/);
  });
});

test.each([
  [{ old: '4', new: '😀' }, 'windows-1252, in which "😀" cannot be written'],
  [{ old: 'latin1', new: 'UTF-8' }, 'must keep declaring that encoding'],
])('the edit %j of a file in a declared encoding is refused', async (edit, message) => {
  await expect(use('edit_file', latin1(`${declare('latin1')}Crème: 4`), edit)).rejects.toThrow(message);
});

test('a search without results says that it left out binary files', async () => {
  expect((await use('search_files', '\0\0price', { text: 'price' })).text).toContain('not searched');
});

test('an edit whose result would not fit into memory is refused with its size', async () => {
  await expect(
    use('edit_file', ','.repeat(100_000), { old: ',', new: 'é'.repeat(50_000), all: true }),
  ).rejects.toThrow('a would have 10000000000 bytes; the limit is 64 MiB');
});
