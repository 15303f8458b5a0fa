/**
 * Supports the `headers` functions that were written for earlier releases, which passed no argument. A function such as
 * `(token?: string) => ...` was valid, and must not get the scope as its token.
 */
import { type TaskScope, scopeFields } from '../../core/task/task-scope';
import type { McpAddress } from '../mcp/mcp-server';
import { mayReadArguments } from '../mcp/may-read-arguments';

type Headers = Readonly<Record<string, string>>;

/** Calls `headers` with the scope. If it uses the scope as text or as a header's value, it is called again without one. */
export async function callWithOrWithoutScope(
  headers: NonNullable<McpAddress['headers']>,
  scope: TaskScope,
): Promise<Headers> {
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

/** Returns false for a function such as `(token = KEY) => ...`, which must keep its default. */
export function takesScope(headers: McpAddress['headers']): boolean {
  return mayReadArguments(headers, /^[\w$\s]*\(\s*(\)|[\w$]+\s*=)/);
}
