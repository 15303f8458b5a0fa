// Runs a built function after its project has been removed. Needs no server.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { THIS_PLATFORM } from '../../../src/features/lambda/worker/copy-packages';
import { findRoot } from '../../../src/features/lambda/worker/module-paths';
import { writeFunction } from '../../../src/features/lambda/worker/write-function';
import { TemporaryFolder } from '../../support/temporary-folder';

const repository = TemporaryFolder.ofEachTest();
const output = TemporaryFolder.ofEachTest();

/** Modules with the path of their file. Each file contains the name of its module. */
const READERS: Readonly<Record<string, readonly [path: string, file: string]>> = {
  'app/agents/url/agent.ts': ["new URL('./text.md', import.meta.url)", 'app/agents/url/text.md'],
  'app/agents/a b#$&/agent.ts': ["new URL('./text.md', import.meta.url)", 'app/agents/a b#$&/text.md'],
  'app/agents/folder/agent.mjs': ["import.meta.dirname + '/text.md'", 'app/agents/folder/text.md'],
  'app/agents/fields/agent.js': [
    "(({ filename }) => filename + '.md')(import.meta)",
    'app/agents/fields/agent.js.md',
  ],
  'app/agents/resolve/agent.ts': ["new URL(import.meta.resolve('./text.md'))", 'app/agents/resolve/text.md'],
  'app/agents/common/agent.cjs': ["__filename + '.md'", 'app/agents/common/agent.cjs.md'],
  'app/agents/require/agent.cjs': ["require.resolve('./text.md')", 'app/agents/require/text.md'],
  'app/agents/without-files/agent.ts': ["__dirname + '/../../../prompts/text.md'", 'prompts/text.md'],
  'packages/shared/agent.ts': ["__dirname + '/text.md'", 'packages/shared/text.md'],
};

test('each module finds the included files by its own path, also outside the folder of the handler', async () => {
  const names = Object.keys(READERS);
  for (const [name, [path, file]] of Object.entries(READERS)) {
    const exported = name.endsWith('.cjs') ? 'exports.text' : 'export const text';
    repository.write(name, `${exported} = process.getBuiltinModule('fs').readFileSync(${path}, 'utf8');`);
    repository.write(file, name);
  }
  const imports = names.map((name, index) => `import { text as text${index} } from '../${name}';`);
  const texts = names.map((_, index) => `text${index}`);
  await writeFunction(
    {
      entry: `${imports.join('')} export const handler = () => [${texts.join()}];`,
      project: join(repository.path, 'app'),
      local: false,
      hasShell: false,
      platform: THIS_PLATFORM,
      team: '',
      workflows: { code: '', converters: '' },
      include: Object.values(READERS).map(([, file]) => join(repository.path, file)),
    },
    output.path,
  );
  rmSync(repository.path, { recursive: true });
  const program = "import('./index.js').then(({ handler }) => console.log(JSON.stringify(handler())))";
  const printed = execFileSync(process.execPath, ['-e', program], { cwd: output.path, encoding: 'utf8' });
  expect(JSON.parse(printed)).toEqual(names);
});

test.each([
  [[], '/shop/app'],
  [['/shop/app/prompts', '/shop/app/..hidden'], '/shop/app'],
  [['/shop/app/prompts', '/shop/app-data'], '/shop'],
])('with the included paths %j, a function mirrors %s', (include, root) => {
  expect(findRoot('/shop/app', include)).toBe(root);
});
