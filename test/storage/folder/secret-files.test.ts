// One list of secret files, on each path by which the files of a folder reach a model or a store.
import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type StoredFolder, fileTools, localFolder, openFolder, storeFolder } from '../../../src';
import { folderRows } from '../../../src/features/batch/client/rows/folder-rows';
import { listDocuments } from '../../../src/features/research/worker/documents/list-documents';
import { openTaskFiles } from '../../../src/features/workspace/client/task-files';
import { FILE_TOOLS } from '../../../src/models/workspace/file-tools';
import { FolderVersion } from '../../../src/storage/folder/version';
import { storeFiles } from '../../../src/storage/store-file';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { readTree } from '../../support/folders';
import { TemporaryFolder } from '../../support/temporary-folder';

const SECRET = [
  '.ENV.local',
  '.env copy',
  '.envrc',
  '.env~',
  '.npmrc',
  '.npmrc.bak',
  '.ssh/config',
  'app/.env',
  'app/credentials.json',
  'config/secrets.yml',
  'deploy/service-account.json',
  'id_ed25519',
  'id_rsa.old',
  'prod.env',
  'prod.env.orig',
  'terraform.tfstate',
  'tls/server.key',
];
const PLAIN = ['.env.example', 'app/env.md', 'id_ed25519.pub', 'venv/.env/notes.md'];

const disk = TemporaryFolder.ofEachTest();
const store = new MemoryArtifacts();
let warnings: string[];
beforeEach(() => {
  for (const path of SECRET) disk.write(path, 'BANK_KEY');
  for (const path of PLAIN) disk.write(path, 'plain');
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
});
afterEach(() => jest.restoreAllMocks());

function use(name: 'readFile' | 'listFiles' | 'writeFile', input: object, include: string[] = []) {
  const tool = fileTools({ root: disk.path, write: true, include })[name];
  return Promise.resolve(tool.run?.(input as never, {} as never));
}

async function listSecrets(folder: StoredFolder): Promise<string[]> {
  const files = Object.entries(await readTree(store, folder));
  return files.filter(([, text]) => text === 'BANK_KEY').map(([path]) => path);
}

test('the file tools neither read nor replace a secret file, and say so', async () => {
  disk.write('.git/config', 'BANK_KEY');
  symlinkSync('app/.env', join(disk.path, 'link'));
  for (const path of [...SECRET, '.git/config', 'link', './app//.env/']) {
    await expect(use('readFile', { path })).rejects.toThrow('is withheld');
    await expect(use('writeFile', { path, text: '' })).rejects.toThrow('is withheld');
  }
  for (const path of PLAIN) expect(await use('readFile', { path })).toMatchObject({ text: 'plain' });
  expect(await use('listFiles', { path: 'tls' })).toEqual({
    entries: [{ name: 'server.key', kind: 'withheld' }],
  });
  await expect(use('listFiles', { path: '.ssh' })).rejects.toThrow('is withheld');
  expect(warnings).toContainEqual(expect.stringContaining('fileTools has withheld "app/.env"'));
});

test('the file tools read an included file, and no other', async () => {
  expect(await use('readFile', { path: 'app/.env' }, ['./app/.env'])).toMatchObject({ text: 'BANK_KEY' });
  await expect(use('readFile', { path: '.npmrc' }, ['app/.env'])).rejects.toThrow('is withheld');
  expect(() => fileTools({ root: disk.path, include: ['*.pem'] })).toThrow('without wildcards');
});

test('an upload leaves out secret files, and tells the user and the model', async () => {
  const folder = await storeFolder(store, disk.path);
  expect(await listSecrets(folder)).toEqual([]);
  expect(Object.keys(await readTree(store, folder))).toEqual(expect.arrayContaining(PLAIN));
  expect((await openFolder(store, folder)).withheld).toEqual(SECRET.map((one) => one.replace('/config', '')));
  expect(warnings).toEqual([expect.stringContaining('"app/.env"')]);
  const version = await FolderVersion.open(store, folder);
  const run = async (name: string, input: object) => FILE_TOOLS[name]?.run(input as never, version);
  await expect(run('read_file', { path: '.ssh/config' })).rejects.toThrow('was withheld');
  await expect(run('write_file', { path: 'app/.env', content: '' })).rejects.toThrow('was withheld');
  expect((await run('list_files', { path: 'tls' }))?.text).toMatch(/^\[Withheld.*: tls\/server\.key\]$/);
});

test('an upload has the secret files that the program or .gitignore names', async () => {
  disk.write('.gitignore', '.env\n!*.key\n!.npmrc\r\n');
  const local = localFolder(disk.path, { include: ['app/.env', '.ssh/config'] });
  const [folder] = (await storeFiles(store, [local])) as [StoredFolder];
  expect(await listSecrets(folder)).toEqual(['.npmrc', '.ssh/config', 'app/.env']);
});

test('a version with a base neither uploads nor removes a secret file', async () => {
  const base = await storeFolder(store, disk.path, { include: ['app/.env'] });
  for (const path of ['app/.env', 'new.pem']) disk.write(path, 'NEW_KEY');
  expect(await storeFolder(store, disk.path, { base })).toEqual(base);
});

test('a result that removes everything leaves the withheld files', async () => {
  const base = await FolderVersion.open(store, await storeFolder(store, disk.path));
  const empty = await base.commit(
    [...base.entries.keys()].map((path) => ({ path, kind: 'removed' as const })),
  );
  await (await openTaskFiles(store, empty.reference, [])).apply(disk.path);
  expect(PLAIN.filter((path) => existsSync(join(disk.path, path)))).toEqual([]);
  for (const path of SECRET) expect(readFileSync(join(disk.path, path), 'utf8')).toBe('BANK_KEY');
});

test('the research team notes secret files, and reads none', () => {
  const { documents, notes } = listDocuments(disk.path);
  expect(documents.map(({ file }) => file)).toEqual(['app/env.md']);
  expect(notes.map(({ file }) => file)).toEqual(SECRET.map((one) => one.replace('/config', '')));
});

test('a secret file is no row of a batch', async () => {
  const ids: string[] = [];
  for await (const [, id] of folderRows(disk.path, { warn: (text) => warnings.push(text) }))
    ids.push(String(id));
  expect(ids).toEqual(['app/env.md', 'id_ed25519.pub']);
  expect(warnings).toContainEqual(expect.stringContaining('prod.env is withheld'));
});
