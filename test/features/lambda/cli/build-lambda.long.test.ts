// The files that `cadre build lambda` copies, and the functions that it rejects.
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { LOCAL_FUNCTIONS } from '../../../../src/core/naming/names';
import { Cli } from '../../../support/cli';
import { TemporaryFolder } from '../../../support/temporary-folder';

jest.setTimeout(180_000);
const folder = TemporaryFolder.ofEachTest();
const READ = `require('node:fs').readFileSync(__dirname + '/data.txt', 'utf8')`;
const OTHER_ARCH = process.arch === 'x64' ? 'arm64' : 'x64';
// Other systems have no native addons for Linux installed.
const onLinux = process.platform === 'linux' ? describe : describe.skip;

function build(source: string, ...args: readonly string[]): ReturnType<Cli['run']> {
  folder.install('unrs-resolver');
  folder.write('lambda.js', `${source}; exports.handler = require('cadre/lambda').lambdaWorker();`);
  return new Cli(folder, {}).run([
    'build',
    'lambda',
    'lambda.js',
    '--out',
    'out',
    '--arch',
    process.arch,
    ...args,
  ]);
}

/** Installs a package that exports its data file, followed by the exports of its dependencies. */
function writePackage(path: string, data: string, needs: readonly string[] = []): void {
  const dependencies = Object.fromEntries(needs.map((name) => [name, '*']));
  const parts = [READ, ...needs.map((name) => `require('${name}')`)];
  folder.write(`node_modules/${path}/package.json`, JSON.stringify({ dependencies }));
  folder.write(`node_modules/${path}/data.txt`, data);
  folder.write(`node_modules/${path}/index.js`, `module.exports = [${parts.join()}].join(' ');`);
}

onLinux('on Linux', () => {
  test('native addons, packages with data files and included files work without the project', async () => {
    writePackage('first', 'a', ['shared']);
    writePackage('second', 'b', ['shared']);
    writePackage('shared', 'v1');
    writePackage('second/node_modules/shared', 'v2');
    folder.write('data.txt', 'included');
    const query = `require('unrs-resolver').sync(__dirname, './data.txt').path.endsWith('data.txt')`;
    const built = await build(
      `console.log(require('first'), require('second'), ${READ}, String(${query}))`,
      '--include',
      'data.txt',
    );
    expect(built).toMatchObject({ code: 0, stdout: expect.stringContaining('sets no default model') });
    rmSync(join(folder.path, 'node_modules'), { recursive: true });
    const options = { cwd: folder.path, env: { ...process.env, [LOCAL_FUNCTIONS]: '1' } };
    expect(execFileSync(process.execPath, ['out/index.js'], options).toString()).toBe(
      'a v1 b v2 included true\n',
    );
  });
});

test("a function that needs the project's packages to load is rejected and removed", async () => {
  writePackage('first', 'a');
  const { code, stdout } = await build(`['first'].map((name) => require(name))`);
  expect(stdout).toContain("does not load: Error: Cannot find module 'first'");
  expect(code).toBe(2);
  expect(readdirSync(join(folder.path, 'out'))).toEqual([]);
});

test('a function for another processor has only its native code, and a local model causes a warning', async () => {
  const { stdout } = await build('', '--arch', OTHER_ARCH, '--env', 'CADRE_MODEL=ollama/qwen3');
  expect(stdout).toContain('ollama/qwen3 runs on this machine');
  expect(readdirSync(join(folder.path, 'out', 'releases'))).toEqual([
    `${OTHER_ARCH === 'x64' ? 'x86_64' : 'aarch64'}-unknown-linux-gnu`,
  ]);
});

test('a native addon that is not installed for the processor is rejected', async () => {
  const { code, stdout } = await build(`require('unrs-resolver')`, '--arch', OTHER_ARCH);
  expect(stdout).toContain(`Expected native code for linux on ${OTHER_ARCH}`);
  expect(code).toBe(2);
});

test('a function that is too large is rejected', async () => {
  truncateSync(folder.write('large', ''), 250 * 2 ** 20);
  const { code, stdout } = await build('', '--include', 'large');
  expect(stdout).toContain("AWS's limit of 250 MB unzipped");
  expect(code).toBe(2);
});

test('a polyfill runs before the copied ES module that needs it', async () => {
  const writeModule = (name: string, code: string, needs: readonly string[] = []): void => {
    const dependencies = Object.fromEntries(needs.map((one) => [one, '*']));
    const imports = needs.map((one) => `import '${one}';`).join('');
    folder.write(
      `node_modules/${name}/package.json`,
      JSON.stringify({ type: 'module', main: 'index.js', dependencies }),
    );
    folder.write(`node_modules/${name}/index.js`, `${imports}${code}`);
  };
  writeModule('polyfill', 'globalThis.label = String;');
  writeModule('common', 'label(import.meta.url);');
  writeModule('core', '', ['common']);
  writeModule('platform', '', ['polyfill', 'core']);
  writeModule('unrelated', '');
  folder.write('app.mjs', "import 'platform'; import 'unrelated';");
  expect(await build(`require('./app.mjs')`)).toMatchObject({ code: 0 });
  expect(readdirSync(join(folder.path, 'out', 'node_modules'))).not.toContain('unrelated');
});

test('a function can have a scripted model', async () => {
  const source = `require('cadre/testing').ScriptedModel.imitate('openai/gpt-6-luna', () => 'Hello.')`;
  expect(await build(source)).toMatchObject({ code: 0 });
});
