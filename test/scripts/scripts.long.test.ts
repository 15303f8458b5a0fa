// Runs the repository's scripts in a separate checkout, with fake programs for npm and Jest.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { COMMAND_NAMES } from '../../src/cli/command-table';
import { TemporaryFolder } from '../support/temporary-folder';

const ROOT = join(__dirname, '..', '..');
const LOCK = { packages: { '': {}, 'node_modules/one': { version: '1.0.0' } } };
const WITH_OPTIONAL = {
  packages: { ...LOCK.packages, 'node_modules/other-os': { version: '1.0.0', optional: true } },
};

let checkout: TemporaryFolder;

/** Makes a checkout with installed dependencies and built sources. */
beforeEach(() => {
  checkout = new TemporaryFolder();
  cpSync(join(ROOT, 'scripts'), join(checkout.path, 'scripts'), { recursive: true });
  for (const file of ['package.json', 'tsconfig.json', 'src/index.ts']) checkout.write(file, '{}');
  checkout.write('package-lock.json', JSON.stringify(WITH_OPTIONAL));
  checkout.write('node_modules/.package-lock.json', JSON.stringify(LOCK));
  checkout.write('dist/workflow-bundle.js', '');
  checkout.write('dist/.built', new Date(Date.now() + 1000).toISOString());
});
afterEach(() => checkout.remove());

function run(script: string, args: string[] = [], environment: Record<string, string> = {}) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [join('scripts', script), ...args], {
    cwd: checkout.path,
    encoding: 'utf8',
    env: { PATH: process.env['PATH'], CADRE_TEST_BROWSER: '/bin/browser', ...environment },
  });
  return { status, stdout, stderr };
}

describe('prepare.js', () => {
  /** Replaces npm with a script that writes its arguments and runs `lines`. */
  function fakeNpm(...lines: string[]): Record<string, string> {
    const asked = `require('fs').writeFileSync('asked', process.argv.slice(2).join(' '));`;
    return { npm_execpath: checkout.write('npm/npm-cli.js', [asked, ...lines].join('\n')) };
  }

  test('does nothing, and says nothing, where nothing is missing', () => {
    expect(run('prepare.js')).toEqual({ status: 0, stdout: '', stderr: '' });
  });

  test('installs when the lock file names another version, with an estimate first and without chatter', () => {
    checkout.write(
      'package-lock.json',
      JSON.stringify({ packages: { 'node_modules/one': { version: '1.0.1' } } }),
    );
    checkout.write('dist/.built', new Date(Date.now() + 60_000).toISOString());
    const { status, stdout, stderr } = run('prepare.js', [], fakeNpm(`console.log('added 1 package');`));
    expect(status).toBe(0);
    expect(stdout).toBe('');
    expect(stderr).toMatch(/^Installing dependencies \(npm ci\): this can take .*\n$/);
    const asked = readFileSync(join(checkout.path, 'asked'), 'utf8');
    expect(asked).toMatch(/^ci --ignore-scripts --no-audit --no-fund/);
  });

  test.each([
    ['node_modules is missing', 'node_modules/.package-lock.json', undefined],
    ['a package of the lock file is missing', 'node_modules/.package-lock.json', { packages: {} }],
  ])('installs when %s', (_why, file, content) => {
    if (content === undefined) checkout.removeFile(file);
    else checkout.write(file, JSON.stringify(content));
    expect(run('prepare.js', ['install'], fakeNpm()).stderr).toMatch(/^Installing/);
  });

  test("shows npm's output, and fails, when npm fails", () => {
    checkout.removeFile('node_modules/.package-lock.json');
    const { status, stderr } = run('prepare.js', [], fakeNpm(`console.error('ENOSPC'); process.exit(7);`));
    expect(status).toBe(1);
    expect(stderr).toMatch(/installing dependencies failed \(exit code 7\):\nENOSPC/);
  });

  test.each(['src/index.ts', 'package-lock.json', 'tsconfig.json'])('builds when %s is newer', (file) => {
    const later = new Date(Date.now() + 60_000);
    utimesSync(join(checkout.path, file), later, later);
    // This checkout has no compiler.
    expect(run('prepare.js').stderr).toMatch(/^Compiling and bundling .*\ncompiling failed/);
    expect(existsSync(join(checkout.path, 'dist', '.built'))).toBe(false);
  });

  test('builds when a source file has gone', () => {
    const folder = join(checkout.path, 'src');
    const later = new Date(Date.now() + 60_000);
    utimesSync(folder, later, later);
    expect(run('prepare.js').stderr).toMatch(/^Compiling/);
  });
});

