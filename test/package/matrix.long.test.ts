// Installs the package with each package manager and with the lowest and the newest Temporal SDK. Needs the npm registry.
import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { cacheFolder } from '../../src/storage/folders';
import { codeBlocks } from '../docs/code-blocks';
import { ROOT } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';
import { SOAK } from '../support/size';

const SDK = ['worker', 'workflow', 'activity', 'client', 'common', 'proto'];
const MINUTES = 60_000;

/** Commands that add packages to a project. npm and pnpm install peer dependencies automatically. */
const MANAGERS: Readonly<Record<string, readonly string[]>> = {
  npm: ['npm', 'install', '--no-audit', '--no-fund'],
  'npm 12': ['npx', '--yes', 'npm@12', 'install', '--no-audit', '--no-fund'],
  pnpm: ['npx', '--yes', 'pnpm@12', 'add'],
  yarn: ['npx', '--yes', 'yarn@1', 'add', 'protobufjs@8'],
};

const GUIDE = readFileSync(join(ROOT, 'docs', 'getting-started.md'), 'utf8');
const [PNPM_SETTINGS = ''] = /^allowBuilds:[^`]+/m.exec(GUIDE) ?? [];
const [GIT_OPTION = ''] = /--allow-git\S+/.exec(GUIDE) ?? [];

const writeConfig = (cadre: string): string => `import { defineAgent, defineTeam } from 'cadre';
import { z } from 'zod';

const double = defineAgent({
  name: 'double', description: 'Doubles', input: z.number(), output: z.number(), act: (n) => Promise.resolve(2 * n),
});
export default defineTeam({ cadre: '${cadre}', agents: [double] });
`;
const PLAN = JSON.stringify({ steps: [{ id: 'a', agent: 'double', instruction: 'double it', input: 21 }] });

/** Replays each recorded history with the bundle of the installed package. */
const REPLAY = `const { readFileSync, readdirSync } = require('node:fs');
const { DefaultLogger, Runtime, Worker } = require('@temporalio/worker');
async function main([, , codePath]) {
  Runtime.install({ logger: new DefaultLogger('ERROR') });
  const { bundleWorkflowCode } = require('@temporalio/worker');
  const own = await bundleWorkflowCode({
    workflowsPath: require.resolve('./own-saga.ts'),
    workflowInterceptorModules: [require('node:path').join(__dirname, 'node_modules/cadre/dist/workflows/interceptors.js')],
  });
  let replayed = 0;
  for (const file of readdirSync('histories').filter((name) => name.endsWith('.json'))) {
    const id = file.replace(/(-\\d+)?\\.json$/, '');
    const workflowBundle = id.startsWith('own-saga') ? own : { codePath };
    await Worker.runReplayHistory({ workflowBundle }, JSON.parse(readFileSync('histories/' + file, 'utf8')), id);
    replayed++;
  }
  console.log(replayed);
}
main(process.argv).then(() => process.exit(0), (error) => { console.error(error); process.exit(1); });
`;

const { devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  devDependencies: Record<string, string>;
};
/** Versions of the SDK that the repository uses. npm's cache has them. */
const LOCKED_SDK = Object.entries(devDependencies).filter(([name]) =>
  SDK.some((one) => name === `@temporalio/${one}`),
);

let server: DevServer;
let packing: InstalledProject;
let tarball: string;
let files: readonly string[];

beforeAll(async () => {
  server = await startDevServer();
  packing = new InstalledProject();
  ({ tarball, files } = await packRepository(packing));
});

afterAll(async () => {
  packing.remove();
  await server.stop();
});

const projects: InstalledProject[] = [];
afterEach(() => {
  for (const project of projects.splice(0)) project.remove();
});

function newProject(manager: string, manifest = {}): InstalledProject {
  const project = new InstalledProject(manifest, {
    TEMPORAL_ADDRESS: server.address,
  });
  if (manager === 'pnpm') project.folder.write('pnpm-workspace.yaml', PNPM_SETTINGS);
  projects.push(project);
  return project;
}

/** Adds Cadre, zod and, if there is a version, the SDK's packages `names`. */
async function install(
  project: InstalledProject,
  manager: string,
  sdk?: string,
  names = ['worker'],
): Promise<void> {
  const [command = '', ...args] = MANAGERS[manager] ?? [];
  const packages = sdk === undefined ? [] : names.map((name) => `@temporalio/${name}@${sdk}`);
  await project.install(command, ...args, `file:${tarball}`, 'zod@4', ...packages);
}

async function runOwnAgent(project: InstalledProject): Promise<void> {
  // The projects share a server, and a team can have only one store.
  project.folder.write('cadre.config.ts', writeConfig(`doubles-${randomUUID()}`));
  project.folder.write('plan.json', PLAN);
  const output = await project.cadre('run', 'double it', '--plan', 'plan.json', '--json');
  expect(JSON.parse(output)).toMatchObject({ status: 'completed', outputs: { a: 42 } });
}

type Setup = [manager: string, type: string, sdk: string | undefined];

/** These cover each manager, both types of project, and the lowest and the newest SDK. */
const SETUPS: Setup[] = [
  ['npm', 'module', '1.24.0'],
  ['pnpm', 'module', undefined],
  ['yarn', 'commonjs', '1'],
];
const SOAK_SETUPS: Setup[] = [
  ['npm', 'commonjs', undefined],
  ['npm 12', 'module', undefined],
  ['pnpm', 'commonjs', '1.24.0'],
  ['yarn', 'module', '1.24.0'],
];

describe.each(SOAK ? [...SETUPS, ...SOAK_SETUPS] : SETUPS)(
  '%s, a project of type %s, Temporal SDK %s',
  (manager, type, sdk) => {
    test(
      'runs the main job and an own agent, and replays all recorded histories',
      async () => {
        const project = newProject(manager, { type });
        await install(project, manager, sdk);
        expect(JSON.parse(await project.cadre('run', '--json'))).toMatchObject({ status: 'completed' });
        await runOwnAgent(project);
        expect(await project.run(process.execPath, '-p', "typeof require('cadre/testing').TestCadre")).toBe(
          'function\n',
        );
        // With pnpm, a project can import only its own dependencies.
        if (manager === 'pnpm') await install(project, manager, sdk ?? '1', SDK);
        const { workflows } = JSON.parse(await project.cadre('build', '--json')) as { workflows: string };

        // In a project of type module, these files would be ES modules.
        const { path } = project.folder;
        cpSync(join(ROOT, 'test', 'replay', 'histories'), join(path, 'histories'), { recursive: true });
        const own = readFileSync(join(ROOT, 'test', 'replay', 'own-saga.ts'), 'utf8');
        const typeless = own.replace(/^import type .*$/gm, '').replace(/Resume<TaskState>/g, 'any');
        writeFileSync(
          join(path, 'own-saga.ts'),
          typeless.replaceAll('../../src/workflows', 'cadre/workflow'),
        );
        project.folder.write('replay.cjs', REPLAY);
        expect(Number(await project.run(process.execPath, 'replay.cjs', workflows))).toBeGreaterThan(35);
      },
      10 * MINUTES,
    );
  },
);

test.each(SOAK ? ['npm', 'npm 12'] : ['npm 12'])(
  '%s builds a git URL while it is installed',
  async (manager) => {
    const project = newProject(manager);
    const [command = '', ...args] = MANAGERS[manager] ?? [];
    // npm also applies this limit to `git clone`, so the test needs npm's default.
    const patience = `--fetch-timeout=${5 * MINUTES}`;
    await project.install(command, ...args, patience, GIT_OPTION, `git+file://${ROOT}`, 'zod@4');
    expect(JSON.parse(await project.cadre('run', '--json'))).toMatchObject({ status: 'completed' });
  },
  10 * MINUTES,
);

