/** Creates the transports of MCP connections: a local program, or HTTP. */
import type { StreamableHTTPClientTransport as HttpTransport, Transport } from '@modelcontextprotocol/client';
import { CadreError } from '../../core/errors/failures';
import type { TaskScope } from '../../core/task/task-scope';
import { lastCharacters } from '../../core/text/one-line';
import { Secrets } from '../../core/text/secrets';
import { omitUndefined } from '../../core/values/omit-undefined';
import { withoutTimeouts } from '../../util/without-timeouts';
import { STREAM_ENDED } from './mcp-failures';
import { HIDDEN, type OAuthWatch } from './mcp-oauth';
import { loadAuthProvider, loadHeaders } from './mcp-scope';
import type { McpAddress, McpProgram, McpServer } from './mcp-server';
import { ProgramTransport } from './program-transport';

/** Starting a program may include its download. */
export const OPENING_MILLISECONDS = 60_000;
/** Maximum size of one HTTP response. For programs, the MCP client has its own limit of 10 MB. */
const RESPONSE_MAXIMUM_BYTES = 16 * 1024 * 1024;
const OUTPUT_MAXIMUM_LENGTH = 2000;

/** Creates the transport of a program. `stderr` gets the end of its error output, without secrets. */
export async function makeProgramTransport(
  program: McpProgram,
  secrets: Secrets,
  stderr: { text: string },
): Promise<Transport> {
  const { ReadBuffer } = await import('@modelcontextprotocol/client');
  return new ProgramTransport(program, new ReadBuffer(), (text) => {
    // Hide secrets before truncating, since a truncated secret would not be recognised.
    stderr.text = lastCharacters(secrets.hide(stderr.text + text), OUTPUT_MAXIMUM_LENGTH);
  });
}

/** Creates the transport of an HTTP server, with the credentials of `scope`. */
export async function makeHttpTransport(
  name: string,
  server: McpAddress,
  scope: TaskScope,
  secrets: Secrets,
  oauth: OAuthWatch | undefined,
): Promise<Transport> {
  const { StreamableHTTPClientTransport } = await import('@modelcontextprotocol/client');
  /** Fails a request when its stream ends. Otherwise the client would wait until the timeout. */
  class Http extends StreamableHTTPClientTransport {
    override send(...[message, options]: Parameters<HttpTransport['send']>): Promise<void> {
      if (!('id' in message && 'method' in message && message.method.startsWith('tools/')))
        return super.send(message, options);
      // The client ignores this error if the request has its response.
      const onRequestStreamEnd = (): void =>
        this.onmessage?.({ jsonrpc: '2.0', id: message.id, error: STREAM_ENDED });
      return super.send(message, { ...options, onRequestStreamEnd });
    }
  }
  const provider = await loadAuthProvider(name, server, scope, OPENING_MILLISECONDS);
  return new Http(new URL(server.url), {
    fetch: fetchWith(server, scope, secrets, oauth),
    ...omitUndefined({ authProvider: provider && oauth?.watchProvider(provider) }),
  });
}

export function collectSecrets(server: McpServer): Secrets {
  const secrets = new Secrets();
  if ('url' in server) {
    const { password, searchParams, search } = new URL(server.url);
    for (const secret of [password, decodeURIComponent(password), search, ...searchParams.values()]) {
      secrets.addParts(secret, HIDDEN);
    }
  } else for (const value of Object.values(server.env ?? {})) secrets.addParts(value, HIDDEN);
  return secrets;
}

function fetchWith(
  server: McpAddress,
  scope: TaskScope,
  secrets: Secrets,
  oauth: OAuthWatch | undefined,
): typeof fetch {
  return async (url, init) => {
    const headers = new Headers(init?.headers);
    const target = new URL(url instanceof Request ? url.url : url);
    // A request to the MCP server has the server's `timeout`, which may be longer than Node's. Logins have only Node's.
    const limits = target.href === new URL(server.url).href ? withoutTimeouts() : {};
    const send = async (): Promise<Response> => bounded(await fetch(url, { ...init, headers, ...limits }));
    oauth?.readHeaders(headers);
    if (oauth !== undefined) {
      // The authorization server does not get the headers of the MCP server.
      if (init?.body instanceof URLSearchParams) return oauth.requestToken(target.href, init.body, send);
      if (target.origin !== new URL(server.url).origin) return send();
    }
    for (const [name, value] of Object.entries((await loadHeaders(server, scope)) ?? {})) {
      if (oauth !== undefined && name.toLowerCase() === 'authorization') {
        throw new CadreError(
          'ConfigInvalid',
          'Expected `headers` of an MCP server with `authProvider` to have no Authorization header. Remove one of the two',
        );
      }
      secrets.addParts(value, HIDDEN);
      headers.set(name, value);
    }
    const response = await send();
    oauth?.readStatus(response.status, headers);
    return response;
  };
}

function bounded(response: Response): Response {
  if (!response.ok || response.body === null) return response;
  let bytes = 0;
  const limit = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, controller) {
      bytes += chunk.byteLength;
      if (bytes > RESPONSE_MAXIMUM_BYTES) controller.error(new Error('The response is larger than 16 MB'));
      else controller.enqueue(chunk);
    },
  });
  return new Response(response.body.pipeThrough(limit), response);
}
