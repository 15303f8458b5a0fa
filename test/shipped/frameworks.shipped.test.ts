// Runs examples/frameworks with the real packages of the OpenAI Agents SDK and Mastra.
import { cpSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@temporalio/client';
import { CadreClient } from '../../src/assembly/cadre-client';
import { connect } from '../../src/client/connection/connection';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { ScriptedModel, type ScriptedReply } from '../../src/testing/scripted-model';
import { Cli, type CliProcess, ROOT, until } from '../support/cli';
import { type DevServer, startDevServer } from '../support/dev-server';
import { InstalledProject } from '../support/installed-project';

const FRAMEWORKS = ['openai', 'mastra'];
const PATIENCE = 120_000;
jest.setTimeout(5 * PATIENCE);

const project = new InstalledProject();
const { folder } = project;
/** The turns that the model was asked for, by request. */
const turns = new Map<string, number[]>();
let server: DevServer;
let model: ScriptedModel;
let temporal: Client;
let client: CadreClient;
let cli: Cli;
let worker: CliProcess;

/** Ships two orders at once, then a third, and then answers. The first try of the answer hangs if `request` says so. */
function reply(request: string, turn: number): ScriptedReply {
  const before = turns.get(request) ?? [];
  turns.set(request, [...before, turn]);
  if (turn === 3 && request.endsWith('kill') && !before.includes(3)) return { kind: 'hang' };
  const orders = [['a', 'b'], ['c']][turn - 1];
  const toolCalls = orders?.map((order) => ({ name: 'ship', input: { order: `${request} ${order}` } }));
  return { kind: 'answer', ...(toolCalls === undefined ? { text: 'Shipped' } : { toolCalls }) };
}

function shipped(request: string): string[] {
  const lines = readFileSync(join(folder.path, 'shipments.txt'), 'utf8').split('\n');
  return lines.flatMap((line) => (line.startsWith(request) ? [line.slice(-1)] : [])).sort();
}

async function startWorker(): Promise<void> {
  worker = cli.start(['worker']);
  await until(
    () => worker.child.exitCode !== null || `${worker.stdout}${worker.stderr}`.includes('ready'),
    PATIENCE,
  );
  await worker.says(/worker ready/);
}

beforeAll(async () => {
  const filter = (path: string): boolean => !path.endsWith('node_modules');
  cpSync(join(ROOT, 'examples', 'frameworks'), folder.path, { recursive: true, filter });
  await project.install('npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund', '--fetch-timeout=120000');
  symlinkSync(ROOT, join(folder.path, 'node_modules', 'cadre'));
  server = await startDevServer();
  model = await ScriptedModel.start(({ messages, turn }) => reply(messages[0]?.text ?? '', turn), {
    strict: true,
  });
  cli = new Cli(folder, {
    TEMPORAL_ADDRESS: server.address,
    CADRE_MODEL: 'openai/gpt-6-luna',
    OPENAI_BASE_URL: model.url,
    OPENAI_API_KEY: 'scripted-key',
    MASTRA_TELEMETRY_DISABLED: '1',
    OPENAI_AGENTS_DISABLE_TRACING: '1',
  });
  temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  client = new CadreClient(temporal, {
    artifacts: new FileArtifactStore(join(folder.path, 'data', 'artifacts')),
  });
  await startWorker();
});

afterAll(async () => {
  await cli?.stop();
  await temporal?.connection.close();
  await model?.close();
  await server?.stop();
  project.remove();
});

test('the example compiles with the types of both frameworks', async () => {
  await expect(project.run(join(ROOT, 'node_modules', '.bin', 'tsc'), '-p', '.')).resolves.toBe('');
});

test.each(FRAMEWORKS)('%s stops at its budget', async (framework) => {
  const request = `${framework} budget`;
  const task = await client.start(framework, { request }, { budget: { calls: 2 } });
  await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
  expect(turns.get(request)).toEqual([1, 2]);
  expect(await task.cost()).toMatchObject({ total: { calls: 2 } });
});

test('after SIGKILL, neither framework repeats a finished call or a shipment', async () => {
  const requests = FRAMEWORKS.map((framework) => `${framework} kill`);
  const tasks = await Promise.all(
    FRAMEWORKS.map((framework) => client.start(framework, { request: `${framework} kill` })),
  );
  await until(() => requests.every((request) => turns.get(request)?.includes(3)), PATIENCE);
  worker.kill('SIGKILL');
  await worker.ended;
  await startWorker();
  expect(await Promise.all(tasks.map((task) => task.result()))).toEqual(['Shipped', 'Shipped']);
  for (const request of requests) {
    expect([request, turns.get(request), shipped(request)]).toEqual([request, [1, 2, 3, 3], ['a', 'b', 'c']]);
  }
});
