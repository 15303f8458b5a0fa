// Installs the package with each package manager and with the lowest and the newest Temporal SDK. Needs the npm registry.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { ROOT } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';
import { findNode24 } from '../support/node-24';

const SDK = ['worker', 'workflow', 'activity', 'client', 'common', 'proto', 'testing'];
const MINUTES = 60_000;

/** Commands that add packages to a project. npm and pnpm install peer dependencies automatically. */
const MANAGERS: Readonly<Record<string, readonly string[]>> = {
  npm: ['npm', 'install', '--no-audit', '--no-fund'],
  'npm 12': ['npx', '--yes', 'npm@12', 'install', '--no-audit', '--no-fund'],
  pnpm: ['npx', '--yes', 'pnpm@12', 'add'],
  yarn: ['npx', '--yes', 'yarn@1', 'add', 'protobufjs@8'],
};

const GUIDE = readFileSync(join(ROOT, 'docs', 'getting-started.md'), 'utf8');
const [PNPM_SETTINGS = ''] = /^ *allowBuilds:[^`]+/m.exec(GUIDE) ?? [];
const [GIT_OPTION = ''] = /--allow-git\S+/.exec(GUIDE) ?? [];

const CONFIG = `import { defineAgent, defineConfig } from 'cadre';
import { z } from 'zod';

const double = defineAgent({
  name: 'double', description: 'Doubles', input: z.number(), output: z.number(), act: (n) => Promise.resolve(2 * n),
});
export default defineConfig({ cadre: 'doubles', agents: [double], embedded: false });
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

let server: DevServer;
let packing: InstalledProject;
let tarball: string;

beforeAll(async () => {
  server = await startDevServer();
  packing = new InstalledProject();
  ({ tarball } = await packRepository(packing));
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
    // npm 12 does not run on Node 20.
    ...(manager === 'npm 12' && { PATH: `${dirname(findNode24())}${delimiter}${process.env['PATH']}` }),
  });
  if (manager === 'pnpm') project.folder.write('pnpm-workspace.yaml', PNPM_SETTINGS);
  projects.push(project);
  return project;
}

/** Adds Cadre, zod and, if there is a version, the SDK. */
async function install(project: InstalledProject, manager: string, sdk?: string): Promise<void> {
  const [command = '', ...args] = MANAGERS[manager] ?? [];
  const packages = sdk === undefined ? [] : SDK.map((name) => `@temporalio/${name}@${sdk}`);
  await project.install(command, ...args, `file:${tarball}`, 'zod@4', ...packages);
}

async function runOwnAgent(project: InstalledProject): Promise<void> {
  project.folder.write('cadre.config.ts', CONFIG);
  project.folder.write('plan.json', PLAN);
  const output = await project.cadre('run', 'double it', '--plan', 'plan.json', '--json');
  expect(JSON.parse(output)).toMatchObject({ status: 'completed', outputs: { a: 42 } });
}

describe.each([
  ['npm', 'commonjs', undefined],
  ['npm', 'module', '1.24.0'],
  ['npm 12', 'module', undefined],
  ['pnpm', 'module', undefined],
  ['pnpm', 'commonjs', '1.24.0'],
  ['yarn', 'commonjs', '1'],
  ['yarn', 'module', '1.24.0'],
])('%s, a project of type %s, Temporal SDK %s', (manager, type, sdk) => {
  test(
    'runs the main job and an own agent, and replays all recorded histories',
    async () => {
      const project = newProject(manager, { type });
      await install(project, manager, sdk);
      expect(JSON.parse(await project.cadre('run', '--json'))).toMatchObject({ status: 'completed' });
      await runOwnAgent(project);
      // With pnpm, a project can import only its own dependencies.
      if (sdk === undefined) await install(project, manager, '1');
      const { workflows } = JSON.parse(await project.cadre('build', '--json')) as { workflows: string };

      // In a project of type module, these files would be ES modules.
      const { path } = project.folder;
      cpSync(join(ROOT, 'test', 'replay', 'histories'), join(path, 'histories'), { recursive: true });
      const own = readFileSync(join(ROOT, 'test', 'replay', 'own-saga.ts'), 'utf8');
      const typeless = own.replace(/^import type .*$/gm, '').replace(/Resume<TaskState>/g, 'any');
      writeFileSync(join(path, 'own-saga.ts'), typeless.replaceAll('../../src/workflows', 'cadre/workflow'));
      project.folder.write('replay.cjs', REPLAY);
      expect(Number(await project.run(process.execPath, 'replay.cjs', workflows))).toBeGreaterThan(35);
    },
    10 * MINUTES,
  );
});

test.each(['npm', 'npm 12'])(
  '%s builds a git URL while it is installed',
  async (manager) => {
    const project = newProject(manager);
    const [command = '', ...args] = MANAGERS[manager] ?? [];
    await project.install(command, ...args, GIT_OPTION, `git+file://${ROOT}`, 'zod@4');
    expect(JSON.parse(await project.cadre('run', '--json'))).toMatchObject({ status: 'completed' });
  },
  10 * MINUTES,
);

test(
  'a connection of another copy of the SDK is refused with both places',
  async () => {
    const project = newProject('npm');
    await install(project, 'npm', '1.24.0');
    await project.install(
      'npm',
      'install',
      '--prefix',
      'other',
      '--ignore-scripts',
      '@temporalio/worker@1.24.0',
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
