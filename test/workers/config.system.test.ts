// Loads configurations in Node.js itself, from the built code, because Jest would use its own loader.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { loadConfig } from '../../src/assembly/config';
import { ROOT } from '../support/cli';
import { TemporaryFolder } from '../support/temporary-folder';

const CADRE = JSON.stringify(join(ROOT, 'dist', 'index.js'));
const SCHEMA = "{ '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } }";
const LOAD = `
const { importConfig } = require(${JSON.stringify(join(ROOT, 'dist', 'assembly', 'config.js'))});
const [folder, path] = process.argv.slice(1);
importConfig(path, folder)
  .then(({ agents, ...rest }) =>
    console.log(JSON.stringify({ ...rest, agents: agents.map(({ name, description }) => ({ name, description })) })),
  )
  .catch(({ name, type, message }) => console.log(JSON.stringify({ error: { name, type, message } })));`;

interface Loaded {
  readonly cadre: string;
  readonly agents: readonly { readonly name: string; readonly description: string }[];
  readonly file?: string;
  readonly workflowsPath?: string;
  readonly error?: { readonly name: string; readonly type: string; readonly message: string };
}

const folder = TemporaryFolder.ofEachTest();

/** Returns the source code of an agent. */
function agentSource(name: string): string {
  return `require(${CADRE}).defineAgent({ name: '${name}', description: 'd', input: ${SCHEMA}, output: ${SCHEMA}, act: () => null })`;
}

function load(path?: string, environment: Readonly<Record<string, string>> = {}): Loaded {
  const args = ['-e', LOAD, '--', folder.path, ...(path === undefined ? [] : [path])];
  const { CADRE_MODEL: _, CADRE_OFFLINE: __, ...env } = process.env;
  const options = { encoding: 'utf8', env: { ...env, ...environment } } as const;
  return JSON.parse(execFileSync(process.execPath, args, options)) as Loaded;
}

const names = (path?: string): string[] => load(path).agents.map(({ name }) => name);

function refusal(path?: string): { type: string; message: string } {
  const { error } = load(path);
  expect(error?.name).toBe('CadreError');
  return error ?? { type: '', message: '' };
}

const EMBEDDED = ['planner', 'research', 'analysis', 'writer', 'person'];

test('without a file, the configuration has the built-in agents, and the name `cadre`', () => {
  expect(names()).toEqual(EMBEDDED);
  expect(load()).not.toHaveProperty('file');
  expect(load().cadre).toBe('cadre');
});

test('a file can export a configuration without fields', () => {
  folder.write('cadre.config.js', 'module.exports = {};');
  expect(load().cadre).toBe('cadre');
});

