// `cadre dev --serverless`: a team without a running worker, on a real Temporal server with its worker controller.
import { readFileSync } from 'node:fs';
import { type AddressInfo } from 'node:net';
import { type Http2Server, type ServerHttp2Stream, createServer } from 'node:http2';
import { join } from 'node:path';
import { spawnSync } from 'node:child_process';
import { CadreClient } from '../../../../src/assembly/cadre-client';
import { connect } from '../../../../src/client/connection/connection';
import type { TaskHandle } from '../../../../src/assembly/task-handle';
import { omitUndefined } from '../../../../src/core/values/omit-undefined';
import { cacheFolder } from '../../../../src/storage/folders';
import { FileArtifactStore } from '../../../../src/storage/artifact-store';
import { fetchServerBinary, pickPort } from '../../../../src/workers/local-server';
import { step } from '../../../support/agents';
import { type CliProcess, ROOT, answers, jsonLines, sane, until } from '../../../support/cli';
import { OLD_KEY } from '../../../support/encryption';
import { HostedCli } from '../../../support/hosted-cli';
import { TemporaryFolder } from '../../../support/temporary-folder';

let folder: TemporaryFolder;
let cli: HostedCli;
let address: string;
const stops: (() => unknown)[] = [];

beforeEach(async () => {
  folder = new TemporaryFolder();
  address = `127.0.0.1:${await pickPort([])}`;
  cli = new HostedCli(folder, { TEMPORAL_ADDRESS: address });
});
afterEach(async () => {
  for (const end of stops.splice(0).toReversed()) await end();
  await cli.stop();
  folder.remove();
});

/** Writes a TypeScript configuration. Its agent `clerk` asks a person, and returns `name`. */
function writeTeam(name: string, more = ''): void {
  folder.write('agents.ts', `export enum Name { clerk = ${JSON.stringify(name)} }`);
  folder.write(
    'cadre.config.ts',
    `import { defineAgent } from ${JSON.stringify(join(ROOT, 'dist'))};
import { z } from ${JSON.stringify(join(ROOT, 'node_modules', 'zod'))};
import { Name } from './agents';
const clerk = defineAgent({
  name: 'clerk',
  description: 'Asks',
  input: z.unknown(),
  output: z.string(),
  async act(_input, { ask }) {
    const { answer } = await ask({ name: 'sell', question: 'Sell?', options: ['yes', 'no'] });
    return \`\${Name.clerk}: \${answer}\`;
  },
});
export default { cadre: 'shop', agents: [clerk], ${more} };
`,
  );
}

interface Line {
  readonly invocation?: string;
  readonly buildId?: string;
  readonly reason?: string;
  readonly version?: string;
  readonly gbSeconds?: number;
  readonly sum?: number;
}

function lines(dev: CliProcess): Line[] {
  return jsonLines<Line>(dev.stdout.slice(0, dev.stdout.lastIndexOf('\n') + 1));
}

/** Starts the command, and waits until `version` is deployed. */
async function start(version: string): Promise<CliProcess> {
  const CADRE_TEMPORAL_BINARY = await fetchServerBinary({
    cacheFolder: cacheFolder(),
    say: () => undefined,
    atHand: true,
    minServer: '1.31',
  });
  const dev = cli.start(['dev', '--serverless', '--json'], { CADRE_TEMPORAL_BINARY });
  await deployed(dev, version);
  return dev;
}

function deployed(dev: CliProcess, version: string): Promise<void> {
  return until(
    () => dev.child.exitCode !== null || lines(dev).some(({ buildId }) => buildId === version),
    120_000,
  );
}

async function stop(dev: CliProcess): Promise<void> {
  dev.kill('SIGINT');
  const ended = await dev.ended;
  sane(ended);
  expect(ended.code).toBe(0);
  expect(await answers(address)).toBe(false);
  expect(spawnSync('pgrep', ['-f', folder.path], { encoding: 'utf8' }).stdout).toBe('');
}

async function client(encryptionKeys?: string): Promise<CadreClient> {
  const temporal = await connect({ address, namespace: 'default', configured: true });
  const artifacts = new FileArtifactStore(join(folder.path, 'data', 'artifacts'));
  const opened = new CadreClient(temporal, {
    cadre: 'shop',
    artifacts,
    ...omitUndefined({ encryptionKeys }),
  });
  stops.push(() => opened.close());
  return opened;
}

/** Starts a task, and waits until it asks a person. */
async function asking(of: CadreClient, id: string): Promise<TaskHandle> {
  const task = await of.start({ goal: 'to sell', plan: { steps: [step('sell', 'clerk')] } }, { id });
  await until(() =>
    task.question('sell').then(
      () => true,
      () => false,
    ),
  );
  return task;
}

async function answer(task: TaskHandle): Promise<unknown> {
  const { hash } = await task.question('sell');
  await task.answer('sell', 'yes', { hash });
  return task.result();
}

