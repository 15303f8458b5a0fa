// Uses a real MCP server over HTTP on loopback, and the real AI SDK with a scripted model.
import { type IncomingHttpHeaders, type Server, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { McpServer, createMcpHandler } from '@modelcontextprotocol/server';
import { z } from 'zod';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import type { McpAddress } from '../../../src/models/mcp/mcp-server';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import type { CallOptions } from '../../../src/testing/call-agent';
import type { Script } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';
import { recordsIn } from './records-in';

const KEY = 'canary-of-the-headers';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();

const handler = createMcpHandler(({ requestInfo }) => {
  const server = new McpServer({ name: 'search', version: '1' });
  server.registerTool(
    'find',
    { description: 'Finds', inputSchema: z.object({ words: z.string() }) },
    ({ words }) => ({
      content: [
        { type: 'text', text: `found ${words} for ${requestInfo?.headers.get('authorization')}` },
        { type: 'image', mimeType: 'image/png', data: 'AAAA' },
      ],
    }),
  );
  return server;
});

let server: Server;
/** Requests, with their MCP method. */
let asked: { readonly method: string; readonly headers: IncomingHttpHeaders }[];
/** Responses that replace those of the server. */
let instead: (method: string) => { readonly status: number; readonly text: string } | undefined;

beforeEach(async () => {
  asked = [];
  instead = () => undefined;
  server = createServer((request, response) => {
    void (async () => {
      const { method = 'GET', headers } = request;
      const body = await buffer(request);
      const said = body.length === 0 ? {} : (JSON.parse(body.toString()) as { method?: string });
      asked.push({ method: said.method ?? method, headers });
      const own = instead(said.method ?? method);
      if (own !== undefined) {
        response.writeHead(own.status).end(own.text);
        return;
      }
      const answer = await handler.fetch(
        new Request(urlOf(), {
          method,
          headers: Object.entries(headers).map(([name, value]): [string, string] => [name, String(value)]),
          ...(body.length === 0 ? {} : { body }),
        }),
      );
      if (said.method === 'initialize') {
        const sessions = asked.filter((one) => one.method === 'initialize').length;
        response.setHeader('mcp-session-id', `session-${sessions}`);
      }
      response.writeHead(answer.status, Object.fromEntries(answer.headers));
      response.end(Buffer.from(await answer.arrayBuffer()));
    })();
  });
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
});
afterEach(async () => {
  await closeMcpServers();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const urlOf = (): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`;
const headers = (): Record<string, string> => ({ Authorization: `Bearer ${KEY}` });
const address = (changes: Partial<McpAddress> = {}): McpAddress => ({
  url: urlOf(),
  headers,
  tools: { find: { effect: 'read' } },
  ...changes,
});
const call = (search: McpAddress, options: CallOptions = {}, script: Script = finds) =>
  callScripted(
    model,
    modelAgent({
      name: 'finder',
      description: 'an agent',
      model: 'openai/gpt-6-luna',
      instructions: 'Do what the step says.',
      mcp: { search },
    }),
    {},
    script,
    options,
  );
const finds: Script = ({ turn }) =>
  turn === 1 ? { kind: 'answer', toolCalls: [{ name: 'search_find', input: { words: 'rain' } }] } : 'done';

test('each request to an HTTP server has its headers, and their values are hidden in results', async () => {
  const artifacts = new FileArtifactStore(join(folder.path, 'store'));
  const kept = recordsIn(artifacts);
  const { output } = await call(address(), { artifacts });
  expect(output).toBe('done');
  expect(asked.map(({ method }) => method)).toContain('tools/call');
  expect(asked.every((one) => one.headers.authorization === `Bearer ${KEY}`)).toBe(true);
  expect(model.calls[1]?.request.messages.at(-1)?.text).toMatch(
    /^<untrusted id="[0-9a-f]{16}" from="tool search_find">\nfound rain for \[hidden\]\n\[image image\/png, left out\]\n<\/untrusted/,
  );
  expect(kept.join('\n')).toContain('found rain');
  expect(kept.join('\n')).not.toContain(KEY);
});

test('the headers are computed for each request', async () => {
  let number = 0;
  await call(address({ headers: () => Promise.resolve({ 'x-number': `number-${(number += 1)}` }) }));
  const numbers = asked.map((one) => one.headers['x-number']);
  expect(new Set(numbers).size).toBe(numbers.length);
});

test.each([
  ['server/discover', 0],
  ['tools/list', 0],
  ['tools/call', 1],
])('a 401 for %s fails the step as a refused login, without secrets', async (refused, calls) => {
  instead = (method) => (method === refused ? { status: 401, text: `the key ${KEY} is wrong` } : undefined);
  const failing = call(address());
  await expect(failing).rejects.toMatchObject({ type: 'ConfigInvalid', nonRetryable: true });
  await expect(failing).rejects.toThrow('"search" refused the login');
  await expect(failing).rejects.not.toThrow(KEY);
  expect(model.calls).toHaveLength(calls);
});

test.each([403, 404, 429])('the model reads that a call with status %i was refused', async (status) => {
  instead = (method) => (method === 'tools/call' ? { status, text: `not for ${KEY}` } : undefined);
  await call(address());
  const result = model.calls[1]?.request.messages.at(-1)?.text;
  expect(result).toContain(`refused the request with status ${status}`);
  expect(result).not.toMatch(/is not known|canary/);
  expect(asked.filter(({ method }) => method === 'tools/call')).toHaveLength(1);
});

describe('a server with sessions', () => {
  const sessionsOf = (name: string): unknown[] =>
    asked.filter(({ method }) => method === name).map((one) => one.headers['mcp-session-id']);
  /** Only the older protocol has sessions. */
  const endSessions = (at: string, times: number, status = 404): void => {
    instead = (method) => {
      if (method === 'server/discover') return { status: 405, text: '' };
      return method === at && sessionsOf(at).length <= times
        ? { status, text: 'Unknown session' }
        : undefined;
    };
  };

  test.each([
    ['tools/list', 404],
    ['tools/call', 404],
    ['tools/call', 400],
  ])('gets %s again in a new session after status %i', async (method, status) => {
    endSessions(method, 1, status);
    await call(address());
    expect(sessionsOf(method)).toEqual(['session-1', 'session-2']);
    expect(model.calls[1]?.request.messages.at(-1)?.text).toContain('found rain');
  });

  test('gets a call at most twice', async () => {
    endSessions('tools/call', Infinity);
    await call(address());
    expect(sessionsOf('tools/call')).toHaveLength(2);
    expect(model.calls[1]?.request.messages.at(-1)?.text).toContain('refused the request with status 404');
  });
});

test('an invalid header is a failure without its value', async () => {
  const failing = call(address({ headers: () => ({ Authorization: `${KEY}\n${KEY}` }) }));
  await expect(failing).rejects.toMatchObject({ type: 'ToolsUnavailable' });
  await expect(failing).rejects.not.toThrow(KEY);
});

test('a call that fails during transfer is not repeated, and the next one has a new connection', async () => {
  let failures = 0;
  instead = (method) => {
    if (method !== 'tools/call' || failures > 0) return undefined;
    failures += 1;
    return { status: 502, text: `no way for ${KEY}` };
  };
  await call(address(), {}, ({ turn }) =>
    turn > 2 ? 'done' : { kind: 'answer', toolCalls: [{ name: 'search_find', input: { words: 'rain' } }] },
  );
  expect(asked.filter(({ method }) => method === 'tools/call')).toHaveLength(2);
  expect(asked.filter(({ method }) => method === 'server/discover')).toHaveLength(2);
  expect(model.calls[1]?.request.messages.at(-1)?.text).toMatch(/did not answer: .*is not known/);
  expect(model.calls[1]?.request.messages.at(-1)?.text).not.toContain(KEY);
  expect(model.calls[2]?.request.messages.at(-1)?.text).toContain('found rain');
});

test('a missing server is a failure that is retried', async () => {
  const failing = call(address({ url: 'http://127.0.0.1:1/mcp?key=canary-of-the-address' }));
  await expect(failing).rejects.toMatchObject({ type: 'ToolsUnavailable', nonRetryable: false });
  await expect(failing).rejects.not.toThrow('canary');
});
