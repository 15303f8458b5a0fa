import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { findBrowser } from '../../scripts/find-browser';
import { TemporaryFolder } from '../support/temporary-folder';

const home = new TemporaryFolder();
afterAll(() => home.remove());

test('Chrome is found in an application folder of macOS', () => {
  const chrome = 'Applications/Google Chrome.app/Contents/MacOS/Google Chrome';
  home.write(chrome, '');
  chmodSync(join(home.path, chrome), 0o755);
  expect(findBrowser({ HOME: home.path })).toBe(join(home.path, chrome));
});
