import type { IncomingMessage, Server } from 'node:http';
import { text } from 'node:stream/consumers';
import { McpServer, createMcpHandler } from '@modelcontextprotocol/server';
import { addressOf, listen } from '../../src/testing/loopback';

const mcp = createMcpHandler(() => {
  const server = new McpServer({ name: 'remote', version: '1' });
  server.registerTool('greet', { description: 'Greets' }, () => ({
    content: [{ type: 'text', text: 'hello over HTTP' }],
  }));
  return server;
});

/** HTTP server that agents call. It records requests to `/effects`, and serves MCP on other paths. */
export class OutsideService {
  readonly effects: string[] = [];

  private constructor(private readonly server: Server) {
    // Keep idle connections open, so that closing one never races with a request.
    server.keepAliveTimeout = 0;
    server.on('request', (request, response) => {
      this.answer(request)
        .then(async (answer) => {
          response.writeHead(answer.status, Object.fromEntries(answer.headers)).end(await answer.text());
        })
        .catch(() => response.destroy());
    });
  }

  static async start(): Promise<OutsideService> {
    return new OutsideService(await listen());
  }

  get url(): string {
    return addressOf(this.server);
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.server.close(resolve));
    this.server.closeAllConnections();
    await closed;
  }

  private async answer(request: IncomingMessage): Promise<Response> {
    const { method = 'GET', url } = request;
    const body = await text(request);
    if (url === '/effects') {
      this.effects.push(body);
      return new Response(body);
    }
    const headers = request.headers as Record<string, string>;
    return mcp.fetch(new Request(this.url, { method, headers, ...(body === '' ? {} : { body }) }));
  }
}
