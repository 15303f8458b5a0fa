// Deployments on a real server, with workers in their own processes.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CadreClient } from '../../src/assembly/cadre-client';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { Cli, type CliProcess, ROOT, json, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { TemporaryFolder } from '../support/temporary-folder';

const CONFIG = `
const { defineAgent, defineTask, defineTeam } = require(${JSON.stringify(join(ROOT, 'dist', 'index.js'))});
const { z } = require(${JSON.stringify(join(ROOT, 'node_modules', 'zod'))});
const input = z.object({ wait: z.boolean() });
const clerk = defineAgent({
  name: 'clerk', description: 'Returns its version', input, output: z.string(), pool: process.env.TEMPORAL_WORKER_BUILD_ID === 'v1' ? undefined : 'desk',
  async act({ wait }, { ask }) {
    if (wait) await ask({ name: 'go', question: 'Continue?' });
    return process.env.TEMPORAL_WORKER_BUILD_ID;
  },
});
const order = defineTask({ name: 'order', description: 'Orders', input, run: (given, { call }) => call(clerk, given) });
module.exports = defineTeam({ cadre: 'shop', agents: [clerk], tasks: [order] });
`;

const folder = new TemporaryFolder();
let server: DevServer;
let client: CadreClient;
let cli: Cli;

beforeAll(async () => {
  server = await startDevServer({
    settings: [
      { key: 'matching.wv.VersionDrainageStatusVisibilityGracePeriod', value: '5s' },
      { key: 'matching.wv.VersionDrainageStatusRefreshInterval', value: '1s' },
    ],
  });
  const { address, namespace } = server;
  const artifacts = join(folder.path, 'artifacts');
  writeFileSync(join(folder.path, 'team.cjs'), CONFIG);
  cli = new Cli(folder, { TEMPORAL_ADDRESS: address, CADRE_ARTIFACTS: artifacts });
  client = await CadreClient.connect({
    address,
    namespace,
    cadre: 'shop',
    artifacts: new FileArtifactStore(artifacts),
  });
});

afterAll(async () => {
  await cli.stop();
  await client.close();
  await server.stop();
  folder.remove();
});

function start(buildId: string, ...args: string[]): CliProcess {
  return cli.start([...args, '--config', 'team.cjs', '--deployment', 'shop'], {
    TEMPORAL_WORKER_BUILD_ID: buildId,
  });
}

async function deploy(buildId: string, ...args: string[]): Promise<Record<string, unknown>> {
  const ended = await start(buildId, 'deploy', 'workers', '--json', ...args).ended;
  return { ...json(ended), code: ended.code, text: ended.stderr };
}

async function runTask(): Promise<unknown> {
  return (await client.start('order', { wait: false })).result();
}

test('a deployment waits for every pool, keeps the version of an open task, and can be repeated and rolled back', async () => {
  const first = deploy('v1');
  start('v1', 'worker');
  expect(await first).toMatchObject({ code: 0, changed: true, canStop: [], mustStay: [] });
  const open = await client.start('order', { wait: true }, { id: 'order-17' });
  await until(async () => (await open.describe()).state.phase.kind === 'awaitingAnswer');

  const overtaken = start('v3', 'deploy', 'workers', '--timeout', '300');
  await start('v2', 'worker', '--pool', 'main').says(/worker ready/);
  await overtaken.says(/Waiting/);
  const withoutPool = {
    code: 1,
    error: { type: 'DeploymentFailed', message: expect.stringContaining('shop.pool.desk (activity queue)') },
  };
  expect(await deploy('v2', '--timeout', '2')).toMatchObject(withoutPool);
  expect(await runTask()).toBe('v1');

  const pool = start('v2', 'worker', '--role', 'agents', '--pool', 'desk');
  expect(await deploy('v2')).toMatchObject({
    code: 0,
    changed: true,
    previous: 'v1',
    queues: ['shop', 'shop.breakers', 'shop.leader', 'shop.pool.desk'],
    canStop: [],
    mustStay: [{ buildId: 'v1', reason: 'running', running: 1, tasks: ['order-17'] }],
    text: expect.stringMatching(
      /shop v1 must stay: needed by order-17.\n.*deploy workers --check --deployment shop\n/,
    ),
  });
  expect(await runTask()).toBe('v2');

  await open.answer('clerk', 'yes', { hash: (await open.question('clerk')).hash });
  expect(await open.result()).toBe('v1');
  await until(async () => (await client.workers.check({ deployment: 'shop' })).canStop.length > 0);
  expect(await deploy('v2')).toMatchObject({
    code: 0,
    changed: false,
    canStop: [{ buildId: 'v1' }],
    mustStay: [],
  });

  start('v3', 'worker');
  expect(await overtaken.ended).toMatchObject({ code: 1, stdout: expect.stringContaining('changed to v2') });

  // The old code has no pool.
  expect(await deploy('v1')).toMatchObject({ code: 0, changed: true, previous: 'v2' });
  // A check with the build id that was rolled back changes nothing.
  expect(await deploy('v2', '--check', '--build-id', 'v2')).toMatchObject({
    code: 0,
    buildId: 'v1',
    text: expect.stringContaining('shop v2 is not the current version'),
  });
  expect(await runTask()).toBe('v1');

  pool.kill('SIGKILL');
  await pool.ended;
  expect(await deploy('v2', '--timeout', '1')).toMatchObject(withoutPool);
}, 300_000);

test('a deployment without a version is a usage error', async () => {
  expect(await cli.run(['deploy', 'workers'])).toMatchObject({
    code: 2,
    stdout: expect.stringContaining('Expected --deployment and --build-id'),
  });
});
