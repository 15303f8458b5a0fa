import { FILE_TOOLS, type VersionTool } from '../../../src/models/workspace/file-tools';
import { findFile } from '../../../src/storage/folder/open-folder';
import { FolderVersion } from '../../../src/storage/folder/version';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';

/** Runs a tool on a workspace whose only file has `content`. */
async function use(tool: string, content: Buffer | string, input: object = {}) {
  const before = await FolderVersion.create(new MemoryArtifacts(), [
    { path: 'a', kind: 'file', content: Buffer.from(content) },
  ]);
  const { text, version } = await (FILE_TOOLS[tool] as VersionTool).run(
    { path: 'a', ...input } as never,
    before,
  );
  return { text, content: Buffer.from(await version.read(findFile(version, 'a'))) };
}

const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const legacy = (name: string, word: string, hex: string) =>
  [
    name,
    word,
    (text: string) => latin1(text.replaceAll(word, Buffer.from(hex, 'hex').toString('latin1'))),
  ] as const;

describe.each<readonly [string, string, (text: string) => Buffer]>([
  ['UTF-8 with a mark', 'Käse 😀', (text) => Buffer.from(`\ufeff${text}`)],
  ['UTF-16LE', 'Käse 😀', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16BE', 'Käse', (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
  ['UTF-16 without a mark', 'Käse', (text) => Buffer.from(text, 'utf16le')],
  ['Latin-1', 'Crème brûlée', latin1],
  legacy('Windows-1252', 'Käse für 5 €', '4be473652066fc7220352080'),
  legacy('Windows-1251', 'Привет, как дела', 'cff0e8e2e5f22c20eae0ea20e4e5ebe0'),
  legacy('Shift-JIS', 'こんにちは表示', '82b182f182c982bf82cd955c8ea6'),
])('a file in %s', (_name, word, encode) => {
  test.each(['\n', '\r\n', '\r'])('is read, searched and changed with the line end %j', async (end) => {
    const [old, now] = [`title=${word}\nprice=4\n`, `title=${word}\nalso=${word}\nprice=5\n`];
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

test('an edit keeps an invalid byte in UTF-8', async () => {
  const file = (price: number) =>
    Buffer.concat([Buffer.from(`Käse 💩 für ${price} Euro in the shop `), Buffer.of(0xe9)]);
  expect((await use('read_file', file(4))).text).toBe('Käse 💩 für 4 Euro in the shop \ufffd');
  expect((await use('edit_file', file(4), { old: 'für 4', new: 'für 5' })).content).toEqual(file(5));
});

test('a character that the encoding lacks is refused', async () => {
  await expect(use('edit_file', latin1('Crème brûlée: 4'), { old: '4', new: '😀' })).rejects.toThrow(
    'Windows-1252, in which "😀" cannot be written',
  );
});

test('a search without results says that it left out binary files', async () => {
  expect((await use('search_files', '\0\0price', { text: 'price' })).text).toContain('not searched');
});

test('an edit whose result would not fit into memory is refused with its size', async () => {
  await expect(
    use('edit_file', ','.repeat(100_000), { old: ',', new: 'é'.repeat(50_000), all: true }),
  ).rejects.toThrow('a would have 10000000000 bytes; the limit is 64 MiB');
});
