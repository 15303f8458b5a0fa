// Runs scripts/test.js and scripts/release.js with the real Jest and this repository's environment, on a few small test files.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { COMMANDS, listSuite } from '../../scripts/test-runner/suites';
import { ROOT } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const checkout = TemporaryFolder.ofEachTest();

beforeEach(() => {
  for (const name of ['scripts', 'jest.config.js', 'test/support/jest', 'test/support/size.ts', '.gitignore'])
    cpSync(join(ROOT, name), join(checkout.path, name), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(checkout.path, 'node_modules'));
  for (const file of ['package.json', 'tsconfig.json']) checkout.write(file, '{}');
  for (const file of ['src/index.ts', 'dist/workflow-bundle.js', 'test/support/close-worker-threads.ts'])
    checkout.write(file, '');
  checkout.write('package-lock.json', '{"packages":{}}');
  checkout.write('dist/.built', '2999-01-01');
  checkout.write('dist/storage/folders.js', `exports.cacheFolder = () => '/cache';`);
  checkout.write(
    'dist/workers/local-server/index.js',
    `exports.fetchServerBinary = exports.fetchTestServerBinary = async () => '/no-server';`,
  );
  execFileSync('git', ['init', '-q'], { cwd: checkout.path });
});

/** Returns the exit code, the output, and the names of the tests that have run. */
function runScript(script: string, variables: Record<string, string>, args: string[]) {
  const log = join(checkout.path, 'ran.log');
  rmSync(log, { force: true });
  const { status, stdout, stderr } = spawnSync(process.execPath, [script, ...args], {
    cwd: checkout.path,
    encoding: 'utf8',
    env: {
      PATH: process.env['PATH'],
      CADRE_TEST_BROWSER: '/bin/browser',
      TMPDIR: temporaryFolder(),
      ...variables,
    },
  });
  const ran = existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n').sort() : [];
  return { status, stdout, stderr, ran };
}

const runWith = (variables: Record<string, string>, ...args: string[]) =>
  runScript('scripts/test.js', variables, args);
const run = (...args: string[]) => runWith({}, ...args);

/** Jest's cache goes there. Git ignores it. */
function temporaryFolder(): string {
  return join(checkout.write('.cache/tmp/keep', ''), '..');
}

/** Returns the source of a test that logs its name, and then runs `body`. */
function logging(name: string, body = ''): string {
  return `test('${name}', async () => { require('fs').appendFileSync('ran.log', '${name}\\n'); ${body} });\n`;
}

/** Git ignores the file `NAME.log`, so a test can change its result without an edit. */
const failsWhile = (name: string): string => `expect(require('fs').existsSync('${name}.log')).toBe(false);`;

test('a suite shows the output of failing files only, and keeps their logs', () => {
  const noise = (word: string): string =>
    `console.log('${word} console'); process.stderr.write('${word} stderr\\n');`;
  checkout.write('test/good.test.ts', logging('good', noise('quiet')));
  checkout.write('test/bad.test.ts', logging('bad', `${noise('loud')} expect(1).toBe(2);`));
  checkout.write('test/broken.test.ts', `throw new Error('cannot load');`);
  const { status, stdout, stderr } = run();
  expect([status, stdout]).toEqual([1, '1 passed, 2 failed\n']);
  expect(stderr).toMatch(/^PASS main test\/good\.test\.ts/m);
  expect(stderr).not.toMatch(/quiet (console|stderr)/);
  expect(stderr).toMatch(/^ +loud console$[^]*test-bad\.test\.ts\.log:\n +loud stderr$/m);
  expect(readdirSync(join(checkout.path, '.cache', 'test-logs'))).toEqual(['test-bad.test.ts.log']);
  expect(run('test/good').stderr).toContain('quiet stderr');
});

