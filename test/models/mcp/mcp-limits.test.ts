// A real MCP server uses what the protocol allows: long names, dots, and long silence.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import { McpServer, createMcpHandler } from '@modelcontextprotocol/server';
import { listServerTools } from '../../../src/models/mcp/active-servers';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import type { McpAddress } from '../../../src/models/mcp/mcp-server';
import { listNamedRights } from '../../../src/models/mcp/mcp-tools';
import { modelAgent } from '../../../src/models/model-agent';
import { listDeclaredTools } from '../../../src/models/tools/declared-tools';
import { addressOf } from '../../../src/testing/loopback';
import { callScripted, modelOfFile } from '../scripted';

const LONG = 'enterprise_admin_list_self_hosted_runner_groups_for_an_organization';
const NAMES = ['admin.list', 'users.list', 'users_list', `${LONG}_a`, `${LONG}_b`];
const NAMED = Object.fromEntries(NAMES.map((name) => [name, { effect: 'read' as const }]));

const model = modelOfFile();
/** Time in ms for which a call is silent. */
let silence = 0;

const handler = createMcpHandler(() => {
  const tools = new McpServer({ name: 'code', version: '1' });
  for (const name of NAMES)
    tools.registerTool(name, {}, () =>
      delay(silence, { content: [{ type: 'text' as const, text: `ran ${name}.` }] }),
    );
  return tools;
});
const server = createServer((request, response) => {
  void buffer(request).then(async (body) => {
    const { method = 'GET' } = request;
    const headers = request.headers as Record<string, string>;
    const answer = await handler.fetch(
      new Request(addressOf(server), { method, headers, ...(body.length > 0 && { body }) }),
    );
    response.writeHead(answer.status, Object.fromEntries(answer.headers));
    response.end(Buffer.from(await answer.arrayBuffer()));
  });
});
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterEach(() => closeMcpServers());
afterAll(() => server.close().closeAllConnections());

function defineDesk(tools: McpAddress['tools']) {
  const mcp = { code: { url: addressOf(server), tools } };
  return modelAgent({
    name: 'desk',
    description: 'Helps',
    instructions: 'Help.',
    model: 'openai/gpt-6-luna',
    mcp,
  });
}

/** Returns the results after the model has called each tool once. */
async function callAll(tools: McpAddress['tools']): Promise<string> {
  const { output } = await callScripted(model, defineDesk(tools), 'go', (request) =>
    request.turn === 1
      ? { kind: 'answer', toolCalls: request.tools.map(({ name }) => ({ name, input: {} })) }
      : request.messages.map(({ text }) => text).join('\n'),
  );
  return output;
}

test.each([
  ['all tools', 'all'],
  ['named tools', NAMED],
] as const)('with %s, only long and ambiguous names get a hash', async (_title, tools) => {
  const results = await callAll(tools);
  for (const name of NAMES) expect(results).toContain(`ran ${name}.`);
  const seen = model.calls[0]?.request.tools.map(({ name }) => name);
  const cut = expect.stringMatching(/^code_enterprise\w{40}_[0-9a-f]{8}$/) as string;
  const dotted = expect.stringMatching(/^code_users_list_[0-9a-f]{8}$/) as string;
  expect(seen).toEqual(['code_admin_list', dotted, 'code_users_list', cut, cut]);

  // Rights and rules find the same names without asking the server.
  const servers = { code: { url: addressOf(server), tools: NAMED } };
  expect(Object.keys(listNamedRights(servers))).toEqual(seen);
  expect(listServerTools(servers, [])).toEqual(seen);
  expect(listDeclaredTools(defineDesk(NAMED)).map(({ name }) => name)).toEqual(seen);
});

test("a call may be silent for longer than the timeouts of Node's fetch", async () => {
  const key = Symbol.for('undici.globalDispatcher.2');
  // `fetch` reads the process's own global object, and Cadre that of this test file.
  const outer = runInThisContext('void Response, globalThis') as Record<symbol, object>;
  const usual = outer[key] as object;
  const Agent = usual.constructor as new (options: object) => object;
  const install = (dispatcher: object): void => {
    for (const scope of [outer, globalThis]) Reflect.set(scope, key, dispatcher);
  };
  install(new Agent({ headersTimeout: 1, bodyTimeout: 1 }));
  // These timers fire up to a second late.
  silence = 2000;
  try {
    expect(await callAll({ users_list: { effect: 'read' } })).toContain('ran users_list.');
  } finally {
    silence = 0;
    install(usual);
  }
});
