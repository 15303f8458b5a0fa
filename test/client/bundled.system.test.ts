import { execFileSync } from 'node:child_process';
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

describe.each([
  ['cadre', 'toolContext'],
  ['cadre/client', 'CadreClient'],
  ['cadre/http', 'chatHandler'],
])('%s with the export conditions of next dev', (entry, name) => {
  const conditions = ['react-server', 'development'];
  const contents = `import { ${name} } from '${entry}'; console.log(typeof ${name});`;

  test('adds only two modules to a bundle', async () => {
    const { metafile } = await build({
      stdin: { contents, resolveDir: ROOT },
      tsconfigRaw: {},
      bundle: true,
      platform: 'node',
      format: 'esm',
      conditions,
      define: { 'process.env.NEXT_RUNTIME': '"nodejs"' },
      write: false,
      metafile: true,
    });
    expect(Object.keys(metafile.inputs).filter((file) => file !== '<stdin>')).toHaveLength(2);
  });

  test('has its exports', () => {
    const flags = [...conditions.map((one) => `--conditions=${one}`), '--input-type=module', '-e', contents];
    const env = { NEXT_RUNTIME: 'nodejs' };
    expect(execFileSync(process.execPath, flags, { cwd: ROOT, env, encoding: 'utf8' })).toBe('function\n');
  });
});
