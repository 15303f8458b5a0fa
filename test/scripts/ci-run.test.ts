// Runs .ci/run in a separate checkout, with fake programs for Node, npm and bubblewrap.
import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TemporaryFolder } from '../support/temporary-folder';

const checkout = TemporaryFolder.ofEachTest();

/** Makes the fake npm print the version of its Node. */
const PRINT_VERSION = 'node --version >&2';

function writeProgram(path: string, body: string): void {
  chmodSync(checkout.write(path, `#!/bin/sh\n${body}\n`), 0o755);
}

/**
 * `npm`: the script of the fake npm, after it has printed its arguments.
 * The fake Node finds Node 24 if the checkout has the folder `node-24`.
 */
function run(npm: string, ...args: string[]) {
  const script = checkout.write('.ci/run', readFileSync(join(__dirname, '..', '..', '.ci', 'run'), 'utf8'));
  const node = 'case "$1" in --version) echo v20 ;; */find-node-24.js) cd node-24 && pwd ;; esac';
  const programs = { node, bwrap: '', npm: `echo "npm $*" >&2\n${npm}` };
  for (const [name, body] of Object.entries(programs)) writeProgram(`bin/${name}`, body);
  const { status, stdout, stderr } = spawnSync('bash', [script, ...args], {
    encoding: 'utf8',
    env: { PATH: `${join(checkout.path, 'bin')}:${process.env['PATH']}` },
  });
  return { status, stdout, stderr };
}

test('it runs every check after a failure, lists all that failed, and exits with 1', () => {
  const { status, stdout, stderr } = run('case "$*" in *lint* | *test:system*) exit 2 ;; esac');
  expect(status).toBe(1);
  expect(stderr).toContain('test:shipped');
  expect(stdout).toMatch(/These checks failed:\n.*lint\n.*test:system.*\nAfter a fix/);
});

test('it passes its option to the three suites, and exits with 0 if all checks pass', () => {
  const { status, stderr } = run('', '--keep-passes');
  expect(status).toBe(0);
  expect(stderr.match(/test.* -- --keep-passes$/gm)).toHaveLength(3);
});

test('it runs only the system tests on Node 24', () => {
  writeProgram('node-24/node', 'echo v24');
  const { stderr } = run(PRINT_VERSION, '--keep-passes');
  expect(stderr.match(/.*\nv24/g)).toEqual(['npm run --silent test:system -- --keep-passes\nv24']);
  expect(stderr).not.toContain('not available');
});

test('it runs the system tests on the current Node if Node 24 is not available, and says so', () => {
  const { status, stderr } = run(PRINT_VERSION);
  expect(status).toBe(0);
  expect(stderr).toMatch(/Node 24 is not available.* v20\.\nnpm run --silent test:system --\nv20/);
});

test('it refuses an argument that would narrow the suites', () => {
  expect(run('', 'test/core')).toMatchObject({
    status: 1,
    stdout: '',
    stderr: expect.stringContaining('got: test/core'),
  });
});

test('Ctrl-C ends it, even if the running suite handles the signal', () => {
  const { status, stderr } = run('if [ "$1" = test ]; then kill -INT $PPID; exit 2; fi');
  expect(status).toBe(130);
  expect(stderr).not.toContain('test:system');
});
