/** The server of `browser.js` over HTTP on loopback. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingMessage, type ServerResponse, createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { addressOf } from '../../../src/testing/loopback';

interface Message {
  readonly id?: number;
  readonly method: string;
  readonly params?: { readonly name?: string };
}

const { respond } = require('./browser.js') as { respond: (session: object, message: Message) => object };

export class RemoteBrowser {
  readonly sessions = new Map<string, object>();
  /** The tool of each call. */
  readonly calls: string[] = [];
  /** Functions that answer the next calls of `buy` in place of the server. */
  readonly troubles: ((response: ServerResponse, id: number) => void)[] = [];
  private readonly server = createServer((request, response) => void this.answer(request, response));

  async start(): Promise<this> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    return this;
  }

  get url(): string {
    return `${addressOf(this.server)}/mcp`;
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    let id = request.headers['mcp-session-id'] as string | undefined;
    if (request.method === 'DELETE') this.sessions.delete(id ?? '');
    if (request.method !== 'POST') return response.writeHead(request.method === 'GET' ? 405 : 200).end();
    const message = (await json(request)) as Message;
    if (message.method === 'initialize') this.sessions.set((id = randomUUID()), {});
    if (id === undefined) return response.writeHead(400).end();
    const session = this.sessions.get(id);
    if (session === undefined) return response.writeHead(404).end();
    if (message.id === undefined) return response.writeHead(202).end();
    if (message.method === 'tools/call') this.calls.push(message.params?.name ?? '');
    const trouble = message.params?.name === 'buy' ? this.troubles.shift() : undefined;
    if (trouble !== undefined) return trouble(response, message.id);
    response.writeHead(200, { 'content-type': 'application/json', 'mcp-session-id': id });
    return response.end(JSON.stringify(respond(session, message)));
  }
}

/** Starts a stream, and breaks the connection before the result. */
export function breakStream(response: ServerResponse): void {
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  response.write(': working\n\n', () => response.destroy());
}
