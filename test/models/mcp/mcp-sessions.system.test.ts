// Tasks and threads use an MCP server with state, as a program and over HTTP, on a real server.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NativeConnection } from '@temporalio/worker';
import { z } from 'zod';
import { defineAgent, defineTask, defineTeam, modelAgent } from '../../../src';
import { CadreClient } from '../../../src/assembly/cadre-client';
import { CadreWorker } from '../../../src/assembly/cadre-worker';
import { connect } from '../../../src/client/connection/connection';
import { CONNECTIONS, McpConnections, closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import type { McpServer } from '../../../src/models/mcp/mcp-server';
import { PROGRAMS_MAXIMUM, ProgramLimit } from '../../../src/models/mcp/program-limit';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { FileLedger } from '../../../src/storage/ledger/file-ledger';
import { installRuntime } from '../../../src/workers/runtime';
import { until } from '../../support/cli';
import { type DevServer, startDevServer } from '../../support/dev-server';
import { logOf } from '../../support/team-processes';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelOfFile } from '../scripted';
import { browse } from './browsing';
import { RemoteBrowser } from './remote-browser';

const model = modelOfFile();
const folder = new TemporaryFolder();
const remote = new RemoteBrowser();
const tools = { open: { effect: 'read' }, look: { effect: 'read' }, buy: { approval: true } } as const;
const program = { command: process.execPath, args: [join(__dirname, 'browser.js'), folder.path], tools };

let server: DevServer;
let client: CadreClient;
let stop: () => Promise<void>;
/** The names at which models have paused, and those from which they may continue. */
let paused: string[];
let resumed: Set<string>;

/** Returns an agent, and a task with its name. The task runs each list of requests in parallel, and the lists in order. */
function makeShop(name: string, browser: McpServer) {
  const common = {
    description: 'Shops',
    instructions: 'Shop.',
    model: 'openai/gpt-6-luna',
    mcp: { browser },
  };
  const helper = modelAgent({ name: `${name}-helper`, ...common });
  const agent = modelAgent({ name, ...common, agents: [helper] });
  const task = defineTask({
    name,
    description: 'Shops',
    input: z.object({ rounds: z.array(z.array(z.string())) }),
    async run({ rounds }, { call }) {
      const outputs: string[] = [];
      for (const round of rounds)
        outputs.push(...(await Promise.all(round.map((commands) => call(agent, `<<${commands}>>`)))));
      return outputs;
    },
  });
  return { agent, task };
}

const waiter = defineAgent({
  name: 'waiter',
  description: 'Waits',
  input: z.string(),
  output: z.string(),
  act: (name) => until(() => resumed.has(name)).then(() => name),
});

/** Returns a task whose second shopper starts while the first one waits for its approval. */
function makeOvertaking({ agent }: ReturnType<typeof makeShop>) {
  return defineTask({
    name: 'overtake',
    description: 'Shops',
    input: z.object({}),
    run: (_input, { call }) =>
      Promise.all([
        call(agent, '<<open cart, buy>>'),
        call(waiter, 'asked').then(() => call(agent, '<<look>>')),
      ]),
  });
}

beforeAll(async () => {
  installRuntime('ERROR');
  [server] = await Promise.all([startDevServer(), remote.start()]);
  const remoteShop = makeShop('remote', { url: remote.url, tools });
  const shops = [
    makeShop('local', program),
    remoteShop,
    makeShop('shared-local', { ...program, shared: true }),
    makeShop('shared-remote', { url: remote.url, tools, shared: true }),
  ];
  const team = defineTeam({
    agents: [waiter, ...shops.map(({ agent }) => agent)],
    tasks: [makeOvertaking(remoteShop), ...shops.map(({ task }) => task)],
  });
  const shared = { cadre: 'shop', artifacts: new FileArtifactStore(join(folder.path, 'store')) };
  const ledger = new FileLedger(join(folder.path, 'ledger.db'));
  const temporal = await connect({ address: server.address, namespace: server.namespace, configured: true });
  const connection = await NativeConnection.connect({ address: server.address });
  const worker = await CadreWorker.create({
    agents: team.agents,
    tasks: team.tasks,
    ...shared,
    connection,
    ledger,
    shutdownGrace: 1000,
  });
  const running = worker.run();
  client = new CadreClient(temporal, shared);
  stop = async () => {
    worker.shutdown();
    await running;
    await Promise.all([connection.close(), temporal.connection.close(), ledger.close()]);
  };
});
beforeEach(() => {
  paused = [];
  resumed = new Set();
  folder.write('programs', '');
  model.becomes((request) =>
    browse(request, async (name) => {
      paused.push(name);
      await until(() => resumed.has(name));
    }),
  );
});
afterEach(() => closeMcpServers());
afterAll(async () => {
  await stop();
  await Promise.all([server.stop(), remote.close()]);
  folder.remove();
});

