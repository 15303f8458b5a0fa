// Uses an MCP server with sessions on loopback, and the real AI SDK with a scripted model.
import type { ServerResponse } from 'node:http';
import { McpConnections, closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { ProgramLimit } from '../../../src/models/mcp/program-limit';
import { modelAgent } from '../../../src/models/model-agent';
import { pollUntil } from '../../../src/util/waiting';
import { callScripted, modelOfFile } from '../scripted';
import { browse } from './browsing';
import { RemoteBrowser, breakStream } from './remote-browser';

const model = modelOfFile();
const { signal } = new AbortController();
let remote: RemoteBrowser;
beforeEach(async () => {
  remote = await new RemoteBrowser().start();
});
afterEach(async () => {
  await closeMcpServers();
  await remote.close();
});

async function shop(commands: string, timeout = 3_600_000): Promise<string> {
  const read = { effect: 'read' } as const;
  const agent = modelAgent({
    name: 'shopper',
    description: 'Shops',
    model: 'openai/gpt-6-luna',
    instructions: 'Shop.',
    mcp: { browser: { url: remote.url, timeout, tools: { open: read, look: read, buy: read } } },
  });
  return (await callScripted(model, agent, `<<${commands}>>`, (request) => browse(request))).output;
}

test.each<[string, (response: ServerResponse) => void, string]>([
  ['a timeout', () => undefined, 'timed out'],
  ['a 429', (response) => response.writeHead(429).end(), 'status 429'],
  ['a 502', (response) => response.writeHead(502).end(), 'did not answer'],
  ['a broken stream, which fails at once,', breakStream, 'The connection ended before the response'],
])('%s keeps the session', async (_what, trouble, error) => {
  remote.troubles.push(trouble);
  const output = await shop('open cart, buy, look', error === 'timed out' ? 3000 : undefined);
  expect(output).toContain(error);
  expect(output).toMatch(/, look: cart$/);
  expect(remote.calls).toEqual(['open', 'buy', 'look']);
  expect(remote.sessions.size).toBe(1);
  await closeMcpServers();
  expect(remote.sessions.size).toBe(0);
});

test('the model is told if the server has ended its session', async () => {
  remote.troubles.push((response) => response.writeHead(404).end());
  expect(await shop('open cart, buy, look')).toBe('open: cart (new), buy: blank (new), look: blank');
});

test('the model is told of a new session with an error too', async () => {
  remote.troubles.push((response) => response.writeHead(429).end());
  expect(await shop('buy, look')).toMatch(/status 429.* \(new\), look: blank$/);
});

test('a result that breaks the output schema of its tool reaches the model', async () => {
  expect(await shop('open cart, buy')).toBe('open: cart (new), buy: cart');
});

test('a session ends after its idle time, which starts when its step releases it', async () => {
  const pool = new McpConnections({ idle: 1, longIdle: 3_600_000 });
  const hold = async (root: string, isInThread = false) => {
    const holder = { owner: root, root, step: 'step', isInThread };
    const server = { url: remote.url, tools: 'all' } as const;
    return {
      holder,
      id: await pool.use(
        'browser',
        server,
        { holder },
        signal,
        async (use) => use.client.transport?.sessionId,
      ),
    };
  };
  const [running, waiting, turn] = [await hold('running'), await hold('waiting'), await hold('turn', true)];
  const finished = await hold('finished');
  pool.release(waiting.holder, false);
  pool.release(turn.holder, true);
  pool.release(finished.holder, true);
  await pollUntil(() => !remote.sessions.has(finished.id ?? ''), { interval: 10 });
  expect([...remote.sessions.keys()]).toEqual([running.id, waiting.id, turn.id]);
  await pool.close();
});

test('a step reserves all its programs at once, in the order of arrival', async () => {
  const limit = new ProgramLimit(3);
  const admitted: string[] = [];
  const reserve = async (name: string, count: number, until = signal) => {
    const free = await limit.reserve(count, until);
    if (free !== undefined) admitted.push(name);
    return free;
  };
  const freeFirst = await reserve('first', 2);
  const cancel = new AbortController();
  const cancelled = reserve('cancelled', 2, cancel.signal);
  const [large, last] = [reserve('more than the maximum', 4), reserve('last', 1)];
  cancel.abort();
  expect(await cancelled).toBeUndefined();
  expect(admitted).toEqual(['first']);
  freeFirst?.();
  (await large)?.();
  await last;
  expect(admitted).toEqual(['first', 'more than the maximum', 'last']);
});
