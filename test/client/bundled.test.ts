import { join } from 'node:path';
import { build } from 'esbuild';
import { Cli, ROOT } from '../support/cli';
import { longTest } from '../support/long';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();

test.each([
  ['cjs', 'route.cjs', ''],
  [
    'esm',
    'route.mjs',
    "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);",
  ],
] as const)('the client loads from an esbuild bundle (%s) without node_modules', async (format, name, js) => {
  const outfile = join(folder.path, name);
  const contents = "import { CadreClient } from 'cadre/client'; console.log(typeof CadreClient.connect);";
  await build({
    stdin: { contents, resolveDir: ROOT },
    tsconfigRaw: {},
    bundle: true,
    platform: 'node',
    format,
    banner: { js },
    outfile,
  });
  expect(await new Cli(folder, {}).spawn(process.execPath, [outfile]).ended).toMatchObject({
    stdout: 'function\n',
    stderr: '',
  });
});

longTest(
  'the client loads from a production bundle of webpack',
  async () => {
    folder.install('webpack');
    folder.write('route.js', "console.log(typeof require('cadre/client').CadreClient.connect);");
    const options = {
      mode: 'production',
      target: 'node',
      entry: './route.js',
      optimization: { minimize: false },
    };
    const script = `require('webpack')(${JSON.stringify(options)}, (error, stats) => {
    console.error(error ?? stats.toString('errors-only'));
    require('./dist/main.js');
  });`;
    expect(
      await new Cli(folder, {}).spawn(process.execPath, [folder.write('build.js', script)]).ended,
    ).toMatchObject({
      stdout: 'function\n',
      stderr: '\n',
    });
  },
  180_000,
);
