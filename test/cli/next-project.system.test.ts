// Loads the configuration of a Next.js project. Needs no server.
import { execFileSync } from 'node:child_process';
import { build } from 'esbuild';
import { ExternalPackages } from '../../src/features/lambda/worker/external-packages';
import { DIST } from '../../src/util/package-folders';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

/** Returns the value of `expression` in a new process, which has the exports of `module` as `cadre`. */
function evaluate(module: string, expression: string, env: NodeJS.ProcessEnv = {}): string {
  const code = `const cadre = require(${JSON.stringify(`${DIST}/${module}`)}); (async () => process.stdout.write(${expression}))()`;
  return execFileSync(process.execPath, ['-e', code], {
    cwd: folder.path,
    env: { HOME: folder.path, ...env },
    encoding: 'utf8',
  });
}

describe.each(['installed', 'missing'])('if server-only is %s', (state) => {
  beforeEach(() => {
    if (state === 'installed')
      folder.write(
        'node_modules/server-only/index.js',
        "throw new Error('This module cannot be imported from a Client Component module.');",
      );
    folder.write('node_modules/auth/index.js', "require('server-only'); exports.user = 'ada';");
    folder.write('db.mjs', "import 'server-only'; export { user } from 'auth';");
  });
  const CONFIG = "import 'server-only'; export { user } from './db.mjs';";

  test.each([
    ['ts', '(await cadre.importModule(FILE)).exports'],
    ['ts', 'cadre.requireModule(FILE)'],
    ['mjs', '(await cadre.importModule(FILE)).exports'],
    ['mjs', 'cadre.requireModule(FILE)'],
  ])('a .%s file and its packages can import it in %s', (extension, load) => {
    const file = JSON.stringify(folder.write(`config.${extension}`, CONFIG));
    expect(evaluate('workers/compile/load-module', `${load.replace('FILE', file)}.user`)).toBe('ada');
  });

  test("a function's bundle leaves it out", async () => {
    const { outputFiles } = await build({
      entryPoints: [folder.write('config.ts', CONFIG)],
      bundle: true,
      write: false,
      plugins: [new ExternalPackages([]).plugin],
    });
    expect(outputFiles[0]?.text).not.toContain('server-only');
  });
});

describe('the .env files', () => {
  beforeEach(() => {
    folder.write('package.json', '{ "dependencies": { "next": "16" } }');
    folder.write('.env', 'A=base\nB=base\nC=${A}/\\$B');
    folder.write('.env.local', 'A=local');
    folder.write('.env.development', 'A=dev\nB=dev');
  });
  const load = (env: NodeJS.ProcessEnv = {}): string =>
    evaluate(
      'util/env/env-file',
      "(cadre.loadEnvFile('.'), [...'ABC'].map((name) => process.env[name]).join())",
      env,
    );

  test.each([
    [{}, 'local,base,local/$B'],
    [{ NODE_ENV: 'development' }, 'local,dev,local/$B'],
    [{ NODE_ENV: 'test' }, 'base,base,base/$B'],
    [{ A: 'shell' }, 'shell,base,shell/$B'],
  ])('have the precedence of Next.js with %j', (env, values) => {
    expect(load(env)).toBe(values);
  });

  test('are replaced by the file in .cadrerc, which is not expanded', () => {
    folder.write('.cadrerc', '{ "envFile": ".env" }');
    expect(load()).toBe('base,base,${A}/\\$B');
  });

  test.each(['Next.js', '.cadrerc'])('have whole JSON values with %s', (kind) => {
    if (kind === '.cadrerc') folder.write('.cadrerc', '{ "envFile": ".env.local" }');
    folder.write('.env.local', 'A="{"a":"b"}"\r\nB="["c"]"\r\nC="d"\r\n');
    expect(load()).toBe('{"a":"b"},["c"],d');
  });

  test('give a worker the values that Next.js gives the web server', () => {
    const lines = [
      'A=1',
      'A: 2',
      'B=${A:-3}',
      'C="C:\\repo"',
      "D='C:\\repo #1'",
      'E="open #1',
      'F=\n"next line"',
      '\texport  G = a=b c \t# remark',
      'H=${Z}/$G/${Y:-none}',
      'Z=`two\nlines`',
    ];
    folder.write('.env.local', lines.join('\n'));
    const values = "JSON.stringify([...'ABCDEFGHZ'].map((name) => process.env[name]))";
    const next = `require(${JSON.stringify(require.resolve('@next/env'))}).loadEnvConfig('.')`;
    const inWorker = evaluate('util/env/env-file', `(cadre.loadEnvFile('.'), ${values})`);
    expect(inWorker).toBe(evaluate('util/env/env-file', `(${next}, ${values})`));
    expect(JSON.parse(inWorker)).toContain('C:\\repo #1');
  });

  test('are not loaded without Next.js', () => {
    folder.write('package.json', '{}');
    expect(load()).toBe(',,');
  });
});