test('the files of one Jest worker share packages, but no globals, variables, mocks or modules', () => {
  checkout.write('src/state.ts', 'export const seen = [];');
  const body = `
    const zod = require('zod');
    require('fs').appendFileSync('ran.log', (zod.z.string.visits = (zod.z.string.visits ?? 0) + 1) + '\\n');
    const { seen } = require('../src/state');
    expect([globalThis.left, process.env.LEFT, seen, Date.now() > 1, fetch === 1]).toEqual([undefined, undefined, [], true, false]);
    globalThis.left = process.env.LEFT = globalThis.fetch = seen.push(1);
    jest.spyOn(Date, 'now').mockReturnValue(1);`;
  for (const name of ['one', 'two']) checkout.write(`test/${name}.test.ts`, logging(name, body));
  expect(run('--runInBand')).toMatchObject({ status: 0, ran: ['1', '2', 'one', 'two'] });
});

test('each file runs in one suite, and `--soak` changes only its size', () => {
  const sized = `require('fs').appendFileSync('ran.log', require('./support/size').rounds(1, 9) + '\\n');`;
  checkout.write('test/plain.test.ts', logging('plain', sized));
  checkout.write('test/server.system.test.ts', logging('system'));
  checkout.write('test/slow.long.test.ts', logging('slow', sized));
  checkout.write('test/app.shipped.test.ts', logging('shipped'));
  checkout.write('test/paid.real.test.ts', logging('real'));
  expect(run('--soak').ran).toEqual(['9', 'plain']);
  expect(run('--system').ran).toEqual(['system']);
  expect(run('--shipped').ran).toEqual(['shipped']);
  expect(run('--long').ran).toEqual(['1', 'slow']);
  expect(run('--system', '--shard=1/1').ran).toEqual(['system']);
  expect(run('--long', 'test/paid', 'test/server').ran).toEqual(['system']);
});

test('the long suite runs cheap files first, and records their times', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((name) => {
    checkout.write(`test/${name}.long.test.ts`, logging(name));
    return `test/${name}.long.test.ts`;
  }) as [string, string, string];
  const file = checkout.write(
    'test/long-times.json',
    JSON.stringify({ [a]: 900, [c]: 1, 'test/gone.ts': 5 }),
  );
  expect(run('--long', '--listTests').stdout.match(/test\/\w\.long.*/g)).toEqual([c, b, a]);
  run('--long');
  const times = JSON.parse(readFileSync(file, 'utf8')) as Record<string, number>;
  expect(Object.keys(times)).toEqual([a, b, c]);
  expect(times[a]).not.toBe(900);
});

test('a suite continues after a failure, says what it has not run again, and runs everything once it has passed', () => {
  checkout.write('test/a.test.ts', logging('a'));
  checkout.write('test/b.test.ts', logging('b', failsWhile('broken')));
  checkout.write('test/c.long.test.ts', logging('c'));
  checkout.write('broken.log', '');
  const first = run();
  expect(first).toMatchObject({ status: 1, stdout: '1 passed, 1 failed\n', ran: ['a', 'b'] });
  expect(first.stderr).toContain('To continue, run `npm test` again');
  // Another suite has its own results.
  expect(run('--long', '--restart').ran).toEqual(['c']);

  checkout.removeFile('broken.log');
  const second = run();
  expect(second).toMatchObject({ status: 0, stdout: '2 passed, 0 failed\n', ran: ['b'] });
  expect(second.stderr).toMatch(
    /run again:\n {2}test\/b\.test[^]*after an earlier failure:\n {2}test\/b\.test/,
  );
  expect(second.stderr).toContain(
    'Not run again: 1 file that passed earlier. `npm test -- --restart` runs all',
  );

  const third = run();
  expect(third).toMatchObject({ status: 0, stdout: '2 passed, 0 failed\n', ran: ['a', 'b'] });
  expect(third.stderr).not.toContain('earlier');
});

