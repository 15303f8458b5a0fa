/** Binds the credentials of an MCP server to the context and the tenant of a step. */
import type { AuthProvider } from '@modelcontextprotocol/client';
import { CadreError } from '../../core/errors/failures';
import { orAborted } from '../../core/time/or-aborted';
import { type TaskScope, scopeFields } from '../../core/task/task-scope';
import { AUTH_PROVIDERS, type McpAddress, type McpServer, isAuthProvider } from './mcp-server';

/**
 * Returns true unless the credentials of `server` are certainly the same for all users. A wrong `false` cannot leak
 * credentials, because a connection that all users share has an empty scope.
 */
export function dependsOnScope(server: McpServer): boolean {
  return 'url' in server && (takesScope(server.headers) || mayReadArguments(server.authProvider));
}

type Headers = Readonly<Record<string, string>>;

/**
 * Calls `headers`. Earlier releases passed no argument, so a function such as `(token?: string) => ...` is valid. If a
 * function uses the scope as text or as the value of a header, it is called again without an argument.
 */
export async function loadHeaders({ headers }: McpAddress, scope: TaskScope): Promise<Headers> {
  if (headers === undefined) return {};
  if (takesScope(headers)) {
    let expectsText = false;
    const fields = Object.defineProperty(scopeFields(scope), Symbol.toPrimitive, {
      value: () => {
        expectsText = true;
        throw new TypeError('The argument of `headers` is not text');
      },
    });
    try {
      const loaded = await headers(fields);
      if (!expectsText && !Object.values<unknown>(loaded ?? {}).includes(fields)) return loaded;
    } catch (error) {
      if (!expectsText) throw error;
    }
  }
  return (headers as () => Headers | Promise<Headers>)();
}

/** A function of earlier releases, such as `(token = KEY) => ...`, must keep its default. */
function takesScope(headers: McpAddress['headers']): boolean {
  return mayReadArguments(headers, /^[\w$\s]*\(\s*(\)|[\w$]+\s*=)/);
}

/** Reads the source code, because `length` is also 0 for `(...all) => f(...all)` and `({ tenant } = {}) => ...`. */
function mayReadArguments(option: unknown, needsNone = /^[\w$\s]*\(\s*\)/): boolean {
  if (typeof option !== 'function') return false;
  const source = Function.prototype.toString.call(option);
  return option.length > 0 || !needsNone.test(source) || /\barguments\b|\[native code\]/.test(source);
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
