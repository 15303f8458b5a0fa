// Loads the same aliases with each tool that reads a project. Needs no server.
import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { importedFiles } from '../../../src/features/dev-server/cli/imported-files';
import { bundleFunction } from '../../../src/features/lambda/worker/bundle-function';
import { ModulePaths } from '../../../src/features/lambda/worker/module-paths';
import { DIST } from '../../../src/util/package-folders';
import { ProjectAliases } from '../../../src/workers/compile/project-aliases';
import { bundleOwnWorkflows } from '../../../src/workers/bundle/own-workflows';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const LOADER = `require(${JSON.stringify(join(DIST, 'workers', 'compile', 'load-module'))})`;

function write(files: Readonly<Record<string, string | object>>): void {
  for (const [name, content] of Object.entries(files))
    folder.write(name, typeof content === 'string' ? content : JSON.stringify(content));
}

const pathOf = (name: string): string => join(realpathSync(folder.path), name);

function print(expression: string): string {
  return execFileSync(process.execPath, ['-e', `(async () => process.stdout.write(${expression}))()`], {
    cwd: folder.path,
    env: { HOME: folder.path },
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

describe('a project with aliases in references and in package.json', () => {
  /** The file that each import must select. */
  const IMPORTS = {
    '@/paths': 'src/paths.ts',
    '@/suffix.js': 'src/suffix.ts',
    '@/folder': 'src/folder/index.ts',
    '#build': 'src/build.ts',
    '#lib/beside': 'src/lib/beside.ts',
    '#out/compiled': 'src/compiled.ts',
    // These two also have an alias, which must not win.
    installed: 'node_modules/installed/index.js',
    '#plain': 'plain.js',
  };
  const FILES = Object.values(IMPORTS);
  const WORDS = FILES.map((file) => `<${file}>`);

  beforeEach(() => {
    write({
      'package.json': {
        imports: {
          '#lib/*': './src/lib/*.js',
          '#out/*': { browser: './none.js', node: './dist/*.js' },
          '#plain': './plain.js',
        },
      },
      'tsconfig.json': { files: [], references: [{ path: './.config/app.json' }] },
      '.config/app.json': {
        extends: '../base.json',
        include: ['../src'],
        compilerOptions: { rootDir: '../src', outDir: '../dist' },
      },
      'base.json': {
        compilerOptions: {
          paths: {
            '@/*': ['./missing/*', './src/*'],
            '#build': ['./src/build'],
            installed: ['./src/wrong'],
            '#plain': ['./src/wrong'],
          },
        },
      },
      'src/wrong.ts': "export const word = '<wrong>';",
      'src/words.ts': `${Object.keys(IMPORTS)
        .map((name, index) => `import { word as w${index} } from '${name}';`)
        .join('\n')}
        export const words = async () => [${FILES.map((_, index) => `w${index}`).join()}].join();`,
      // No project includes this file.
      'main.ts': "export { words } from '@/words';",
    });
    for (const file of FILES)
      folder.write(file, `${file.endsWith('.js') ? 'exports.' : 'export const '}word = '<${file}>';`);
  });

  test.each(['(await LOADER.importModule(FILE)).exports', 'LOADER.requireModule(FILE)'])(
    'loads with %s',
    (load) => {
      const exported = load.replace('LOADER', LOADER).replace('FILE', JSON.stringify(pathOf('main.ts')));
      expect(print(`await ${exported}.words()`)).toBe(WORDS.join());
    },
  );

  test('loads computed names, and keeps strict mode after a directive', () => {
    const file = folder.write(
      'src/late.ts',
      `'use server';
      const name = '@/' + 'paths';
      const isStrict = (function () { return this === undefined; })();
      export const result = [(await import(name)).word, require.resolve(name), isStrict].join();`,
    );
    expect(print(`(await ${LOADER}.importModule(${JSON.stringify(file)})).exports.result`)).toBe(
      `<src/paths.ts>,${pathOf('src/paths.ts')},true`,
    );
  });

  test('reports a missing module by the name in its import', () => {
    const file = folder.write('src/broken.ts', "export * from '@/absent';");
    expect(() => print(`${LOADER}.requireModule(${JSON.stringify(file)})`)).toThrow("'@/absent'");
  });

  test('is bundled into a function', async () => {
    const source = { entry: "export * from './main';", project: pathOf('.'), local: false, hasShell: false };
    await bundleFunction(
      source,
      pathOf('out'),
      { sdk: '', build: '', team: '', model: '' },
      new ModulePaths(),
    );
    expect(print("await (await import('./out/index.js')).words()")).toBe(WORDS.join());
  }, 60_000);

  test('is bundled into workflows, which depend on the referenced project', async () => {
    const { code, files } = await bundleOwnWorkflows(pathOf('main.ts'));
    expect([...WORDS, '<wrong>'].filter((word) => code.includes(word))).toEqual(WORDS);
    expect(files).toEqual(expect.arrayContaining(['.config/app.json', 'base.json'].map(pathOf)));
  }, 60_000);

  test('is watched by cadre dev', async () => {
    const own = FILES.filter((file) => !file.startsWith('node_modules')).map(pathOf);
    expect([...(await importedFiles([pathOf('main.ts')]))]).toEqual(expect.arrayContaining(own));
  });
});

test('a file gets the alias of the project that includes it, and none if that is ambiguous', () => {
  const project = (name: string): object => ({ include: [name], compilerOptions: { baseUrl: name } });
  write({
    'tsconfig.json': { files: [], references: [{ path: 'app.json' }, { path: 'server.json' }] },
    'app.json': project('app'),
    'server.json': project('server'),
    'app/db.ts': '',
    'server/db.ts': '',
  });
  const aliases = new ProjectAliases();
  const found = ['app/a.ts', 'server/a.ts', 'a.ts'].map((file) => aliases.resolve('db', pathOf(file)));
  expect(found).toEqual([pathOf('app/db.ts'), pathOf('server/db.ts'), undefined]);
});

test('the most specific entry of imports applies, and null forbids an import', () => {
  write({
    'package.json': {
      imports: { '#*': './*.js', '#a/*': './b/*.js', '#c': { node: null, default: './c.js' } },
    },
    'a/x.ts': '',
    'b/x.tsx': '',
    'c.ts': '',
  });
  const found = ['#a/x', '#c'].map((name) => new ProjectAliases().resolve(name, pathOf('main.ts')));
  expect(found).toEqual([pathOf('b/x.tsx'), undefined]);
});
