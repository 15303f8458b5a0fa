// Loads projects with path aliases and `.env` files. Needs no server.
import { join } from 'node:path';
import { bundleOwnWorkflows } from '../../src/workers/bundle/own-workflows';
import { Cli } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const cli = new Cli(folder, {});
beforeEach(() => folder.install('zod'));

const PATHS = '{ /* comment */ "compilerOptions": { "paths": { "@/*": ["./src/*"] } }, }';

/** Writes a configuration whose task has the expression `value` as its description. */
function configure(value: string, head = ''): string[] {
  const file = folder.write(
    'app/cadre.config.ts',
    `import { defineTask } from 'cadre'; import { z } from 'zod'; ${head}
    export default { tasks: [defineTask({ name: 'a', description: ${value}, input: z.object({}), plan() {} })] };`,
  );
  return ['tasks', '--config', file];
}

test('each package resolves its own tsconfig paths, in the configuration and in workflow code', async () => {
  folder.write('app/base.json', PATHS);
  folder.write('app/tsconfig.json', '{ "extends": "./base.json" }');
  folder.write('app/src/word.ts', "export const own = 'app-word';");
  folder.write('shared/tsconfig.json', PATHS);
  folder.write('shared/src/word.ts', "export const other = 'shared-word';");
  folder.write('shared/index.ts', "export * from '@/word';");
  const head = "import { own } from '@/word.js'; import { other } from '../shared';";
  expect((await cli.run(configure('own + other', head))).stdout).toContain('app-wordshared-word');
  const { code } = await bundleOwnWorkflows(
    folder.write('app/workflows.ts', `${head} export const greet = async () => own + other;`),
  );
  expect(['app-word', 'shared-word'].filter((word) => !code.includes(word))).toEqual([]);
});

test.each(['app', 'shared'])(
  'a tsconfig in %s that extends a missing package only causes a warning',
  async (name) => {
    folder.write(`${name}/tsconfig.json`, '{ "extends": "@tsconfig/not-installed" }');
    folder.write('shared/index.ts', "export const word = 'shared-word';");
    const { stdout, stderr } = await cli.run(configure('word', "import { word } from '../shared';"));
    expect(stdout).toContain('shared-word');
    expect(stderr).toContain('@tsconfig/not-installed');
  },
);

test('a project from cadre init loads .env, and the environment wins', async () => {
  await cli.run(['init', 'app']);
  folder.write('app/.env', '\ufeffFIRST="from file "\r\n# comment\r\nexport SECOND=file\r\n');
  const { stdout } = await cli.run(configure('process.env.FIRST + process.env.SECOND'), {
    SECOND: 'and shell',
  });
  expect(stdout).toContain('from file and shell');
});

test('another project does not load .env, and its error names the file but no value', async () => {
  folder.write('app/.env', 'SHOP_KEY=secret');
  const args = configure("'a'", "if (!process.env.SHOP_KEY) throw new Error('SHOP_KEY is not set');");
  const text = JSON.stringify(await cli.json(args));
  expect(text.split(`${join('app', '.env')}, which this process has not loaded`)).toHaveLength(2);
  expect(text).not.toContain('secret');
});

test('a misspelled setting in .cadrerc is refused', async () => {
  folder.write('.cadrerc', '{ "envfile": ".env" }');
  expect(await cli.json(['tasks'])).toMatchObject({ error: { type: 'ConfigInvalid' } });
});