const start = (name: string, rounds: string[][], options = {}) => client.start(name, { rounds }, options);
const run = async (name: string, rounds: string[][], options = {}) =>
  (await start(name, rounds, options)).result();
const say = async (agent: string, thread: string, commands: string) =>
  (await client.thread(thread, { agent }).send(`<<${commands}>>`)).result();

describe.each(['local', 'remote'])('the session of a %s server', (name) => {
  test('passes to later steps of its task, and never to another task or tenant', async () => {
    const acme = { tenant: 'acme' };
    expect(await run(name, [['open cart'], ['look']], acme)).toEqual(['open: cart (new)', 'look: cart']);
    expect(await run(name, [['look']], acme)).toEqual(['look: blank (new)']);
    expect(await run(name, [['open mail']], { tenant: 'globex' })).toEqual(['open: mail (new)']);
  });

  test('belongs to one running step at a time', async () => {
    const task = await start(name, [['open a, pause both, look', 'open b, pause both, look']]);
    await until(() => paused.length === 2);
    resumed.add('both');
    expect(await task.result()).toEqual(['open: a (new), look: a', 'open: b (new), look: b']);
  });

  test("passes to a step's delegate, and back", async () => {
    expect(await run(name, [['open cart, helper, look']])).toEqual([
      'open: cart (new), look: cart, look: cart',
    ]);
  });

  test('passes to a later step if its step has waited, and has not used it since', async () => {
    expect(await run(name, [['open cart, helper'], ['look']])).toEqual([
      'open: cart (new), look: cart',
      'look: cart',
    ]);
  });

  test('passes to later turns of its thread, and never to another thread', async () => {
    expect(await say(name, `${name}-ada`, 'open cart')).toBe('open: cart (new)');
    expect(await say(name, `${name}-bob`, 'look')).toBe('look: blank (new)');
    expect(await say(name, `${name}-ada`, 'look')).toBe('look: cart');
    const messages = JSON.stringify(await client.thread(`${name}-ada`, { agent: name }).messages());
    expect(messages).toContain('"output":"open: cart"');
  });

  test('is shared by all tasks with `shared`', async () => {
    expect(await run(`shared-${name}`, [['open cart']], { tenant: 'acme' })).toEqual(['open: cart']);
    expect(await run(`shared-${name}`, [['look']], { tenant: 'globex' })).toEqual(['look: cart']);
  });
});

test('a thread that starts again after its deletion gets a new session', async () => {
  expect(await say('remote', 'reused', 'open account')).toBe('open: account (new)');
  await client.delete('reused', { kind: 'thread' });
  expect(await say('remote', 'reused', 'look')).toBe('look: blank (new)');
});

test('a step that waits for an approval keeps its session from a parallel step', async () => {
  const task = await client.start('overtake', {});
  const findQuestion = async () => (await client.inbox()).find((item) => item.task === task.id);
  await until(async () => (await findQuestion()) !== undefined);
  resumed.add('asked');
  await until(async () => (await logOf(task)).filter(({ type }) => type === 'stepCompleted').length === 2);
  const question = await findQuestion();
  if (question?.kind !== 'question') throw new Error('Expected a question');
  await task.answer(question.step, 'yes', { hash: question.hash });
  expect(await task.result()).toEqual(['open: cart (new), buy: cart', 'look: blank (new)']);
});

test('a model is told if another worker has answered the turn before', async () => {
  await say('remote', 'moves', 'open cart');
  const other = new McpConnections();
  const moved = jest.spyOn(CONNECTIONS, 'use').mockImplementation((...all) => other.use(...all));
  expect(await say('remote', 'moves', 'open mail')).toBe('open: mail (new)');
  moved.mockRestore();
  await other.close();
  expect(await say('remote', 'moves', 'look, look')).toBe('look: cart (another), look: cart');
});

test('more leads than a worker has programs all get their delegates, within the limit', async () => {
  const rounds = [['open cart, pause full, helper']];
  const tasks = await Promise.all(Array.from({ length: PROGRAMS_MAXIMUM + 2 }, () => start('local', rounds)));
  await until(() => paused.length >= PROGRAMS_MAXIMUM);
  resumed.add('full');
  for (const task of tasks) expect(await task.result()).toEqual([expect.stringContaining(', look: ')]);
  let running = 0;
  const events = readFileSync(join(folder.path, 'programs'), 'utf8').trim().split('\n');
  expect(Math.max(...events.map((event) => (running += event === 'started' ? 1 : -1)))).toBe(
    PROGRAMS_MAXIMUM,
  );
});

test('a step that gets no program in time waits in its task, and then continues', async () => {
  jest.spyOn(ProgramLimit.prototype, 'reserve').mockResolvedValueOnce(undefined);
  const task = await start('local', [['look']]);
  expect(await task.result()).toEqual(['look: blank (new)']);
  expect(await logOf(task)).toContainEqual(
    expect.objectContaining({ breaker: 'limit of local MCP servers', why: 'paced' }),
  );
});
