// Runs .ci/run in a separate checkout, with fake programs for Node, npm and bubblewrap.
import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { TemporaryFolder } from '../support/temporary-folder';

const checkout = TemporaryFolder.ofEachTest();

function writeProgram(path: string, body: string): void {
  chmodSync(checkout.write(path, `#!/bin/sh\n${body}\n`), 0o755);
}

/** `npm`: the script of the fake npm, after it has printed its arguments. */
function run(npm: string, ...args: string[]) {
  const script = checkout.write('.ci/run', readFileSync(join(__dirname, '..', '..', '.ci', 'run'), 'utf8'));
  const programs = { node: '', bwrap: '', npm: `echo "npm $*" >&2\n${npm}` };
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

test("GitHub's jobs run the same scripts, and every shard", () => {
  type Jobs = Record<string, { strategy?: { matrix: { script: string[] } } }>;
  const workflow = readFileSync(join(__dirname, '..', '..', '.github', 'workflows', 'ci.yml'), 'utf8');
  const { jobs } = parse(workflow) as { jobs: Jobs };
  const commands = Object.values(jobs).flatMap(({ strategy }) => strategy?.matrix.script ?? []);
  const scripts = [...run('').stderr.matchAll(/^npm (?:run --silent )?(\S+)/gm)].map(([, script]) => script);
  expect([...new Set(commands.map((command) => command.split(' ')[0]))]).toEqual(scripts);
  const shards = commands.flatMap((command) => command.split('--shard=')[1] ?? []);
  expect(shards).toEqual(shards.map((_shard, index) => `${index + 1}/${shards.length}`));
});
