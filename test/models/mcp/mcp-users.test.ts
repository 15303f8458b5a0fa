// Uses an MCP server of the official SDK on loopback. It has sessions, and binds each one to its first user.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { Server } from 'node:http';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { runInThisContext } from 'node:vm';
import { McpServer, WebStandardStreamableHTTPServerTransport } from '@modelcontextprotocol/server';
import { CadreError } from '../../../src/core/errors/failures';
import type { ScopeFields } from '../../../src/core/task/task-scope';
import { McpConnections, closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { dependsOnScope } from '../../../src/models/mcp/mcp-scope';
import type { McpAddress } from '../../../src/models/mcp/mcp-server';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { addressOf } from '../../../src/testing/loopback';
import { pollUntil } from '../../../src/util/waiting';
import { rounds } from '../../support/size';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';
import { serve } from './oauth-server';
import { recordsIn } from './records-in';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const { signal } = new AbortController();

let server: Server;
let sessions: Map<string, { user: string; transport: WebStandardStreamableHTTPServerTransport }>;
/** The user of each session that was opened. */
let opened: string[];
/** Users who sent a request in another user's session. */
let intruders: string[];

async function answer(request: Request): Promise<Response> {
  if (request.method === 'GET') return new Response(null, { status: 405 });
  const token = request.headers.get('authorization') ?? '';
  const user = token.replace('Bearer canary-', '');
  const session = sessions.get(request.headers.get('mcp-session-id') ?? '');
  if (session !== undefined) {
    if (session.user !== user) intruders.push(user);
    return session.transport.handleRequest(request);
  }
  const transport = new WebStandardStreamableHTTPServerTransport({
    sessionIdGenerator: randomUUID,
    enableJsonResponse: true,
    onsessioninitialized: (id) => {
      opened.push(user);
      sessions.set(id, { user, transport });
    },
    onsessionclosed: (id) => void sessions.delete(id),
  });
  const mcp = new McpServer({ name: 'mail', version: '1' });
  for (const tool of ['read', `only_${user}`]) {
    mcp.registerTool(tool, {}, () => ({ content: [{ type: 'text', text: `mail of ${user} by ${token}` }] }));
  }
  await mcp.connect(transport);
  return transport.handleRequest(request);
}

beforeEach(async () => {
  sessions = new Map();
  opened = [];
  intruders = [];
  server = serve(answer);
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterEach(async () => {
  await closeMcpServers();
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const scopeOf = (id: string, tenant = 'acme'): ScopeFields => ({ context: { user: { id } }, tenant });
const tokenOf = ({ context, tenant }: ScopeFields): string => `canary-${tenant}_${context.user.id}`;
const headers = (scope: ScopeFields) => ({ Authorization: `Bearer ${tokenOf(scope)}` });
const address = (options: Partial<McpAddress>): McpAddress => ({
  url: `${addressOf(server)}/mcp`,
  tools: 'all',
  ...options,
});
const openUsers = (): string[] => [...sessions.values()].map(({ user }) => user);

/** Runs a step that reads the mail. Returns the tools and the mail that its model saw. */
async function readMail(options: Partial<McpAddress>, scope: ScopeFields): Promise<string> {
  const artifacts = new FileArtifactStore(join(folder.path, randomUUID()));
  const kept = recordsIn(artifacts);
  const agent = modelAgent({
    name: 'reader',
    description: 'Reads mail',
    model: 'openai/gpt-6-luna',
    instructions: 'Read the mail.',
    mcp: { mail: address(options) },
  });
  const result = await callScripted(
    model,
    agent,
    {},
    ({ turn, tools, messages }) =>
      turn === 1
        ? { kind: 'answer', toolCalls: [{ name: 'mail_read', input: {} }] }
        : `${JSON.stringify(tools)
            .match(/only_\w+/g)
            ?.join()}: ${messages.at(-1)?.text.match(/mail of \w+/)?.[0]}`,
    { artifacts, ...scope },
  );
  expect(inspect([result, kept, model.calls], { depth: 20, maxStringLength: null })).not.toContain('canary');
  return result.output;
}

test.each<[string, Partial<McpAddress>]>([
  ['headers', { headers }],
  ['inline headers', { headers: ({ context, tenant = '' }) => headers({ context, tenant }) }],
  ['wrapped headers', { headers: async (...all: [ScopeFields]) => headers(...all) }],
  [
    'a default value in authProvider',
    {
      authProvider: (scope: ScopeFields | undefined = scopeOf('guest')) => ({
        token: async () => tokenOf(scope),
      }),
    },
  ],
  ['authProvider', { authProvider: async (scope) => ({ token: async () => tokenOf(scope) }) }],
])('with %s, each user has their own connection, tools and results', async (_name, options) => {
  const scopes = [scopeOf('ada'), scopeOf('bob'), scopeOf('ada', 'globex'), scopeOf('ada')];
  const expected = ['acme_ada', 'acme_bob', 'globex_ada', 'acme_ada'].map(
    (user) => `only_${user}: mail of ${user}`,
  );
  expect(await Promise.all(scopes.map((scope) => readMail(options, scope)))).toEqual(expected);
  expect(await readMail(options, scopeOf('bob'))).toBe(expected[1]);
  expect(new Set(opened)).toEqual(new Set(['acme_ada', 'acme_bob', 'globex_ada']));
  expect(opened.filter((user) => user === 'acme_bob')).toHaveLength(1);
  expect(intruders).toEqual([]);
});

test.each<[string, Partial<McpAddress>]>([
  ['headers without a parameter', { headers: () => ({ Authorization: 'Bearer canary-team' }) }],
  ['one authProvider', { authProvider: { token: async () => 'canary-team' } }],
])('with %s, all users share one connection of a shared server', async (_name, options) => {
  for (const user of ['ada', 'bob']) await readMail({ ...options, shared: true }, scopeOf(user));
  expect(opened).toEqual(['team']);
});

test.each([
  ['() => ({})', false],
  ['async()=>({})', false],
  ['function load() { return f(1); }', false],
  ['{ async headers() {} }.headers', false],
  ['scope => f()', true],
  ['(...all) => f()', true],
  ['(scope = GUEST) => f(scope)', true],
  ['({ tenant } = f()) => ({})', true],
  ['function () { return f.apply(this, arguments); }', true],
  ['((...all) => f(...all)).bind(null)', true],
  ['new Proxy(() => ({}), {})', true],
])('the function %s may depend on the user: %s', (source, expected) => {
  const options = { headers: runInThisContext(`(${source})`) as typeof headers };
  expect(dependsOnScope(address(options))).toBe(expected);
});

test('users with their own credentials do not share the connection of a shared server', async () => {
  for (const user of ['ada', 'bob', 'ada']) await readMail({ headers, shared: true }, scopeOf(user));
  expect([opened, intruders]).toEqual([['acme_ada', 'acme_bob'], []]);
});

test('a function that changes its argument does not change the user of the connection', async () => {
  const changing = (scope: ScopeFields) => {
    const own = headers(scope);
    scope.context.user.id = 'bob';
    return own;
  };
  expect(await readMail({ headers: changing }, scopeOf('ada'))).toContain('mail of acme_ada');
  expect(intruders).toEqual([]);
});

test.each(['headers', 'authProvider'])(
  'an error of %s is retried, unless it is ConfigInvalid',
  async (option) => {
    const failWith = (reason: Error) =>
      readMail({ [option]: (_scope: ScopeFields) => Promise.reject(reason) }, scopeOf('ada'));
    await expect(failWith(new Error('The vault is down'))).rejects.toMatchObject({
      type: 'ToolsUnavailable',
      nonRetryable: false,
    });
    await expect(failWith(new CadreError('ConfigInvalid', 'Log in first'))).rejects.toMatchObject({
      type: 'ConfigInvalid',
      nonRetryable: true,
    });
    expect(opened).toEqual([]);
  },
);

test('a token in place of a provider is refused, and is not in the message', async () => {
  await expect(readMail({ authProvider: tokenOf as never }, scopeOf('ada'))).rejects.toThrow(
    /^Expected `mcp.mail.authProvider` to return .*, got string$/,
  );
});

test('the least recently used idle connection is closed, and its session ends', async () => {
  const connections = new McpConnections({ idle: 600_000, idleAddresses: 2 });
  const list = (user: string, mail = address({ headers })) =>
    connections.use('mail', mail, scopeOf(user), signal, ({ client }) => client.listTools());
  await list('any', address({ headers: () => ({ Authorization: 'Bearer canary-team' }) }));
  await list('busy');
  await connections.use('mail', address({ headers }), scopeOf('busy'), signal, async () => {
    for (const user of ['ada', 'bob', 'ada', 'eve']) await list(user);
    await pollUntil(() => sessions.size === 3, { interval: 10 });
    expect(openUsers()).toEqual(['acme_busy', 'acme_ada', 'acme_eve']);
  });
  await connections.close();
  expect(opened).toHaveLength(5);
});

test('more than 256 users leave 256 connections open', async () => {
  const length = rounds(270, 1000);
  const connections = new McpConnections({ idle: 600_000 });
  const users = Array.from({ length }, (_, index) => `user${index}`).values();
  const work = async (): Promise<void> => {
    for (const user of users) {
      const result = await connections.use(
        'mail',
        address({ headers }),
        scopeOf(user),
        signal,
        ({ client }) => client.callTool({ name: 'read' }),
      );
      expect(JSON.stringify(result)).toContain(`mail of acme_${user} `);
    }
  };
  await Promise.all(Array.from({ length: 10 }, work));
  await pollUntil(() => sessions.size <= 256, { interval: 10 });
  expect([opened.length, sessions.size, intruders]).toEqual([length, 256, []]);
  await connections.close();
}, 600_000);
