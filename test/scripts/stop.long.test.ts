// Interrupts test runs of a small project that uses this repository's test environment.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, fileAppears, until } from '../support/cli';
import { isAlive } from '../support/programs';
import { TemporaryFolder } from '../support/temporary-folder';

let folder: TemporaryFolder;

beforeEach(() => {
  folder = new TemporaryFolder();
});
afterEach(() => folder.remove());

/** Writes a test that starts a process in another process group, records both process ids in the file `name`, and never ends. */
function endlessTest(name: string): void {
  folder.write(
    `${name}.test.js`,
    `test('never ends', () => {
       const { pid } = require('child_process').spawn('sleep', ['60'], { detached: true });
       require('fs').writeFileSync('${join(folder.path, name)}.new', process.pid + ' ' + pid);
       require('fs').renameSync('${join(folder.path, name)}.new', '${join(folder.path, name)}');
       return new Promise(() => {});
     }, 60_000);`,
  );
}

test.each([
  ['npm test, by a closed terminal', 'scripts/test.js', 'SIGHUP', ['one', 'two']],
  ['Jest with one file, by Ctrl-C', 'node_modules/jest/bin/jest.js', 'SIGINT', ['one']],
] as const)('%s, leaves no process behind', async (_title, script, signal, names) => {
  const config = folder.write(
    'jest.config.js',
    `const { testEnvironment, transform } = require(${JSON.stringify(join(ROOT, 'jest.config.js'))}).projects[0];
     module.exports = {
       testEnvironment: testEnvironment.replace('<rootDir>', ${JSON.stringify(ROOT)}),
       transform: { '\\\\.ts$': [${JSON.stringify(require.resolve('@swc/jest'))}, Object.values(transform)[0][1]] },
       maxWorkers: 2,
     };`,
  );
  for (const name of names) endlessTest(name);
  const run = spawn(process.execPath, [join(ROOT, script), '--config', config], {
    cwd: ROOT,
    stdio: 'ignore',
  });
  const ended = new Promise((resolve) => run.once('exit', resolve));
  const files = names.map((name) => join(folder.path, name));
  await Promise.all(files.map(fileAppears));
  const started = files.flatMap((file) => readFileSync(file, 'utf8').split(' ').map(Number));
  expect(started.map(isAlive)).toEqual(started.map(() => true));
  run.kill(signal);
  await ended;
  await until(() => !started.some(isAlive));
});
