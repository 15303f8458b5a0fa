import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';

export interface LocalTool {
  readonly annotations?: object;
  /** Returns the text of the result. The message of an error becomes a result with `isError`. */
  run(input: never): string;
}

export interface LocalServer {
  url: string;
  tools: Readonly<Record<string, LocalTool>>;
}

interface Message {
  readonly id?: number;
  readonly method: string;
  readonly params: { readonly name: string; readonly arguments: never };
}

/** Starts an MCP server in this process for all tests of a file. A test sets its `tools`. */
export function serverOfFile(): LocalServer {
  const local: LocalServer = { url: '', tools: {} };
  const server = createServer((request, response) => {
    if (request.method !== 'POST') return void response.writeHead(405).end();
    void json(request).then((body) => {
      const message = body as Message;
      if (message.id === undefined) return response.writeHead(202).end();
      const reply = { jsonrpc: '2.0', id: message.id, ...answer(local, message) };
      return response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(reply));
    });
  });
  beforeAll(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    local.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`;
  });
  afterEach(() => closeMcpServers());
  afterAll(() => server[Symbol.asyncDispose]());
  return local;
}

function answer({ tools }: LocalServer, { method, params }: Message): object {
  if (method === 'initialize') {
    const serverInfo = { name: 'local', version: '1' };
    return { result: { protocolVersion: '2025-11-25', capabilities: { tools: {} }, serverInfo } };
  }
  if (method === 'tools/list') {
    const inputSchema = { type: 'object' };
    const list = Object.entries(tools).map(([name, { annotations }]) => ({ name, inputSchema, annotations }));
    return { result: { tools: list } };
  }
  if (method !== 'tools/call') return { error: { code: -32601, message: 'No such method' } };
  try {
    return { result: { content: [{ type: 'text', text: tools[params.name]?.run(params.arguments) }] } };
  } catch (error) {
    return { result: { content: [{ type: 'text', text: (error as Error).message }], isError: true } };
  }
}
