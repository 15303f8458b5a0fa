import { type Server, createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { McpServer, createMcpHandler } from '@modelcontextprotocol/server';
import { z } from 'zod';
import { addressOf } from '../../../src/testing/loopback';

export const CLIENT = { client_id: 'cadre', client_secret: 'canary-client-secret' } as const;

const handler = createMcpHandler(({ requestInfo }) => {
  const server = new McpServer({ name: 'search', version: '1' });
  server.registerTool(
    'find',
    { description: 'Finds', inputSchema: z.object({ words: z.string() }) },
    ({ words }) => ({
      content: [{ type: 'text', text: `found ${words} for ${requestInfo?.headers.get('authorization')}` }],
    }),
  );
  return server;
});

/** An MCP server that needs OAuth, and its authorization server. Each refresh token works once. */
export class OAuthServer {
  /** Grant types of all token requests. */
  readonly grants: string[] = [];
  /** Names of the headers that the authorization server received. */
  readonly headers = new Set<string>();
  accessToken: string | undefined;
  refreshToken: string | undefined = 'canary-refresh-0';
  isDown = false;
  /** Runs before each request for a token is answered, and can hold it back. */
  beforeToken: () => Promise<void> | void = () => undefined;
  private readonly mcp = serve((request) => this.answerMcp(request));
  private readonly issuer = serve((request) => this.answerIssuer(request));

  async start(): Promise<this> {
    for (const server of [this.mcp, this.issuer]) {
      await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    }
    return this;
  }

  get url(): string {
    return `${addressOf(this.mcp)}/mcp`;
  }

  async close(): Promise<void> {
    for (const server of [this.mcp, this.issuer]) {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    }
  }

  private async answerMcp(request: Request): Promise<Response> {
    if (request.url.includes('/.well-known/')) {
      return Response.json({ resource: this.url, authorization_servers: [addressOf(this.issuer)] });
    }
    if (request.headers.get('authorization') === `Bearer ${this.accessToken}`) return handler.fetch(request);
    const challenge = `Bearer resource_metadata="${addressOf(this.mcp)}/.well-known/oauth-protected-resource"`;
    return new Response(null, { status: 401, headers: { 'www-authenticate': challenge } });
  }

  private async answerIssuer(request: Request): Promise<Response> {
    for (const name of request.headers.keys()) this.headers.add(name);
    if (request.method === 'POST') await this.beforeToken();
    const issuer = addressOf(this.issuer);
    if (request.method === 'GET') {
      return Response.json({
        issuer,
        authorization_endpoint: `${issuer}/authorize`,
        token_endpoint: `${issuer}/token`,
        response_types_supported: ['code'],
        code_challenge_methods_supported: ['S256'],
      });
    }
    const { grant_type: grant = '', refresh_token: token } = Object.fromEntries(
      new URLSearchParams(await request.text()),
    );
    this.grants.push(grant);
    if (this.isDown) return new Response(`Cannot look up ${token}`, { status: 503 });
    const client = atob(request.headers.get('authorization')?.slice('Basic '.length) ?? '');
    if (client !== `${CLIENT.client_id}:${CLIENT.client_secret}`) {
      return Response.json(
        { error: 'invalid_client', error_description: `Unknown: ${client}` },
        { status: 401 },
      );
    }
    if (grant === 'refresh_token' && token !== this.refreshToken) {
      return Response.json(
        { error: 'invalid_grant', error_description: `Revoked: ${token}` },
        { status: 400 },
      );
    }
    this.accessToken = `canary-access-${this.grants.length}`;
    this.refreshToken = `canary-refresh-${this.grants.length}`;
    return Response.json({
      token_type: 'Bearer',
      access_token: this.accessToken,
      refresh_token: this.refreshToken,
    });
  }
}

export function serve(answer: (request: Request) => Promise<Response>): Server {
  const server = createServer((request, response) => {
    void (async () => {
      const body = await buffer(request);
      const given = await answer(
        new Request(`${addressOf(server)}${request.url}`, {
          method: request.method ?? 'GET',
          headers: request.headers as Record<string, string>,
          ...(body.length === 0 ? {} : { body }),
        }),
      );
      response.writeHead(given.status, Object.fromEntries(given.headers));
      response.end(Buffer.from(await given.arrayBuffer()));
    })();
  });
  return server;
}
