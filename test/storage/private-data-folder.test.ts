import { chmodSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { dataFolder } from '../../src/storage/folders';
import { openArtifacts } from '../../src/storage/open-artifacts';
import { TemporaryFolder } from '../support/temporary-folder';

const home = TemporaryFolder.ofEachTest();
const modeOf = (path: string): number => statSync(path).mode & 0o777;
afterEach(() => jest.restoreAllMocks());

function makeOpen(path: string): void {
  mkdirSync(path, { recursive: true });
  chmodSync(path, 0o755);
}

test.each(['new', 'of 0.7.0'])('only its owner can read the default data folder: %s', async (age) => {
  const path = join(home.path, '.local/share/cadre');
  if (age !== 'new') makeOpen(path);
  jest.replaceProperty(process, 'env', { HOME: home.path });
  await openArtifacts().record('notes/one', Buffer.from('text'));
  expect(modeOf(path)).toBe(0o700);
});

test('a folder in CADRE_DATA keeps its rights', () => {
  makeOpen(home.path);
  jest.replaceProperty(process, 'env', { CADRE_DATA: home.path });
  expect(modeOf(dataFolder())).toBe(0o755);
});

test('a home in which no folder can be made is no error', () => {
  jest.replaceProperty(process, 'env', { HOME: home.write('file', '') });
  expect(dataFolder()).toBe(join(home.path, 'file/.local/share/cadre'));
});