describe('with the SDK of the repository', () => {
  let project: InstalledProject;

  beforeAll(async () => {
    project = new InstalledProject(
      { dependencies: Object.fromEntries(LOCKED_SDK) },
      { TEMPORAL_ADDRESS: server.address },
    );
    project.lockAsRepository();
    await project.install('npm', 'install', '--ignore-scripts', '--no-audit', '--no-fund', tarball, 'zod@4');
  }, 600_000);

  afterAll(() => project.remove());

  test('the installed command runs the example question', async () => {
    const output = await project.cadre('run', '--json', '--id', 'installed');
    expect(JSON.parse(output)).toMatchObject({ task: 'installed', status: 'completed' });
    expect(existsSync(join(project.folder.path, 'reports', 'installed.md'))).toBe(true);
  });

  test('`cadre build` names the prebuilt bundle if it fits the SDK', async () => {
    const { sdk, workflows } = JSON.parse(await project.cadre('build', '--json')) as Record<string, string>;
    expect(sdk).toBe(devDependencies['@temporalio/worker']);
    expect(workflows).toMatch(/node_modules.cadre.dist.workflow-bundle\.js$/);
  });

  test('ES modules and CommonJS can use the same agents, also in tests', async () => {
    project.folder.write(
      'agents.cjs',
      `const { defineAgent } = require('cadre');
    const { z } = require('zod');
    exports.double = defineAgent({
      name: 'double', description: 'Doubles', input: z.number(), output: z.number(), act: (n) => 2 * n,
    });`,
    );
    project.folder.write(
      'agents.test.mjs',
      `import assert from 'node:assert';
    import { test } from 'node:test';
    import { callAgent } from 'cadre/testing';
    import agents from './agents.cjs';
    test('doubles', async () => assert.equal((await callAgent(agents.double, 21)).output, 42));`,
    );
    await expect(project.run(process.execPath, '--test', 'agents.test.mjs')).resolves.toMatch(/pass 1\b/);
  });

  test(
    "Vitest runs the testing guide's sample and a whole team, and a test without `config` is refused",
    async () => {
      const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--fetch-timeout=120000'];
      await project.install('npm', 'install', ...flags, 'vitest@latest');
      const blocks = codeBlocks('docs/guides/testing.md');
      for (const name of ['cadre.config.ts', 'model.ts', 'complaint.test.ts']) {
        const block = blocks.find(({ code }) => code.startsWith(`// ${name}\n`));
        project.folder.write(`guide/${name}`, block?.code ?? '');
      }
      project.folder.write(
        'guide/team.test.ts',
        `import { TestCadre, callTask, crashTest } from 'cadre/testing';
    import { expect, test } from 'vitest';
    import config from './cadre.config';
    test('refuses a path', async () => {
      const options = { config: 'guide/cadre.config.ts' };
      await expect(callTask('complaint', {}, options)).rejects.toThrow('Under Vitest');
      await expect(crashTest('complaint', {}, { ...options, check() {} })).rejects.toThrow('Under Vitest');
    });
    test('runs a team', async () => {
      const team = await TestCadre.create(config);
      const task = await team.client.start('complaint', { order: 'A-17' });
      expect(await team.asked(task, 'support')).toMatchObject({ name: '2.approval' });
      await team.close();
    }, 120_000);`,
      );
      const vitest = [`CADRE_CACHE=${cacheFolder()}`, 'NO_COLOR=1', 'node_modules/.bin/vitest'];
      expect(await project.run('env', ...vitest, 'run', '--dir', 'guide')).toMatch(/Tests +3 passed/);
    },
    10 * MINUTES,
  );

  test('a missing package of the SDK is one line with the command that installs it', async () => {
    const client = join(project.folder.path, 'node_modules', '@temporalio', 'client');
    renameSync(client, `${client}-gone`);
    try {
      const failed = project.cadre('list');
      const version = devDependencies['@temporalio/client'];
      const expected = `ended with 1:\n✗ Expected version ${version} of all packages of the Temporal SDK, found client missing. Run: npm install @temporalio/client@${version} protobufjs@8\n`;
      await expect(failed).rejects.toThrow(expected);
    } finally {
      renameSync(`${client}-gone`, client);
    }
  });

  test(
    'a connection of another copy of the SDK is refused with both places',
    async () => {
      await project.install(
        'npm',
        'install',
        '--prefix',
        'other',
        '--ignore-scripts',
        `@temporalio/worker@${devDependencies['@temporalio/worker']}`,
      );
      project.folder.write(
        'two.cjs',
        `const { NativeConnection } = require('./other/node_modules/@temporalio/worker');
      const { CadreWorker, openArtifacts } = require('cadre/worker');
      NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS })
        .then((connection) => CadreWorker.create({ connection, agents: [], artifacts: openArtifacts() }))
        .catch((error) => { console.log(error.type, error.message); process.exit(0); });`,
      );
      const output = await project.run(process.execPath, 'two.cjs');
      expect(output).toMatch(/^SdkMismatch .*other.node_modules.*Keep one copy/);
    },
    10 * MINUTES,
  );
});

test('the packed documents link only to packed files', () => {
  const packed = new Set(files);
  const isThere = (path: string) => packed.has(path) || files.some((file) => file.startsWith(`${path}/`));
  // In a block of code, `services[name](query)` is a call.
  const readProse = (file: string) =>
    readFileSync(join(ROOT, file), 'utf8').replaceAll(/^```[^]*?^```/gm, '');
  const broken = files
    .filter((file) => file.endsWith('.md'))
    .flatMap((file) =>
      [...readProse(file).matchAll(/\]\((?![a-z]+:|#)([^)#\s]+)/g)]
        .map(([, link = '']) => posix.join(posix.dirname(file), link).replace(/\/$/, ''))
        .filter((target) => !isThere(target))
        .map((target) => `${file}: ${target}`),
    );
  expect(broken).toEqual([]);
});