test('passes count after an edit only on request, and not with other variables or after `--restart`', () => {
  checkout.write('test/a.test.ts', logging('a'));
  checkout.write('test/b.test.ts', logging('b', failsWhile('broken')));
  checkout.write('broken.log', '');
  expect(run().status).toBe(1);
  expect(run('--restart').ran).toEqual(['a', 'b']);
  expect(runWith({ CADRE_TEST_STORE: 'postgres' }).ran).toEqual(['a', 'b']);

  checkout.write('src/index.ts', '// edited');
  const edited = runWith({ CADRE_TEST_STORE: 'postgres' });
  expect(edited.ran).toEqual(['a', 'b']);
  expect(edited.stderr).toContain('have changed, so all files run again');

  checkout.write('test/b.test.ts', logging('b'));
  const kept = run('--keep-passes');
  expect(kept).toMatchObject({ status: 0, stdout: '2 passed, 0 failed\n', ran: ['b'] });
  expect(kept.stderr).toContain('The passes of 1 file are from before an edit');
  expect(run('--keep-passes')).toMatchObject({ status: 0, ran: [] });
});

test('`--minutes` stops a file that still runs, says that it is left, and does not report success', () => {
  checkout.write('test/a.long.test.ts', logging('a'));
  expect(run('--long').status).toBe(0);
  checkout.write('test/endless.long.test.ts', logging('endless', 'await new Promise(() => {});'));
  const { status, stdout, stderr } = run('--long', '--keep-passes', '--minutes', '0.05');
  expect([status, stdout]).toEqual([2, '1 passed, 0 failed\n']);
  expect(stderr).toMatch(
    /Stopped after 0\.05 min[^]*Left:\n {2}test\/endless\.long[^]*1 file of 2 passed, 0 failed, 1 left/,
  );
});