describe('start.js', () => {
  beforeEach(() => {
    checkout.write('dist/cli/command-table.js', `exports.COMMAND_NAMES = ${JSON.stringify(COMMAND_NAMES)};`);
    checkout.write(
      'dist/cli/main.js',
      `console.log(JSON.stringify(process.argv.slice(2))); process.exitCode = 3;`,
    );
  });

  test.each([
    [[], ['run', '--ui']],
    [['a question'], ['run', '--ui', 'a question']],
    [['--json'], ['run', '--ui', '--json']],
    [
      ['doctor', '--json'],
      ['doctor', '--json'],
    ],
    [['ui'], ['ui']],
    [['batch'], ['batch']],
    [['--help'], ['--help']],
  ])('with %j runs cadre with %j', (given, expected) => {
    const { stdout, stderr } = run('start.js', given);
    expect(JSON.parse(stdout)).toEqual(expected);
    expect(stderr).toBe('');
  });

  test("ends with the command's exit code", () => {
    expect(run('start.js').status).toBe(3);
  });

  test('runs nothing where the checkout cannot be made ready', () => {
    checkout.removeFile('dist/.built');
    const { status, stdout, stderr } = run('start.js');
    expect(status).toBe(1);
    expect(stdout).toBe('');
    expect(stderr).toMatch(/compiling failed/);
  });

  describe('at the first start', () => {
    const FETCH = `async ({ say }) => say('fetching')`;

    /** Writes fake modules to dist/, and replaces the compiler and the bundlers with empty scripts. */
    function fakeBuild({ fetch = FETCH, configured = false, running = 'undefined' }): void {
      const modules = {
        'cli/command-table': `exports.COMMAND_NAMES = ['doctor'];`,
        'cli/main': `console.log('ran');`,
        'cli-kit/interrupt': `exports.onInterrupt = () => new AbortController();`,
        'client/connection/connection': `exports.resolveConnection = () => ({ configured: ${configured} });`,
        'workers/local-server/index': `exports.fetchServerBinary = ${fetch};
          exports.findRunningServer = async () => (${running});`,
        'util/env/env-file': `exports.loadEnvFile = () => {};`,
        'storage/folders': `exports.cacheFolder = exports.dataFolder = () => '/folder';`,
        'workers/bundle/workflow-bundle': `exports.buildPrebuilt = async () => {};`,
      };
      for (const [name, code] of Object.entries(modules)) {
        checkout.write(`src/${name}.ts`, '');
        checkout.write(`dist/${name}.js`, code);
      }
      checkout.write('node_modules/typescript/bin/tsc', '');
      checkout.write('scripts/build-page.js', `exports.buildPage = async () => {};`);
      checkout.removeFile('dist/.built');
    }

    test.each([
      ['fetches the server during the build', [], {}, ['fetching']],
      ['fetches no server for another command', ['doctor'], {}, []],
      ['fetches no server if one is configured', [], { configured: true }, []],
      ['fetches no server if one is running', [], { running: '{}' }, []],
    ])('%s', (_title, args, state, fetches) => {
      fakeBuild(state);
      const { stdout, stderr } = run('start.js', args);
      expect([stdout, stderr.trim().split('\n').slice(1)]).toEqual(['ran\n', fetches]);
    });

    test('leaves a failed fetch to the command, and keeps the build', () => {
      fakeBuild({ fetch: `async () => { throw new Error('offline'); }` });
      const { stdout, stderr } = run('start.js');
      expect([stdout, stderr]).toEqual(['ran\n', expect.stringContaining('The command tries again')]);
      expect(existsSync(join(checkout.path, 'dist', '.built'))).toBe(true);
    });
  });
});

