import { join } from 'node:path';
import { build } from 'esbuild';
import { Cli, ROOT } from '../support/cli';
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
