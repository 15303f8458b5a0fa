// Runs a built function without the project's packages. Needs no server.
import { execFileSync } from 'node:child_process';
import { existsSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type Platform, THIS_PLATFORM } from '../../../../src/features/lambda/worker/copy-packages';
import { writeFunction } from '../../../../src/features/lambda/worker/write-function';
import { TemporaryFolder } from '../../../support/temporary-folder';

const project = TemporaryFolder.ofEachTest();
const output = TemporaryFolder.ofEachTest();
const READ = "require('fs').readFileSync(__dirname + '/data.txt', 'utf8')";

/** Builds a function from `code`, and returns the folders of the packages that it leaves out. */
function build(
  code: string,
  include: readonly string[] = [],
  platform: Platform = THIS_PLATFORM,
): Promise<readonly string[]> {
  const root = realpathSync(project.path);
  project.write('main.js', code);
  return writeFunction(
    {
      entry: "export * from './main.js';",
      project: root,
      local: false,
      hasShell: false,
      platform,
      team: '',
      workflows: { code: '', converters: '' },
      include: include.map((path) => join(root, path)),
    },
    output.path,
  );
}

/** Builds a function from `code`, and returns the result of its `handler`. */
async function run(code: string, include: readonly string[] = []): Promise<string> {
  await build(code, include);
  const program = "import('./index.js').then(({ handler }) => process.stdout.write(handler()))";
  return execFileSync(process.execPath, ['-e', program], { cwd: output.path, encoding: 'utf8' });
}

/** Prisma 6 generates a client that has no declared dependencies, and that no package declares. */
function writePrisma(modules: string, runtime = ''): void {
  const files = {
    '@prisma/client/package.json': '{ "peerDependencies": { "prisma": "*" } }',
    '@prisma/client/index.js': "module.exports = require('.prisma/client/default');",
    '@prisma/client/runtime.js': `exports.QueryError = class {}; ${runtime}`,
    '@prisma/client/other-database.js': '',
    '.prisma/client/default.js': `exports.query = () => ${READ};
      exports.error = new (require('@prisma/client/runtime.js').QueryError)();`,
    '.prisma/client/data.txt': 'orders',
    'prisma/index.js': '',
  };
  for (const [name, text] of Object.entries(files)) project.write(`${modules}/${name}`, text);
}

const QUERY = `import { query, error } from '@prisma/client'; import { QueryError } from '@prisma/client/runtime.js';
  export const handler = () => [query(), error instanceof QueryError].join();`;

jest.setTimeout(60_000);

test.each([[[]], [['node_modules/.prisma', 'node_modules/@prisma/client/runtime.js']]])(
  'a generated client gets its files and shares the used part of its runtime, with --include %j',
  async (include) => {
    writePrisma('node_modules');
    expect(await run(QUERY, include)).toBe('orders,true');
    const unused = ['prisma', '@prisma/client/other-database.js'];
    expect(unused.filter((name) => existsSync(join(output.path, 'node_modules', name)))).toEqual([]);
  },
);

test('a copied package gets the generated client next to it in the store of pnpm, but not the CLI', async () => {
  const store = 'node_modules/.pnpm/client/node_modules';
  writePrisma(store, 'exports.folder = __dirname;');
  project.write('node_modules/@prisma/.keep', '');
  symlinkSync(join(project.path, store, '@prisma/client'), join(project.path, 'node_modules/@prisma/client'));
  expect(await run(QUERY)).toBe('orders,true');
  expect(existsSync(join(output.path, 'node_modules', 'prisma'))).toBe(false);
});

describe('an addon of a Mac in a function for Linux', () => {
  const LINUX = { os: 'linux', cpu: process.arch };
  const ADDON = 'The binary of a Mac'.padEnd(64);
  const OPTIONAL = '{ "optionalDependencies": { "probe": "*" } }';
  const TRIES = "try { require('probe'); } catch {}";

  function writeFiles(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries({ 'probe/index.js': '', 'probe/a.node': ADDON, ...files }))
      project.write(`node_modules/${name}`, text);
  }

  test('is left out if only optional dependencies of bundled and copied packages lead to it', async () => {
    writeFiles({
      'bundled/package.json': OPTIONAL,
      'bundled/index.js': TRIES,
      'copied/package.json': '{ "optionalDependencies": { "wrapper": "*" } }',
      'copied/index.js': "exports.folder = __dirname; try { require('wrapper'); } catch {}",
      'wrapper/package.json': '{ "dependencies": { "probe": "*" } }',
      'wrapper/index.js': "require('probe');",
    });
    const leftOut = await build(
      "import 'bundled'; import 'copied'; export const handler = () => '';",
      [],
      LINUX,
    );
    expect(leftOut).toEqual([expect.stringMatching(/node_modules.probe$/)]);
    expect(existsSync(join(output.path, 'node_modules/probe'))).toBe(false);
  });

  test.each([
    ['the project imports it too', TRIES, "import 'probe';", /Expected native code for linux .*probe/],
    ['its package does not load without it', "require('probe');", '', /optional package .*probe is left out/],
    ["it is Prisma's engine", TRIES, "import '@prisma/client';", /Expected native code .*\.prisma/],
  ])('refuses the build if %s', async (_title, script, imports, message) => {
    writePrisma('node_modules');
    writeFiles({
      'bundled/package.json': OPTIONAL,
      'bundled/index.js': script,
      '.prisma/client/engine.node': ADDON,
    });
    const code = `import 'bundled'; ${imports} export const handler = () => '';`;
    await expect(build(code, [], LINUX)).rejects.toThrow(message);
  });
});

test('a package gets its files if it is imported by a path or by an entry of imports', async () => {
  project.write('package.json', '{ "imports": { "#mapped": "mapped" } }');
  for (const name of ['relative', 'mapped']) {
    project.write(`node_modules/${name}/index.js`, `exports.read = () => ${READ};`);
    project.write(`node_modules/${name}/data.txt`, name);
  }
  const code = `import { read as a } from './node_modules/relative/index.js'; import { read as b } from '#mapped';
    export const handler = () => [a(), b()].join();`;
  expect(await run(code)).toBe('relative,mapped');
});

test('a package may import an absolute path that exists only in the function', async () => {
  project.write(
    'node_modules/agent/index.js',
    "exports.name = 'agent'; exports.loadLayer = () => require('/opt/nodejs/missing-layer.js');",
  );
  expect(await run("import { name } from 'agent'; export const handler = () => name;")).toBe('agent');
});

test('an undeclared package stays bundled if only a bundler can load its ES modules', async () => {
  const files = {
    'reader/index.js': `exports.read = () => ${READ} + require('dual').form;`,
    'reader/data.txt': 'orders,',
    'dual/package.json': '{ "exports": { "import": "./esm/index.js", "require": "./index.js" } }',
    'dual/index.js': "exports.form = 'required';",
    'dual/esm/index.js': "export { form } from './form';",
    'dual/esm/form.js': "export const form = 'imported';",
  };
  for (const [name, text] of Object.entries(files)) project.write(`node_modules/${name}`, text);
  const code = `import { read } from 'reader'; import { form } from 'dual';
    export const handler = () => [read(), form].join();`;
  expect(await run(code)).toBe('orders,required,imported');
});
