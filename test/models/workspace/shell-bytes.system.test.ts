/** Compares the bytes that the default sandbox writes with those of real bash and the GNU tools. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { readWorkspace } from '../../../src/models/workspace/options';
import { justBash } from '../../../src/models/workspace/sandboxes/just-bash';
import { decodeLosslessly, encodeLosslessly } from '../../../src/util/lossless-utf8';
import { Shell } from '../../../src/models/workspace/shell';
import type { Entry } from '../../../src/storage/folder/entries';
import { FolderVersion } from '../../../src/storage/folder/version';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { TemporaryFolder } from '../../support/temporary-folder';

const disk = TemporaryFolder.ofEachTest();
const TEXT = 'z Crème\u00a0à 4\na brûlée 4\nc x\n';
const UTF8 = {
  'UTF-8': Buffer.from(`${TEXT}d €😀\n`),
  'UTF-8 with a mark': Buffer.from(`\ufeff${TEXT}`),
  CRLF: Buffer.from(TEXT.replaceAll('\n', '\r\n')),
  'no final line end': Buffer.from(TEXT.trim()),
};
const OTHERS = {
  'Latin-1': Buffer.from(TEXT, 'latin1'),
  'Shift JIS': Buffer.from('z \x93\xfa\x96\x7b 4\r\nc x\r\n', 'latin1'),
  'mixed encodings': Buffer.concat([Buffer.from(TEXT, 'latin1'), Buffer.from('d €\n')]),
};
const UTF16 = { 'UTF-16': Buffer.from(`\ufeff${TEXT}`, 'utf16le') };
const replace = (command: string): string => `${command} > o; mv o f`;
const COPIES = [
  'sed -i s/4/5/ f',
  'sed -i s/none/5/ f',
  'echo é >> f',
  ...['cat f', 'head -n 2 f', 'tail -c +4 f', 'cat f | tail -c+4', 'tail --lines=+3 f'].map(replace),
];
const BY_NAME = [
  "sed -i 's/\\r$//' f",
  "sed -i '1s/^\\xEF\\xBB\\xBF//' f",
  "sed -i '1s/^/\\xef\\xbb\\xbf/' f",
  "sed -i 's/\\xc2\\xa0/ /g' f",
  "sed -i 's/\\xe8/\\xe9/g' f",
  ...['awk 1 f', "awk '{NF=NF; $1=$1} 1' f", 'grep -v x f'].map(replace),
];
const IN_BACKGROUND = [
  'cat <<END > f &\nnew\nEND\nwait',
  'show() {\ncat <<END\nnew\nEND\n}\nshow > f & wait',
  'for i in 1 2; do { bash -c "echo $i" >> f & wait; } & wait; done',
];
const BY_PIPE = [
  'sort f',
  'tr 4 5 < f',
  'cat f | sed s/4/5/',
  'grep 4 f | cat',
  'echo "$(cat f)"',
  '{ awk 1 f; cat f; }',
].map(replace);

async function compare(command: string, content: Buffer): Promise<string> {
  writeFileSync(join(disk.path, 'f'), content);
  spawnSync('bash', ['-c', command], { cwd: disk.path, env: { LC_ALL: 'C' } });
  const before = await FolderVersion.create(new MemoryArtifacts(), [{ path: 'f', kind: 'file', content }]);
  const context = { signal: new AbortController().signal, log: console as never };
  const shell = new Shell({ ...readWorkspace('a', true, []), sandbox: justBash }, context);
  const { version, text } = await shell.run(command, before);
  await shell.close();
  if (version === before && /^Exit code 1\n.*dropped.*Use edit_file/.test(text)) return 'dropped';
  const written = Buffer.from(await version.read(version.entries.get('f') as Entry));
  const isSame = text === 'Exit code 0' && written.equals(readFileSync(join(disk.path, 'f')));
  return isSame ? 'the same as in bash' : `${text}: ${written.toString('latin1')}`;
}

(process.platform === 'linux' ? describe : describe.skip).each([
  ['the same as in bash', COPIES, { ...UTF8, ...OTHERS, ...UTF16 }],
  ['the same as in bash', BY_NAME, { ...UTF8, ...OTHERS }],
  ['the same as in bash', BY_PIPE, UTF8],
  ['the same as in bash', IN_BACKGROUND, UTF16],
  ['dropped', BY_PIPE, { ...OTHERS, ...UTF16 }],
  ['dropped', [replace('while read -r line; do echo "$line"; done < f')], UTF8],
])('the change is %s', (expected, commands, files) => {
  test.each(commands)('%s', async (command) => {
    for (const [name, content] of Object.entries(files))
      expect([name, await compare(command, content)]).toEqual([name, expected]);
  });
});

test('all bytes survive decoding and encoding', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 500, size: 'max' }), (bytes) =>
      expect([...encodeLosslessly(decodeLosslessly(Buffer.from(bytes)))]).toEqual([...bytes]),
    ),
  );
});

test('head refuses a count with a unit', async () => {
  expect(await compare('head -c 1K f', UTF8.CRLF)).toContain("expected a number without a unit, got '1K'");
});
