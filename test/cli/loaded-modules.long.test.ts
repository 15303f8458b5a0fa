// Counts the modules that commands and imports load, because that determines how fast they start.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { COMMAND_NAMES } from '../../src/cli/command-table';
import { READING_COMMANDS } from '../../src/cli/reading-commands';
import { DIST, PACKAGE } from '../../src/util/package-folders';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const CLI = join(DIST, 'cli', 'main.js');
const PROJECT = join(PACKAGE, 'examples', 'first-team', 'cadre.config.ts');
const MODEL_PROJECT = join(PACKAGE, 'examples', 'researchers', 'cadre.config.ts');
const TASK = 'article-1';
/**
 * Packages that neither an import nor a reading command needs. The list of loaded files lacks the ES modules that a
 * project imports, so `zod` here is a second copy.
 */
const UNNEEDED =
  /node_modules\/(ai|@ai-sdk|@opentelemetry|@swc|@temporalio\/worker|esbuild|papaparse|pg|string-width|yaml|zod)\//;
/** Loaded only by a call of `client.batch`. */
const BATCH_MODULE = 'dist/features/batch/client/given-rows.js';

const folder = new TemporaryFolder();
const listFile = join(folder.path, 'modules.json');
const probe = folder.write(
  'probe.js',
  `const { isMainThread } = require('node:worker_threads');
  if (isMainThread) process.on('exit', () => require('node:fs').writeFileSync(${JSON.stringify(listFile)}, JSON.stringify(Object.keys(require.cache))));`,
);
let server: DevServer;

beforeAll(async () => {
  server = await startDevServer();
  await runNode(CLI, 'run', 'article', '--topic', 'tides', '--id', TASK, '--config', PROJECT);
}, 120_000);

afterAll(async () => {
  await server.stop();
  folder.remove();
});

/** Runs Node in the repository's folder, in which the name `cadre` resolves to this package. */
async function runNode(...args: string[]): Promise<string> {
  const env = { TEMPORAL_ADDRESS: server.address, CADRE_DATA: folder.path, CADRE_CACHE: folder.path };
  return (await promisify(execFile)(process.execPath, args, { cwd: PACKAGE, env })).stdout;
}

async function listLoaded(...args: string[]): Promise<string[]> {
  await runNode('--require', probe, ...args);
  return (JSON.parse(readFileSync(listFile, 'utf8')) as string[]).map((file) => relative(PACKAGE, file));
}

function countOwn(loaded: readonly string[]): number {
  return loaded.filter((file) => file.startsWith('dist/')).length;
}

test.each([
  ['cadre', 50],
  ['cadre/client', 45],
  ['cadre/http', 10],
])('importing %s loads at most %i of our modules', async (name, maximum) => {
  const loaded = await listLoaded('--input-type=module', '--eval', `import '${name}'`);
  expect(loaded.filter((file) => UNNEEDED.test(file))).toEqual([]);
  expect(countOwn(loaded)).toBeGreaterThan(0);
  expect(countOwn(loaded)).toBeLessThanOrEqual(maximum);
});

test.each([
  ['list', 150],
  ['status', 145],
  ['inbox', 145],
  ['cost', 145],
  ['budget', 135],
  ['breakers', 135],
  ['leader', 135],
  ['knowledge', 135],
  ['agents', 135],
  ['tasks', 100],
  [`show ${TASK}`, 235],
  [`log ${TASK}`, 205],
  [`why ${TASK}`, 205],
  [`state ${TASK}`, 210],
  [`export ${TASK}`, 185],
])('in a project, cadre %s loads at most %i of our modules', async (command, maximum) => {
  const loaded = await listLoaded(CLI, ...command.split(' '), '--config', PROJECT);
  expect(loaded.filter((file) => UNNEEDED.test(file))).toEqual([]);
  expect(countOwn(loaded)).toBeGreaterThan(0);
  expect(countOwn(loaded)).toBeLessThanOrEqual(maximum);
});

test('a reading command loads no package for the model agents of a project', async () => {
  const loaded = await listLoaded(CLI, 'status', '--config', MODEL_PROJECT);
  expect(loaded).toContain('dist/models/model-agent.js');
  expect(loaded.filter((file) => UNNEEDED.test(file))).toEqual([]);
});

test("a command that needs no server does not load Temporal's client", async () => {
  const loaded = await listLoaded(CLI, 'tasks', '--config', PROJECT);
  expect(loaded.filter((file) => /@temporalio\/(client|proto)\//.test(file))).toEqual([]);
});

test('each reading command is a command', () => {
  expect(COMMAND_NAMES).toEqual(expect.arrayContaining([...READING_COMMANDS]));
});

test.each([
  ['a command with effects', [CLI, 'cancel', '--help']],
  ['cadre/testing', ['--eval', "require('cadre/client'); require('cadre/testing')"]],
  [
    'a worker',
    [
      '--eval',
      `require('cadre/client');
      require('cadre/worker').CadreWorker.create({ agents: [], lease: 0 }).catch(() => undefined)`,
    ],
  ],
])('%s loads its deferred modules at the start', async (_title, args) => {
  expect(await listLoaded(...args)).toContain(BATCH_MODULE);
});

test('a bundle contains the deferred modules', async () => {
  const outfile = join(folder.path, 'bundle.js');
  const contents = `
    import { CadreClient } from 'cadre/client';
    CadreClient.connect().then(async (client) => {
      console.log(JSON.stringify(await client.inbox()));
      await client.close();
    });`;
  await build({
    stdin: { contents, resolveDir: PACKAGE },
    outfile,
    bundle: true,
    platform: 'node',
    logLevel: 'silent',
  });
  expect(await runNode(outfile)).toBe('[]\n');
});

test.each([
  ['client', 'without a project', []],
  ['client', 'in a project', ['--config', PROJECT]],
  ['common', 'in a project', ['--config', PROJECT]],
])('a reading command names the missing package @temporalio/%s %s', async (name, _place, flags) => {
  const hide = folder.write(
    'hide-package.js',
    `const Module = require('node:module');
    const resolve = Module._resolveFilename;
    Module._resolveFilename = (name, ...rest) => resolve(name.replace('@temporalio/${name}', '@temporalio/gone'), ...rest);`,
  );
  await expect(runNode('--require', hide, CLI, 'list', ...flags)).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`found ${name} missing. Run: npm install @temporalio/${name}@`),
  });
});
