// An MCP write whose attempt ends or whose server does not answer, on a real server.
import type { ServerResponse } from 'node:http';
import { z } from 'zod';
import { defineTask, defineTeam, modelAgent } from '../../../src';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import type { McpToolRights } from '../../../src/models/mcp/mcp-server';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';
import { modelOfFile } from '../scripted';
import { browse } from './browsing';
import { RemoteBrowser, breakStream } from './remote-browser';

const model = modelOfFile();
const remote = new RemoteBrowser();
const hang = (): void => undefined;
const UNANSWERED = expect.stringContaining('An earlier write of browser_buy got no answer');
const PARKED = expect.stringContaining('It is unknown whether the MCP tool browser_buy had its effect');

function makeShop(
  name: string,
  rights: McpToolRights,
  { timeout = 3_600_000, ...more }: Record<string, unknown> = {},
) {
  const buy = { allowWritesAfterUntrusted: true, repeatable: true, onFailure: 'return', ...rights } as const;
  const mcp = { browser: { url: remote.url, timeout: Number(timeout), tools: { buy } } };
  const common = { name, description: 'Shops' };
  const agent = modelAgent({ ...common, instructions: 'Shop.', model: 'openai/gpt-6-luna', mcp, ...more });
  const task = defineTask({ ...common, input: z.string(), run: (input, { call }) => call(agent, input) });
  return { agent, task };
}

let cadre: ServerCadre;
beforeAll(async () => {
  await remote.start();
  // The time limit ends the attempt during the call, which then has no record, as after a kill.
  const brief = { policy: { startToClose: 4000, retry: { initialInterval: 10 } } };
  const helper = makeShop('helper', { onFailure: 'fail' });
  const watcher = makeShop(
    'watcher',
    {},
    { mcp: { browser: { url: remote.url, tools: { watch: { allowWritesAfterUntrusted: true } } } } },
  );
  const shops = [
    helper,
    watcher,
    makeShop('poller', {}, { mcp: undefined, agents: [watcher.agent], calls: { watcher: { min: 1 } } }),
    makeShop('lead', {}, { mcp: undefined, agents: [{ agent: helper.agent, onFailure: 'return' }] }),
    makeShop('patient', {}, { handoffs: ['desk'] }),
    makeShop('desk', {}),
    makeShop('hasty', {}, { timeout: 3000 }),
    makeShop('brief', {}, brief),
    makeShop('reader', { effect: 'read' }, brief),
  ];
  const team = defineTeam({ agents: shops.map(({ agent }) => agent), tasks: shops.map(({ task }) => task) });
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
beforeEach(() => {
  remote.calls.length = 0;
  model.becomes((request) => browse(request));
});
afterAll(async () => {
  await closeMcpServers();
  await Promise.all([cadre.close(), remote.close()]);
});

/** Runs a task, retries it if it parks, and gives `answer` to its questions. Returns each wait with the calls until then. */
async function shop(name: string, commands: string, answer = 'yes'): Promise<[string, number][]> {
  const task = await cadre.client.start(name, `<<${commands}>>`);
  const waits: [string, number][] = [];
  for await (const event of task.events({ follow: true })) {
    if (event.type === 'questionAsked') {
      waits.push([event.question, remote.calls.length]);
      await task.answer(event.step, answer, { hash: event.hash });
    } else if (event.type === 'stepParked') {
      waits.push([event.failure.message, remote.calls.length]);
      await task.resolve(event.step, 'retry');
    }
  }
  await task.result();
  return waits;
}

test('an interrupted write waits for a person, and each retry allows one more try', async () => {
  remote.troubles.push(hang, hang);
  expect(await shop('brief', 'buy')).toEqual([
    [PARKED, 1],
    [PARKED, 2],
  ]);
  expect(remote.calls).toHaveLength(3);
});

test('an interrupted read runs again without a question', async () => {
  remote.troubles.push(hang);
  expect([await shop('reader', 'buy'), remote.calls.length]).toEqual([[], 2]);
});

test.each<[string, string, (response: ServerResponse) => void, string, number]>([
  ['a timeout', 'hasty', hang, 'no', 1],
  ['a lost connection', 'patient', breakStream, 'no', 1],
  ['a 504', 'patient', (response) => response.writeHead(504).end(), 'yes', 2],
])('an equal write after %s asks a person', async (_what, name, trouble, answer, calls) => {
  remote.troubles.push(trouble);
  expect(await shop(name, 'buy, buy', answer)).toEqual([[UNANSWERED, 1]]);
  expect(remote.calls).toHaveLength(calls);
});

test('an equal write after a 429 runs without a question', async () => {
  remote.troubles.push((response) => response.writeHead(429).end());
  expect([await shop('patient', 'buy, buy'), remote.calls.length]).toEqual([[], 2]);
});

test('an unanswered write passes on with a handoff', async () => {
  remote.troubles.push(breakStream);
  const tools = ['browser_buy', 'transfer_to_desk', 'browser_buy'];
  model.becomes(() => {
    const name = tools.shift();
    return name === undefined ? 'done' : { kind: 'answer', toolCalls: [{ name, input: {} }] };
  });
  expect([await shop('patient', '', 'no'), remote.calls.length]).toEqual([[[UNANSWERED, 1]], 1]);
});

/** Lets a lead call `name` with each of the `requests`. */
function delegate(name: string, requests: string[]): void {
  model.becomes((request) => {
    if (!request.tools.some((tool) => tool.name === name)) return browse(request);
    const input = requests.shift();
    return input === undefined ? 'done' : { kind: 'answer', toolCalls: [{ name, input: { input } }] };
  });
}

test('equal calls of a delegate whose tools all have `readOnlyHint` run without a question', async () => {
  delegate('watcher', ['<<watch>>', '<<watch>>', '<<watch>>']);
  expect([await shop('poller', '', 'no'), remote.calls.length]).toEqual([[], 3]);
});

test('the next call of a delegate whose write got no answer asks a person', async () => {
  remote.troubles.push(breakStream);
  delegate('helper', ['<<buy>>', 'Try again: <<buy>>']);
  const question = expect.stringContaining('An earlier call of it has written, but did not finish');
  expect([await shop('lead', '', 'no'), remote.calls.length]).toEqual([[[question, 1]], 1]);
});
