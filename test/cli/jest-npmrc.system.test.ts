import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { addJestFlag, writeJestNpmrc } from '../../src/cli/jest-npmrc';
import { ROOT } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const FLAG = '--experimental-vm-modules';
const LINE = `node-options=${FLAG}`;

const folder = TemporaryFolder.ofEachTest();

test.each([
  ['', `${LINE}\n`],
  ['fund=false', `fund=false\n${LINE}\n`],
  ['fund=false\r\n', `fund=false\r\n${LINE}\r\n`],
  [`# ${LINE}\n`, `# ${LINE}\n${LINE}\n`],
  ['node-options=\nfund=false\n', `${LINE}\nfund=false\n`],
  ['\ufeffnode-options=--no-warnings\r\n', `\ufeff${LINE} --no-warnings\r\n`],
  ['node-options = "--no-warnings" ; why\n', `node-options = "${FLAG} --no-warnings" ; why\n`],
  [`node-options=--no-warnings # ${FLAG}\n`, `${LINE} --no-warnings # ${FLAG}\n`],
  [`${LINE}\nnode-options=--no-warnings\n`, `${LINE}\n${LINE} --no-warnings\n`],
])('the .npmrc %j gets the flag once, and keeps its settings', (before, after) => {
  expect(addJestFlag(before)).toBe(after);
  expect(addJestFlag(after)).toBe(after);
});

test("a user's Jest names the missing line, and loads Cadre with it", async () => {
  const entries = ['cadre', 'cadre/client', 'cadre/testing'];
  folder.install();
  folder.write('package.json', JSON.stringify({ jest: { transform: {} } }));
  folder.write(
    'load.test.js',
    `test.each(${JSON.stringify(entries)})('%s', (entry) => { jest.resetModules(); require(entry); });`,
  );
  const runJest = (): ReturnType<typeof spawnSync> =>
    spawnSync('npm', ['exec', '--call', `node "${join(ROOT, 'node_modules', '.bin', 'jest')}"`], {
      cwd: folder.path,
      env: { PATH: process.env['PATH'], HOME: folder.path, npm_config_update_notifier: 'false' },
      encoding: 'utf8',
      timeout: 100_000,
    });
  expect(
    String(runJest().stderr).match(new RegExp(`^ +Jest cannot .* Add the line ${LINE} `, 'gm')),
  ).toHaveLength(entries.length);
  await writeJestNpmrc(folder.path);
  expect(runJest()).toMatchObject({ status: 0, stderr: expect.stringContaining('3 passed') });
});
