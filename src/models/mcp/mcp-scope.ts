/** Binds the credentials of an MCP server to the context and the tenant of a step. */
import type { AuthProvider } from '@modelcontextprotocol/client';
import { CadreError } from '../../core/errors/failures';
import { orAborted } from '../../core/time/or-aborted';
import { type TaskScope, scopeFields } from '../../core/task/task-scope';
import { AUTH_PROVIDERS, type McpAddress, type McpServer, isAuthProvider } from './mcp-server';
import { mayReadArguments } from './may-read-arguments';

/**
 * Returns true unless the credentials of `server` are certainly the same for all users. A wrong `false` cannot leak
 * credentials, because a connection that all users share has an empty scope.
 */
export function dependsOnScope(server: McpServer): boolean {
  return 'url' in server && (mayReadArguments(server.headers) || mayReadArguments(server.authProvider));
}

/** Returns the headers for `scope`. */
export async function loadHeaders(
  { headers }: McpAddress,
  scope: TaskScope,
): Promise<Readonly<Record<string, string>>> {
  return headers === undefined ? {} : headers(scopeFields(scope));
}

/** Returns the auth provider for `scope`. Throws ConfigInvalid if the server's function returns none. */
export async function loadAuthProvider(
  name: string,
  { authProvider }: McpAddress,
  scope: TaskScope,
  timeout: number,
): Promise<AuthProvider | undefined> {
  if (typeof authProvider !== 'function') return authProvider as AuthProvider | undefined;
  const loading = Promise.resolve(authProvider(scopeFields(scope)));
  const provider = await orAborted(loading, AbortSignal.timeout(timeout));
  if (isAuthProvider(provider)) return provider as AuthProvider;
  // Name only the type, since the value may be a token.
  throw new CadreError(
    'ConfigInvalid',
    `Expected \`mcp.${name}.authProvider\` to return ${AUTH_PROVIDERS}, got ${typeof provider}`,
  );
}