test.each([
  ['without keys', undefined],
  ['with keys', OLD_KEY],
])(
  'a task runs in functions, which are invoked when there is work, and Ctrl-C ends everything, %s',
  async (_name, keys) => {
    writeTeam('anna', `encryptionKeys: ${JSON.stringify(keys)}`);
    const dev = await start('1');
    await until(() => lines(dev).some(({ invocation }) => invocation !== undefined));
    const task = await asking(await client(keys), 'sale');
    expect(await answer(task)).toEqual({ sell: 'anna: yes' });
    await stop(dev);
    const invocations = lines(dev).filter(({ invocation }) => invocation !== undefined);
    expect(invocations[0]).toMatchObject({ version: '1', reason: 'version 1, which is new' });
    expect(invocations[1]).toMatchObject({ version: '1', reason: 'start of sale' });
    const sum = invocations.reduce((total, { gbSeconds = 0 }) => total + gbSeconds, 0);
    expect(invocations.at(-1)?.sum).toBeCloseTo(sum);
  },
  180_000,
);

test('tasks stay on the code with which they started, even after a restart', async () => {
  writeTeam('anna');
  const first = await start('1');
  const old = await asking(await client(), 'old');
  writeTeam('berta');
  await deployed(first, '2');
  const newer = await asking(await client(), 'newer');
  for (const stopClient of stops.splice(0)) await stopClient();
  await stop(first);

  writeTeam('carla');
  const second = await start('3');
  const again = await client();
  expect(await answer(again.task(old.id))).toEqual({ sell: 'anna: yes' });
  expect(await answer(again.task(newer.id))).toEqual({ sell: 'berta: yes' });
  expect(await answer(await asking(again, 'newest'))).toEqual({ sell: 'carla: yes' });
  await stop(second);

  // Unchanged code gets no new version.
  const third = await start('3');
  expect(lines(third).map(({ buildId }) => buildId)).toContain('3');
  await stop(third);
}, 480_000);

test("the project's own workflows run in functions, and an error in a file pauses the deployment until it is fixed", async () => {
  folder.write('workflows.ts', `export async function greet(name: string) { return 'hello ' + name; }`);
  writeTeam('anna', `workflows: './workflows'`);
  const dev = await start('1');
  const { temporal } = await client();
  const greet = (workflowId: string): Promise<unknown> =>
    temporal.workflow.execute('greet', { taskQueue: 'shop', workflowId, args: ['you'] });
  expect(await greet('one')).toBe('hello you');
  folder.write('agents.ts', 'export enum Name {{');
  await dev.says(/agents\.ts:1.*\n(.*\n)*Waiting for a change/);
  folder.write('agents.ts', `export enum Name { clerk = 'berta' }`);
  folder.write('workflows.ts', `export async function greet(name: string) { return 'bye ' + name; }`);
  await deployed(dev, '2');
  expect(await greet('two')).toBe('bye you');
  await stop(dev);
}, 300_000);

/** Returns the message with which the command rejects a server. */
async function refusal(more: Readonly<Record<string, string>> = {}): Promise<string> {
  const ended = await cli.run(['dev', '--serverless'], more);
  sane(ended);
  expect(ended.code).toBe(3);
  return ended.stdout;
}

test('a server that cannot invoke functions is rejected, with the reason', async () => {
  const CADRE_TEMPORAL_BINARY = folder.script(
    'temporal',
    'echo "temporal version 1.5.1 (Server 1.29.1, UI 2)"',
  );
  expect(await refusal({ CADRE_TEMPORAL_BINARY })).toContain(
    'it has Temporal server 1.29.1, but 1.31 or newer is needed',
  );

  await listen('1.29.1');
  expect(await refusal()).toContain(
    `runs at ${address} has version 1.29.1, but functions need 1.31 or newer\n  → Stop that server`,
  );
  await stops.pop()?.();

  await listen('1.31.0');
  const record = { pid: process.pid, port: Number(address.split(':')[1]) };
  folder.write('data/server.json', JSON.stringify({ ...record, controller: 'off' }));
  expect(await refusal()).toContain(
    `runs at ${address} cannot invoke functions: its worker controller is off`,
  );
  folder.write('data/server.json', JSON.stringify({ ...record, controller: 'http://127.0.0.1:1' }));
  expect(await refusal()).toContain('invokes the functions of another `cadre dev --serverless`');
});

/** Starts a server at `address` that only reports its version. */
async function listen(version: string): Promise<Http2Server> {
  const server = createServer();
  server.on('stream', (stream: ServerHttp2Stream) => {
    // gRPC message with one field, the text `server_version`.
    const field = Buffer.concat([Buffer.from([0x0a, version.length]), Buffer.from(version)]);
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
    stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, field.length]), field]));
  });
  await new Promise<void>((listening) =>
    server.listen(Number(address.split(':')[1]), '127.0.0.1', listening),
  );
  expect((server.address() as AddressInfo).port).toBeGreaterThan(0);
  stops.push(() => new Promise((closed) => server.close(closed)));
  return server;
}

test('a rejection that an agent leaves unhandled does not end its function', async () => {
  writeTeam('first');
  const forget = `void Promise.reject(new Error('forgotten'));\n    await new Promise(setImmediate);\n    const { answer }`;
  const team = readFileSync(join(folder.path, 'cadre.config.ts'), 'utf8');
  folder.write('cadre.config.ts', team.replace('const { answer }', forget));
  const dev = await start('1');
  expect(await answer(await asking(await client(), 'forgetful'))).toEqual({ sell: 'first: yes' });
  await dev.says(/A promise was rejected/);
  expect(dev.stdout + dev.stderr).not.toContain('Runtime.UnhandledPromiseRejection');
  await stop(dev);
}, 240_000);