test('a file that exports nothing is rejected', () => {
  const call = `import { defineTeam } from ${CADRE};\ndefineTeam({ cadre: 'shop' });\n`;
  folder.write('cadre.config.ts', call);
  expect(refusal()).toMatchObject({
    type: 'ConfigInvalid',
    message: expect.stringMatching(/cadre\.config\.ts exports nothing: write `export default/) as string,
  });
  expect(() => loadConfig(undefined, folder.path)).toThrow(/exports nothing/);
});

test('a .js file in the folder is loaded, with its agents and the one that asks a person', () => {
  const file = folder.write(
    'cadre.config.js',
    `module.exports = { cadre: 'ours', agents: [${agentSource('own')}] };`,
  );
  expect(names()).toEqual(['own', 'person']);
  expect(load()).toMatchObject({ cadre: 'ours', file });
});

const UPGRADED = ['planner', 'research', 'analysis', 'writer'];

test('CADRE_MODEL adds a model to the built-in agents, which also work without it', () => {
  const { agents } = load(undefined, { CADRE_MODEL: 'ollama/llama3.2' });
  expect(agents.map(({ name }) => name)).toEqual([
    ...EMBEDDED,
    ...UPGRADED.map((name) => `embedded-${name}`),
  ]);
  expect(agents[0]?.description).not.toBe(load().agents[0]?.description);
});

test('CADRE_OFFLINE=1 turns the model off, whatever the value of CADRE_MODEL', () => {
  for (const CADRE_MODEL of ['ollama/llama3.2', 'no model']) {
    const { agents } = load(undefined, { CADRE_MODEL, CADRE_OFFLINE: '1' });
    expect(agents.map(({ name }) => name)).toEqual(EMBEDDED);
  }
});

test('an API key alone changes nothing', () => {
  expect(load(undefined, { OPENAI_API_KEY: 'a-key' })).toEqual(load());
});

test('an invalid CADRE_MODEL is rejected, unless no agent needs it', () => {
  const environment = { CADRE_MODEL: 'llama' };
  expect(load(undefined, environment).error).toMatchObject({ type: 'ModelUnknown' });
  folder.write('cadre.config.js', `module.exports = { agents: [${agentSource('own')}] };`);
  expect(load(undefined, environment)).toMatchObject({
    agents: [{ name: 'own' }, { name: 'person' }],
  });
});

test('a `person` in the configuration replaces the built-in one', () => {
  folder.write('cadre.config.js', `module.exports = { agents: [${agentSource('person')}] };`);
  expect(load().agents).toEqual([{ name: 'person', description: 'd' }]);
});

test('a .cjs file and one with a compiled default export can be read', () => {
  folder.write('one.cjs', `module.exports = { agents: [${agentSource('own')}] };`);
  folder.write('two.js', `exports.__esModule = true; exports.default = { agents: [${agentSource('own')}] };`);
  expect(names('one.cjs')).toEqual(['own', 'person']);
  expect(names(join(folder.path, 'two.js'))).toEqual(['own', 'person']);
});

test('a path is relative to the folder, or absolute, and .ts has priority over .js', () => {
  folder.write('cadre.config.js', 'module.exports = { cadre: "from-js" };');
  folder.write('cadre.config.ts', 'export default { cadre: "from-ts" as string };');
  folder.write('deep/other.js', 'module.exports = { cadre: "deep" };');
  expect(load('deep/other.js').cadre).toBe('deep');
  expect(load('cadre.config.js').cadre).toBe('from-js');
  expect(load().cadre).toBe('from-ts');
});

test.each<[string, string, string, RegExp]>([
  ['is not there', 'other.js', '', /There is no configuration file .*nowhere\.js/],
  ['does not parse', 'nowhere.js', 'module.exports = {', /Cannot load .*nowhere\.js: /],
  ['throws', 'nowhere.js', 'throw new Error("no key");', /Cannot load .*nowhere\.js: no key/],
  ['throws a text', 'nowhere.js', 'throw "no key";', /Cannot load .*nowhere\.js: no key/],
  ['needs a missing package', 'nowhere.js', 'require("not-installed-anywhere")', /not-installed-anywhere/],
  ['exports a text', 'nowhere.js', 'module.exports = "cadre";', /to export a configuration as its default/],
  ['exports null', 'nowhere.js', 'module.exports = null;', /to export a configuration/],
  ['exports a function', 'nowhere.js', 'module.exports = () => ({});', /to export a configuration/],
  ['exports a promise', 'nowhere.js', 'module.exports = Promise.resolve({});', /to export a configuration/],
  ['exports a list', 'nowhere.js', 'module.exports = [];', /to export a configuration/],
  [
    'has an unknown field',
    'nowhere.js',
    'module.exports = { agent: [] };',
    /only cadre, agents, tasks, budget, tenantBudget, sharedKnowledge, leadership, lease, onQuestion, onEnd, onTurnEnd, dataConverter, interceptors, plugins, encryptionKeys, workflows and activities, not agent/,
  ],
  ['has agents that are no list', 'nowhere.js', 'module.exports = { agents: {} };', /`agents` as a list/],
  [
    'has an invalid agent',
    'nowhere.js',
    'module.exports = { agents: [null] };',
    /agents\[0\] as the result of defineAgent/,
  ],
  [
    'has an agent not made by defineAgent',
    'nowhere.js',
    'module.exports = { agents: [{ name: "a", act() {} }] };',
    /agents\[0\] as the result of defineAgent/,
  ],
  ['has workflows that are no path', 'nowhere.js', 'module.exports = { workflows: 7 };', /`?workflows`?/],
  [
    'has workflows that are not there',
    'nowhere.js',
    'module.exports = { workflows: "./not-there" };',
    /workflows/,
  ],
  ['has a short lease', 'nowhere.js', "module.exports = { lease: '1 s' };", /`lease` as .*, not "1 s"/],
])('a file that %s is rejected, with its name', (_what, name, source, message) => {
  folder.write(name, source);
  const error = refusal('nowhere.js');
  expect(error.type).toBe('ConfigInvalid');
  expect(error.message).toMatch(message);
  expect(error.message).toContain('nowhere.js');
});

test('an invalid name of the team is rejected', () => {
  folder.write('cadre.config.js', 'module.exports = { cadre: "Not A Name" };');
  expect(refusal().type).toBe('NameInvalid');
});

test('`workflows` is relative to the file', () => {
  folder.write('workflows.js', '');
  folder.write('deep/cadre.config.js', 'module.exports = { workflows: "../workflows.js" };');
  expect(load('deep/cadre.config.js').workflowsPath).toBe(join(folder.path, 'workflows.js'));
});

test('an ES module can use top-level await', () => {
  folder.write('cadre.config.mjs', "export default { cadre: await Promise.resolve('ours') };");
  expect(load().cadre).toBe('ours');
});

test('loadConfig loads synchronously, and rejects top-level await', () => {
  const [plain, awaiting] = ['plain.ts', 'awaiting.ts'].map((name) => folder.write(name, ''));
  folder.write('plain.ts', "export default { cadre: 'ours' as string };");
  folder.write('awaiting.ts', 'export default await Promise.resolve({});');
  expect(loadConfig(plain).cadre).toBe('ours');
  expect(() => loadConfig(awaiting)).toThrow(/Cannot load .*awaiting\.ts: .*await/);
});

describe('a .ts file', () => {
  test('is compiled, with the .ts files that it imports', () => {
    folder.write('names.ts', "export const OURS: string = 'ours';\nexport enum Kind { One = 'one' }\n");
    folder.write(
      'team/agents.ts',
      `
      import { Kind } from '../names';
      export interface Options { readonly pool?: string }
      export const own = (options: Options) => ${agentSource('own').replace("'d'", 'Kind.One + String(options.pool)')};
    `,
    );
    folder.write(
      'cadre.config.ts',
      `
      import { OURS } from './names';
      import { own, type Options } from './team/agents';
      const options: Options = { pool: 'gpu' };
      export default { cadre: OURS, agents: [own(options)] } satisfies object;
    `,
    );
    expect(load()).toEqual({
      cadre: 'ours',
      agents: [{ name: 'own', description: 'onegpu' }, expect.objectContaining({ name: 'person' })],
      file: join(folder.path, 'cadre.config.ts'),
    });
  });

  test('in a package of type module can be read, and can import with the ending .js', () => {
    folder.write('package.json', '{ "type": "module" }');
    folder.write('names.ts', "export const OURS: string = 'ours';");
    folder.write('cadre.config.ts', "import { OURS } from './names.js';\nexport default { cadre: OURS };");
    expect(load().cadre).toBe('ours');
  });

  test('can be an .mjs file instead', () => {
    folder.write('cadre.config.mjs', "export default { cadre: 'ours' };");
    expect(load().cadre).toBe('ours');
  });

  test('can use top-level await, packages with only ES modules, and .ts files that do', () => {
    folder.write(
      'node_modules/esm-only/package.json',
      '{ "name": "esm-only", "type": "module", "exports": { "import": "./index.js" } }',
    );
    folder.write('node_modules/esm-only/index.js', "export const name = await Promise.resolve('ours');");
    folder.write(
      'team.ts',
      "export { name } from 'esm-only';\nexport const tasks = await Promise.resolve([]);",
    );
    folder.write(
      'cadre.config.ts',
      `
      import { name, tasks } from './team';
      const { agent } = await Promise.resolve({ agent: ${agentSource('own')} });
      export default { cadre: name as string, agents: [agent], tasks };
    `,
    );
    expect(load()).toMatchObject({
      cadre: 'ours',
      agents: [{ name: 'own' }, { name: 'person' }],
    });
  });

  test('can be in CommonJS', () => {
    folder.write('cadre.config.ts', "const cadre: string = 'ours';\nmodule.exports = { cadre };");
    expect(load().cadre).toBe('ours');
  });

  test('with a syntax error is rejected with its line', () => {
    folder.write('cadre.config.ts', 'const a: = 1;\nexport default {};');
    const { type, message } = refusal();
    expect(type).toBe('ConfigInvalid');
    expect(message).toMatch(/Cannot load .*cadre\.config\.ts/);
    // oxlint-disable-next-line no-control-regex -- a compiler's colours are control characters.
    expect(message).not.toMatch(/\u001b/);
  });

  test('with a failing import is rejected with the name of the missing module', () => {
    folder.write('cadre.config.ts', "import './not-there';\nexport default {};");
    expect(refusal()).toMatchObject({
      type: 'ConfigInvalid',
      message: expect.stringContaining('not-there') as string,
    });
  });
});