test.each([
  [['--long', '--minutes', 'soon'], 'after --minutes, got soon'],
  [['--long', '--minutes=0'], 'after --minutes, got 0'],
  [['--minutes', '5', 'test/core'], 'apply only to a whole suite'],
  [['--long', '--keep-passes', 'test/cli'], 'without other arguments'],
  [['--long', '--keep-passes', '--restart'], 'contradict each other'],
])('%j is refused', (args, message) => {
  expect(run(...args)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
});

describe('the release command', () => {
  const RELEASED = [
    'package.json',
    'README.md',
    'CHANGELOG.md',
    'docs/getting-started.md',
    'src/workflows/patches.ts',
    'src/core/team/generation.ts',
  ];
  const release = (...args: string[]) => runScript('scripts/release.js', {}, args);
  const read = (file: string): string => readFileSync(join(checkout.path, file), 'utf8');
  const readAll = (): string[] => [...RELEASED, 'package-lock.json'].map(read);

  beforeEach(() => {
    const own = { name: 'cadre', version: '1.9.0' };
    checkout.write('package.json', JSON.stringify(own, null, 2));
    checkout.write('package-lock.json', JSON.stringify({ ...own, packages: { '': own } }, null, 2));
    for (const page of ['README.md', 'docs/getting-started.md'])
      checkout.write(page, 'npm install ./cadre-1.9.0.tgz\n');
    checkout.write('CHANGELOG.md', '## Unreleased\n- A change\n');
    checkout.write('src/workflows/patches.ts', "a: '1.9.0', b: 'unreleased', c: 'unreleased',");
    checkout.write('src/core/team/generation.ts', 'export const GENERATION = 9;');
    checkout.write('test/a.long.test.ts', logging('a'));
  });

  test('refuses until each long file has passed, and keeps passes after a fix and without the cache', () => {
    checkout.write('test/b.long.test.ts', logging('b', 'expect(1).toBe(2);'));
    checkout.write('test/c.long.test.ts', "test.skip('c', () => {});");
    const before = readAll();
    expect(release('1.10.0', '--test')).toMatchObject({ status: 1, ran: ['a', 'b'] });
    const refused = release('1.10.0');
    expect(refused.status).toBe(1);
    expect(refused.stderr).toContain('(2):\n  test/b.long.test.ts\n  test/c.long.test.ts\n');
    expect(readAll()).toEqual(before);

    for (const name of ['b', 'c']) checkout.write(`test/${name}.long.test.ts`, logging(name));
    rmSync(join(checkout.path, '.cache'), { recursive: true });
    expect(release('1.10.0', '--test')).toMatchObject({ status: 0, ran: ['b', 'c'] });
    expect(readAll()).toEqual(before);
    expect(release('2.0.0').stderr).toContain('lack a pass for 2.0.0 (3)');

    expect(release('1.10.0')).toMatchObject({ status: 0, ran: [] });
    expect(read('package.json')).toContain('"version": "1.10.0"');
    expect(read('package-lock.json').match(/"version": "1\.10\.0"/g)).toHaveLength(2);
    expect(read('README.md') + read('docs/getting-started.md')).not.toContain('1.9.0');
    expect(read('CHANGELOG.md')).toMatch(/^## 1\.10\.0 - \d{4}-\d\d-\d\d\n- A change\n$/);
    expect(read('src/workflows/patches.ts')).toBe("a: '1.9.0', b: '1.10.0', c: '1.10.0',");
    expect(read('src/core/team/generation.ts')).toBe('export const GENERATION = 10;');
  });

  test('gives no pass to a file that `--minutes` has stopped', () => {
    release('1.10.0', '--test');
    checkout.write('test/endless.long.test.ts', logging('endless', 'await new Promise(() => {});'));
    const { status, stderr } = release('1.10.0', '--test', '--minutes', '0.05');
    expect(status).toBe(2);
    expect(stderr).toContain('(1):\n  test/endless.long.test.ts\n');
  });

  test('records a pass while later files still run', () => {
    const record = 'test/release-passes.json';
    const isRecorded = `fs.existsSync('${record}') && fs.readFileSync('${record}', 'utf8').includes('a.long')`;
    const waiting = `const fs = require('fs'); while (!(${isRecorded})) await new Promise((done) => setTimeout(done, 50));`;
    checkout.write('test/long-times.json', '{"test/a.long.test.ts":1}');
    checkout.write('test/later.long.test.ts', logging('later', waiting));
    expect(release('1.10.0', '--test')).toMatchObject({ status: 0, ran: ['a', 'later'] });
  });

  test('gives no pass to a file with a skipped test', () => {
    checkout.write('test/a.long.test.ts', `${logging('a')}test.skip('other', () => {});`);
    const { status, stderr } = release('1.10.0', '--test');
    expect(status).toBe(1);
    expect(stderr).toContain('skipped tests:\n  test/a.long.test.ts\n');
  });

  test('replaces only the passes of the released version, and names a damaged record', () => {
    const record = 'test/release-passes.json';
    checkout.write(record, '{"version":"1.9.0","passes":{"test/a.long.test.ts":"v24.0.0"}}');
    expect(release('1.10.0', '--test')).toMatchObject({ status: 0, ran: ['a'] });
    const before = read(record);
    expect(release('1.10.1', '--test')).toMatchObject({ status: 1, stderr: expect.stringContaining(record) });
    expect(read(record)).toBe(before);
    checkout.write(record, before.replace('}', ',}'));
    expect(release('1.10.0')).toMatchObject({ status: 1, stderr: expect.stringContaining(record) });
  });

  test('changes no file if the changelog has nothing to release', () => {
    release('1.10.0', '--test');
    checkout.write('CHANGELOG.md', '## 1.9.0 - 2027-01-01\n');
    const before = readAll();
    expect(release('1.10.0')).toMatchObject({ status: 1, stderr: expect.stringContaining('CHANGELOG.md') });
    expect(readAll()).toEqual(before);
  });

  test.each([
    [[], 'got nothing'],
    [['1.9.0'], 'after 1.9.0, got 1.9.0'],
    [['v2.0.0'], 'got v2.0.0'],
    [['2.0.0', '--minutes', '5'], 'only with --test'],
    [['2.0.0', '--test', '--minutes', 'soon'], 'got soon'],
  ])('refuses %j', (args, message) => {
    expect(release(...args)).toMatchObject({ status: 1, ran: [], stderr: expect.stringContaining(message) });
  });
});

test('each test file of this repository is in one suite, and has no unknown suffix', () => {
  const files = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name}`)
    .filter((file) => file.endsWith('.test.ts') && !file.includes('/node_modules/'));
  expect(Object.keys(COMMANDS).flatMap(listSuite).sort()).toEqual(files.sort());
  expect(listSuite('main').filter((file) => /\.[\w-]+\.test\.ts$/.test(file))).toEqual([]);
});
