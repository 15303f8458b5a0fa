import { readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { ExternalPackages } from '../../../../src/features/lambda/worker/external-packages';
import { checkSize } from '../../../../src/features/lambda/worker/function-size';
import { checkFunctionStores } from '../../../../src/features/lambda/worker/function-stores';
import { stackSettings } from '../../../../src/features/lambda/cli/stack/stack-settings';
import { Cli } from '../../../support/cli';
import { TemporaryFolder } from '../../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const HANDLER = `exports.handler = require('cadre/lambda').lambdaWorker();`;

async function refusal(...args: readonly string[]): Promise<string> {
  const { code, stdout } = await new Cli(folder, {}).run(['build', 'lambda', ...args]);
  expect(code).toBe(2);
  return stdout;
}

test('a missing file is rejected, with the module to write', async () => {
  const message = await refusal('lambda.ts');
  expect(message).toContain(`There is no file ${folder.path}/lambda.ts`);
  expect(message).toContain('export const handler = lambdaWorker(config);');
});

test('a module without a handler is rejected, with the module to write', async () => {
  folder.write('lambda.ts', 'export const handle = 1;');
  const message = await refusal('lambda.ts');
  expect(message).toContain('lambda.ts exports no `handler` of `lambdaWorker`');
  expect(message).toContain('export const handler = lambdaWorker(config);');
});

test('a folder with other files is not changed', async () => {
  folder.install();
  folder.write('lambda.js', HANDLER);
  folder.write('workflows.js', '');
  expect(await refusal('lambda.js', '--out', '.')).toContain('Expected an empty folder');
  // The folder is also the home directory, in which Node keeps its compiled code.
  const names = readdirSync(folder.path).filter((name) => name !== '.cache');
  expect(names.sort()).toEqual(['lambda.js', 'node_modules', 'workflows.js']);
});

test('only the unzipped size of a function is limited', () => {
  const bytes = 250 * 2 ** 20;
  expect(() => checkSize({ zippedBytes: bytes, bytes })).not.toThrow();
  expect(() => checkSize({ zippedBytes: 1, bytes: bytes + 1 })).toThrow("AWS's limit of 250 MB");
});

describe('the stores of a function', () => {
  const [bucket, database] = ['s3://shop/cadre', 'postgres://localhost/shop'];

  test.each([
    [{}, /loses its folders.*Set CADRE_ARTIFACTS/],
    [{ CADRE_ARTIFACTS: bucket, CADRE_LEDGER: 'ledger.db' }, /loses its folders.*Remove CADRE_LEDGER/],
    [{ CADRE_ARTIFACTS: database }, /not support PostgreSQL.*Set CADRE_ARTIFACTS/],
    [{ CADRE_ARTIFACTS: bucket, CADRE_LEDGER: database }, /not support PostgreSQL.*Remove CADRE_LEDGER/],
  ])('%j is refused with its reason and its fix', (environment, message) => {
    expect(() => checkFunctionStores(environment)).toThrow(message);
  });

  test('one bucket serves the artifacts and the ledger', () => {
    expect(() => checkFunctionStores({ CADRE_ARTIFACTS: bucket })).not.toThrow();
  });

  test('the build refuses a ledger in PostgreSQL for the same reason', () => {
    expect(() => stackSettings({ env: [`CADRE_LEDGER=${database}`] }, {})).toThrow('not support PostgreSQL');
  });
});

test('the project and a copied package share one copy of a peer dependency', async () => {
  const project = realpathSync(folder.path);
  folder.write('node_modules/adapter/package.json', '{ "peerDependencies": { "orm": "*", "modern": "*" } }');
  for (const name of ['adapter', 'orm', 'other'])
    folder.write(`node_modules/${name}/index.js`, 'exports.a = 1;');
  folder.write('node_modules/modern/index.js', 'export const a = 1;');
  folder.write('main.js', "import 'adapter'; import 'orm'; import 'other'; require('modern');");
  const external = new ExternalPackages([], [join(project, 'node_modules', 'adapter')]);
  for (const needsRebuild of [true, false]) {
    const { metafile } = await build({
      absWorkingDir: project,
      entryPoints: ['main.js'],
      bundle: true,
      write: false,
      metafile: true,
      plugins: [external.plugin],
    });
    expect(external.addSharedPeers(metafile, project)).toBe(needsRebuild);
  }
  expect([...external.copied.keys()]).toEqual(['adapter', 'orm']);
});
