// Packs the built repository and installs it into an empty project, as a user would.
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join, posix } from 'node:path';
import { ROOT } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject, packRepository } from '../support/installed-project';

const { devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  devDependencies: Record<string, string>;
};
/** Versions of the SDK that the repository uses. npm's cache has them. */
const SDK = Object.entries(devDependencies).filter(
  ([name]) => name.startsWith('@temporalio/') && name !== '@temporalio/envconfig',
);

let server: DevServer;
let project: InstalledProject;
let files: readonly string[];

beforeAll(async () => {
  server = await startDevServer();
  project = new InstalledProject(
    { dependencies: Object.fromEntries(SDK) },
    { TEMPORAL_ADDRESS: server.address },
  );
  const packed = await packRepository(project);
  ({ files } = packed);
  project.lockAsRepository();
  await project.install(
    'npm',
    'install',
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    packed.tarball,
    'zod@4',
  );
}, 600_000);

afterAll(async () => {
  project.remove();
  await server.stop();
});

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

test('the packed documents link only to packed files', () => {
  const packed = new Set(files);
  const isThere = (path: string) => packed.has(path) || files.some((file) => file.startsWith(`${path}/`));
  const broken = files
    .filter((file) => file.endsWith('.md'))
    .flatMap((file) =>
      [...readFileSync(join(ROOT, file), 'utf8').matchAll(/\]\((?![a-z]+:|#)([^)#\s]+)/g)]
        .map(([, link = '']) => posix.join(posix.dirname(file), link).replace(/\/$/, ''))
        .filter((target) => !isThere(target))
        .map((target) => `${file}: ${target}`),
    );
  expect(broken).toEqual([]);
});