describe('test.js', () => {
  const PASSED = { file: 'test/one.test.ts', passed: 4, failed: 0, skipped: 0, seconds: 1 };

  beforeEach(() => {
    checkout.write(
      'dist/workers/local-server/index.js',
      `exports.fetchServerBinary = async ({ say }) => { say('fetching'); return '/bin/temporal'; };
       exports.fetchTestServerBinary = async () => '/bin/test-server';`,
    );
    checkout.write('dist/storage/folders.js', `exports.cacheFolder = () => '/cache';`);
    checkout.write('test/one.test.ts', '');
  });

  /** Replaces Jest with a script that writes the given results and its environment, and exits with `code`. */
  function fakeJest(results: object | object[], code: number): void {
    const lines = [results].flat().map((result) => `${JSON.stringify(result)}\n`);
    checkout.write(
      'node_modules/jest/bin/jest.js',
      `const file = process.env.CADRE_TEST_RESULTS;
       const { CADRE_TEMPORAL_BINARY, CADRE_TEST_SERVER_BINARY, CADRE_TEST_CONTROLLER } = process.env;
       const servers = { CADRE_TEMPORAL_BINARY, CADRE_TEST_SERVER_BINARY, CADRE_TEST_CONTROLLER };
       console.error(JSON.stringify({ ...servers, args: process.argv.slice(2) }));
       require('fs').appendFileSync(file, ${JSON.stringify(lines.join(''))});
       process.exitCode = ${code};`,
    );
  }

  test('ends with the counts alone on a line, and 0, when all passed', () => {
    fakeJest(PASSED, 0);
    expect(run('test.js')).toMatchObject({ status: 0, stdout: '4 passed, 0 failed\n' });
  });

  test('names the suites that it left out, unless the arguments chose the tests', () => {
    fakeJest(PASSED, 0);
    expect(run('test.js').stderr).toMatch(
      /Left out: .*test:system[^]*test:shipped[^]*test:long[^]*test:stack\)\n$/,
    );
    expect(run('test.js', ['test/core']).stderr).not.toContain('Left out');
  });

  test('counts failures and skipped tests, and passes the exit code on', () => {
    fakeJest({ ...PASSED, failed: 2, skipped: 2 }, 1);
    expect(run('test.js')).toMatchObject({ status: 1, stdout: '4 passed, 2 failed, 2 skipped\n' });
  });

  test('lists the 20 slowest files of a suite', () => {
    const results = Array.from({ length: 22 }, (_, index) => ({
      ...PASSED,
      file: `test/${index}.test.ts`,
      seconds: index,
    }));
    checkout.removeFile('test/one.test.ts');
    for (const { file } of results) checkout.write(file, '');
    fakeJest(results, 0);
    const { status, stderr } = run('test.js');
    expect(status).toBe(0);
    expect(stderr).toMatch(
      /slowest.*took 231\.0\):\n +21\.0 {2}test\/21\.test\.ts\n( .*\n){18} +2\.0 {2}test\/2\.test\.ts\n\S/,
    );
  });

  test('fails when Jest leaves out a file of the suite', () => {
    checkout.write('test/two.test.ts', '');
    fakeJest(PASSED, 0);
    expect(run('test.js')).toMatchObject({ status: 1, stderr: expect.stringContaining('Left:\n  test/two') });
  });

  test('fails when no test ran', () => {
    fakeJest({ ...PASSED, passed: 0, skipped: 5 }, 0);
    expect(run('test.js')).toMatchObject({ status: 1, stdout: '0 passed, 0 failed, 5 skipped\n' });
  });

  describe('if only an older server can be had', () => {
    beforeEach(() => {
      fakeJest(PASSED, 0);
      checkout.write(
        'dist/workers/local-server/index.js',
        `exports.fetchServerBinary = async ({ minServer }) => {
           if (minServer === undefined) return '/bin/old';
           throw new Error('no server ' + minServer);
         };
         exports.fetchTestServerBinary = async () => '/bin/test-server';`,
      );
    });

    test('tests run on it, and those of the worker controller are skipped with a line that says so', () => {
      const { status, stderr } = run('test.js');
      expect(status).toBe(0);
      expect(stderr).toMatch(
        /^Skipping the tests of Temporal's worker controller: \/bin\/old is older than 1\.31/m,
      );
      expect(stderr).toMatch(/"CADRE_TEMPORAL_BINARY":"\/bin\/old".*"CADRE_TEST_CONTROLLER":"0"/);
    });

    test('CI fails', () => {
      const { status, stderr } = run('test.js', [], { CI: 'true' });
      expect(status).toBe(1);
      expect(stderr).toMatch(/no server 1\.31/);
    });
  });

  describe('if there is no browser', () => {
    const environment = { PATH: '/nowhere', CADRE_TEST_BROWSER: '' };
    beforeEach(() => fakeJest(PASSED, 0));

    test('the tests of the workbench are skipped with a line that says so', () => {
      const { status, stderr } = run('test.js', [], environment);
      expect(status).toBe(0);
      expect(stderr).toMatch(
        /^Skipping the tests of the workbench in a browser: there is no Chromium on PATH/m,
      );
    });

    test('CI fails', () => {
      const { status, stderr } = run('test.js', [], { ...environment, CI: 'true' });
      expect(status).toBe(1);
      expect(stderr).toMatch(/need a browser: there is no Chromium on PATH/);
    });
  });

  test('fails when Jest leaves no result', () => {
    fakeJest([], 0);
    const { status, stderr } = run('test.js');
    expect(status).toBe(1);
    expect(stderr).toContain('Jest ended without a result');
  });

  test('fetches the servers before Jest, and hands their paths and the arguments on', () => {
    fakeJest(PASSED, 0);
    const [fetching, seen] = run('test.js', ['-t', 'a title']).stderr.trim().split('\n');
    expect(fetching).toBe('fetching');
    expect(JSON.parse(seen ?? '')).toMatchObject({
      CADRE_TEMPORAL_BINARY: '/bin/temporal',
      CADRE_TEST_SERVER_BINARY: '/bin/test-server',
      args: expect.arrayContaining(['-t', 'a title']),
    });
  });
});

test('npm shows the progress of the build, which the first `npx --no-install cadre` in a clone runs', () => {
  const shown = spawnSync('npm', ['config', 'get', 'foreground-scripts'], { cwd: ROOT, encoding: 'utf8' });
  expect(shown.stdout).toBe('true\n');
});
