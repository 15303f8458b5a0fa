import { readFileSync, readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';

type Group = 'dependencies' | 'optionalDependencies' | 'peerDependencies' | 'devDependencies';
type Lock = { readonly packages: Readonly<Record<string, { readonly dev?: boolean }>> };

const ROOT = join(__dirname, '..', '..');
const { dependencies, optionalDependencies, peerDependencies, devDependencies } =
  jest.requireActual<Record<Group, Record<string, string>>>('../../package.json');
const SHIPPED = Object.keys({ cadre: '', ...dependencies, ...optionalDependencies, ...peerDependencies });
const DEVELOPMENT = Object.keys(devDependencies).map((name) => name.replace('@types/', ''));
const COMMENT = /^\s*(?:\/\/|\/?\*).*|\/\* \w+: true \*\/ /gm;
const IMPORT =
  /(?:^(?:import|export) [^;'"`]*from |^import |\b(?:import|require|require\.resolve)\(\s*)['"]((?:@[\w.-]+\/)?\w[\w.:-]*)/gm;

/** Returns each import of a package that is not in `declared`, with its file. */
function listUndeclared(folder: string, files: RegExp, declared: readonly string[]): string[] {
  const imports = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => files.test(file))
    .flatMap((file) => {
      const code = readFileSync(join(ROOT, folder, file), 'utf8').replace(COMMENT, '');
      return [...code.matchAll(IMPORT)].map(([, name = '']) => ({ file, name }));
    });
  if (imports.length === 0) throw new Error(`Found no imports in ${folder}`);
  return imports
    .filter(({ name }) => !isBuiltin(name) && !declared.includes(name))
    .map(({ file, name }) => `${file}: ${name}`);
}

test('the sources import only packages that users get', () => {
  // The workflow bundler maps this name to the user's module.
  const declared = [...SHIPPED, 'cadre-own-workflows'];
  expect(listUndeclared('src', /^(?!features\/workbench\/browser\/).*\.m?ts$/, declared)).toEqual([]);
});

test('the built types, including inferred ones, name only packages that users get', () => {
  expect(listUndeclared('dist', /\.d\.m?ts$/, SHIPPED)).toEqual([]);
});

test.each(['src/features/workbench/browser', 'scripts', 'test/support/jest'])(
  '%s imports only declared packages',
  (folder) => {
    expect(listUndeclared(folder, /\.[jt]sx?$/, [...SHIPPED, ...DEVELOPMENT])).toEqual([]);
  },
);

test('dependencies allow patch releases, unless cassettes or replay need one version', () => {
  // The providers and zod write the requests that cassettes match. The hash library runs in workflows.
  const pinned = /^(?:@ai-sdk\/.*|zod|@noble\/hashes)$/;
  const wrong = Object.entries({ ...dependencies, ...optionalDependencies }).filter(
    ([name, range]) => !(pinned.test(name) ? /^\d/ : /^~/).test(range),
  );
  expect(wrong).toEqual([]);
});

test('the packages of the AI SDK share their dependencies', () => {
  const nested = Object.entries(jest.requireActual<Lock>('../../package-lock.json').packages)
    .filter(([place, { dev }]) => dev !== true && place.includes('/node_modules/@ai-sdk/'))
    .map(([place]) => place)
    // The latest release of this package needs earlier ones than the others do.
    .filter((place) => !place.startsWith('node_modules/@ai-sdk/openai-compatible/'));
  expect(nested).toEqual([]);
});

test('the worker is the only required package of the Temporal SDK, so an installation gets one version', () => {
  const { peerDependenciesMeta } = jest.requireActual<{ peerDependenciesMeta: object }>('../../package.json');
  const required = Object.keys({ ...dependencies, ...peerDependencies }).filter(
    (name) => name.startsWith('@temporalio/') && !(name in peerDependenciesMeta),
  );
  expect(required).toEqual(['@temporalio/worker']);
  // Optional peers are installed only because the worker depends on them.
  const worker = jest.requireActual<Record<Group, object>>('@temporalio/worker/package.json');
  const optional = Object.keys(peerDependenciesMeta).filter((name) => name.startsWith('@temporalio/'));
  expect(Object.keys(worker.dependencies)).toEqual(expect.arrayContaining(optional));
});
