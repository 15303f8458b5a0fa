/** Binds the credentials of an MCP server to the context and the tenant of a step. */
import type { AuthProvider } from '@modelcontextprotocol/client';
import { CadreError } from '../../core/failures';
import { orAborted } from '../../core/or-aborted';
import { type TaskScope, scopeFields } from '../../core/task-scope';
import { AUTH_PROVIDERS, type McpAddress, type McpServer, isAuthProvider } from './mcp-server';

/**
 * Returns true unless the credentials of `server` are certainly the same for all users. A wrong `false` cannot leak
 * credentials, because a connection that all users share has an empty scope.
 */
export function dependsOnScope(server: McpServer): boolean {
  return 'url' in server && [server.headers, server.authProvider].some(mayReadArguments);
}

type Headers = ReturnType<NonNullable<McpAddress['headers']>>;

/** Calls `headers`. A function of earlier releases, such as `(token = KEY) => ...`, must keep its default. */
export function loadHeaders({ headers }: McpAddress, scope: TaskScope): Headers {
  if (headers === undefined) return {};
  return mayReadArguments(headers) ? headers(scopeFields(scope)) : (headers as () => Headers)();
}

/** Reads the source code, because `length` is also 0 for `(...all) => f(...all)` and `({ tenant } = {}) => ...`. */
function mayReadArguments(option: unknown): boolean {
  if (typeof option !== 'function') return false;
  const source = Function.prototype.toString.call(option);
  const needsNone = /^[\w$\s]*\(\s*(\)|[\w$]+\s*=)/.test(source);
  return option.length > 0 || !needsNone || /\barguments\b|\[native code\]/.test(source);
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
