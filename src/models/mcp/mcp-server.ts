/** Defines the configuration of an agent's MCP servers, and validates it. */
import type { AuthProvider, OAuthClientProvider } from '@modelcontextprotocol/client';
import type { Duration } from '@temporalio/common';
import { invalid } from '../../activities/definition/agent-fields';
import { durationMs, refuseUnknown } from '../../activities/definition/policy-fields';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ScopeFields } from '../../core/task/task-scope';
import { RESULT_BYTES } from '../tools/cut-bytes';
import { checkRights } from '../tools/model-tools';
import type { ToolRights } from '../tools/tool-types';

/**
 * Rights of an MCP tool. Without `effect` and `hints`, a tool with the server's
 * `readOnlyHint` may fail, repeat and overlap like a read, but it still asks after untrusted text.
 */
export type McpToolRights = Pick<
  ToolRights,
  'effect' | 'allowWritesAfterUntrusted' | 'approval' | 'trusted' | 'repeatable' | 'onFailure'
>;

interface CommonFields {
  /**
   * Tools to offer to the model, by their name on the server, each with its rights. `'all'` offers every tool
   * with the server's defaults.
   */
  readonly tools: 'all' | Readonly<Record<string, McpToolRights>>;
  /**
   * Hash of the tool descriptions, as shown in the decision `toolsOffered`. If the server's descriptions
   * change, the step fails with ToolsChanged. Default: descriptions may change.
   */
  readonly pinned?: string;
  /**
   * Accepts the server's hints: a tool with `readOnlyHint` has `effect: 'read'`, and one with `idempotentHint` is
   * `repeatable`. Your own rights override them, and `pinned` covers them. A read never asks after untrusted text, although
   * its input reaches the server. Default false.
   */
  readonly hints?: boolean;
  /** The default of `trusted` for the server's tools. Set it only if no stranger can write into their results. Default false. */
  readonly trusted?: boolean;
  /** The default of `repeatable` for the server's tools, as for a server that clicks through web pages. Default false. */
  readonly repeatable?: boolean;
  /** The default of `onFailure` for the server's tools. Default `fail`. */
  readonly onFailure?: 'fail' | 'return';
  /**
   * True if the server keeps no state between calls, so that all tasks and tenants can share one process or session.
   * Default false: a session belongs to one task or thread, and to one running step at a time.
   */
  readonly shared?: boolean;
  /** Timeout per call. Default 1 minute; 1 ms to 1 hour. */
  readonly timeout?: Duration;
  /**
   * Maximum size of a result's text in bytes. The rest is cut off. A result also keeps up to 20 pictures, with 16 MiB of
   * base64 in total. Default 262,144; 1,024 to 1,048,576.
   */
  readonly maxResultBytes?: number;
}

/** A program that speaks MCP on its standard input and output. */
export interface McpProgram extends CommonFields {
  readonly command: string;
  /** Arguments, which must not contain secrets. Default: none. */
  readonly args?: readonly string[];
  /**
   * Environment variables, treated as secrets. From the worker's environment, the program gets only PATH and
   * HOME. Default: none.
   */
  readonly env?: Readonly<Record<string, string>>;
  /** Working directory. Default: that of the worker. */
  readonly cwd?: string;
}

/** The class of `dpop` has private fields, so its types for ES modules and for CommonJS are incompatible. */
type PortableOAuthProvider = Omit<OAuthClientProvider, 'dpop'> & { dpop?(): unknown };

type TokenProvider = AuthProvider | PortableOAuthProvider;

/**
 * A server that speaks MCP over HTTP (Streamable HTTP). If `headers` or `authProvider` is a function with a
 * parameter, only steps with the same `context` and `tenant` share a connection.
 */
export interface McpAddress extends CommonFields {
  /** An http or https URL. */
  readonly url: string;
  /**
   * Returns headers for a request. Called for each request, with the step's `context` and `tenant`. The values
   * are treated as secrets. Default: none.
   *
   * @example
   * headers: async ({ context }) => ({ Authorization: `Bearer ${await loadToken(context.user.id)}` })
   */
  readonly headers?: (
    scope: ScopeFields,
  ) => Readonly<Record<string, string>> | Promise<Readonly<Record<string, string>>>;
  /**
   * Supplies and renews the tokens of a server that needs OAuth. Tokens are treated as secrets. If the server
   * needs an interactive login, the step fails with ConfigInvalid. A function returns the provider for the
   * step's `context` and `tenant`, and is called once per connection. Default: none.
   */
  readonly authProvider?: TokenProvider | ((scope: ScopeFields) => TokenProvider | Promise<TokenProvider>);
}

export type McpServer = McpProgram | McpAddress;

/** MCP servers by name. */
export type McpServers = Readonly<Record<string, McpServer>>;

const COMMON = [
  'tools',
  'pinned',
  'shared',
  'hints',
  'trusted',
  'repeatable',
  'onFailure',
  'timeout',
  'maxResultBytes',
] satisfies (keyof CommonFields)[];
const PROGRAM = [...COMMON, 'command', 'args', 'env', 'cwd'] satisfies (keyof McpProgram)[];
const ADDRESS = [...COMMON, 'url', 'headers', 'authProvider'] satisfies (keyof McpAddress)[];
const RIGHTS = [
  'effect',
  'allowWritesAfterUntrusted',
  'approval',
  'trusted',
  'repeatable',
  'onFailure',
] satisfies (keyof McpToolRights)[];

export const AUTH_PROVIDERS =
  'an object with the method `token`, or an OAuthClientProvider of the MCP client';

const NAME = /^[A-Za-z0-9_-]{1,32}$/;
const TIMEOUT_MILLISECONDS = 60_000;
const TIMEOUT_MAXIMUM_MILLISECONDS = 3_600_000;
const RESULT_BYTES_RANGE = [1024, 1024 * 1024] as const;

/** Returns the timeout per call in ms. */
export function timeoutOf({ timeout }: McpServer): number {
  return timeout === undefined ? TIMEOUT_MILLISECONDS : durationMs(timeout);
}

/** Returns true if each session of `server` is a local process. */
export function needsOwnProcess(server: McpServer): boolean {
  return 'command' in server && server.shared !== true;
}

export function resultBytesOf({ maxResultBytes = RESULT_BYTES }: McpServer): number {
  return maxResultBytes;
}

/**
 * Validates the MCP servers of an agent. Throws ConfigInvalid for an invalid value and PolicyInvalid for an
 * unknown field. Messages contain no secrets.
 */
export function checkServers(agent: string, servers: McpServers): void {
  if (!isRecord(servers)) throw invalid(agent, 'mcp', 'an object of servers by name', typeof servers);
  for (const [name, server] of Object.entries(servers)) {
    const of = `mcp.${name}`;
    if (!NAME.test(name))
      throw invalid(agent, 'mcp', 'an object whose names have 1 to 32 characters of A-Z a-z 0-9 _ -', name);
    const given: unknown = server;
    if (!isRecord(given) || 'command' in given === 'url' in given) {
      throw invalid(agent, of, '{ command, tools } or { url, tools }', typeof server);
    }
    if ('command' in server) checkProgram(agent, of, server);
    else checkAddress(agent, of, server);
    checkCommon(agent, of, server);
  }
}

function checkProgram(agent: string, of: string, server: McpProgram): void {
  refuseUnknown(agent, of, server, PROGRAM);
  const { command, args = [], env = {}, cwd } = server;
  if (!isText(command)) throw invalid(agent, `${of}.command`, 'a non-empty string', typeof command);
  if (!Array.isArray(args) || !args.every((one) => typeof one === 'string')) {
    throw invalid(agent, `${of}.args`, 'a list of strings', typeof args);
  }
  if (!isRecord(env)) throw invalid(agent, `${of}.env`, 'an object with strings as values', typeof env);
  const wrong = Object.entries(env).find(([, value]) => typeof value !== 'string');
  if (wrong !== undefined) throw invalid(agent, `${of}.env.${wrong[0]}`, 'a string', typeof wrong[1]);
  if (cwd !== undefined && !isText(cwd)) throw invalid(agent, `${of}.cwd`, 'a folder', typeof cwd);
}

function checkAddress(agent: string, of: string, server: McpAddress): void {
  refuseUnknown(agent, of, server, ADDRESS);
  const { url, headers, authProvider } = server;
  // Leave the URL out of the message, since it may contain a secret.
  if (typeof url !== 'string' || !/^https?:\/\//i.test(url) || !URL.canParse(url)) {
    throw invalid(agent, `${of}.url`, 'an http or https URL', typeof url);
  }
  if (headers !== undefined && typeof headers !== 'function') {
    throw invalid(agent, `${of}.headers`, 'a function that returns headers', typeof headers);
  }
  if (authProvider !== undefined && typeof authProvider !== 'function' && !isAuthProvider(authProvider)) {
    const expected = `${AUTH_PROVIDERS}, or a function that returns one`;
    throw invalid(agent, `${of}.authProvider`, expected, typeof authProvider);
  }
}

export function isAuthProvider(value: unknown): boolean {
  const has = (method: string): boolean => isRecord(value) && typeof value[method] === 'function';
  return has('token') || (has('tokens') && has('clientInformation'));
}

function checkCommon(agent: string, of: string, server: McpServer): void {
  const { tools, pinned, shared = false, hints = false, trusted, repeatable, onFailure } = server;
  checkRights(agent, of, omitUndefined({ trusted, repeatable, onFailure }));
  if (tools !== 'all' && (!isRecord(tools) || Object.keys(tools).length === 0)) {
    throw invalid(
      agent,
      `${of}.tools`,
      "'all', or an object with the rights of each tool by its name",
      tools,
    );
  }
  if (tools !== 'all') {
    for (const [name, rights] of Object.entries(tools)) {
      if (!isRecord(rights)) throw invalid(agent, `${of}.tools.${name}`, "{ effect: 'read' } or {}", rights);
      refuseUnknown(agent, `${of}.tools.${name}`, rights, RIGHTS);
      checkRights(agent, `${of}.tools.${name}`, rights);
    }
  }
  if (pinned !== undefined && !isText(pinned))
    throw invalid(agent, `${of}.pinned`, 'a non-empty string', pinned);
  if (typeof shared !== 'boolean') throw invalid(agent, `${of}.shared`, 'true or false', shared);
  if (typeof hints !== 'boolean') throw invalid(agent, `${of}.hints`, 'true or false', hints);
  const timeout = timeoutOf(server);
  if (!(timeout >= 1 && timeout <= TIMEOUT_MAXIMUM_MILLISECONDS)) {
    throw invalid(agent, `${of}.timeout`, '1 ms to 1 hour', server.timeout);
  }
  const bytes = resultBytesOf(server);
  const [least, most] = RESULT_BYTES_RANGE;
  if (!Number.isInteger(bytes) || bytes < least || bytes > most) {
    throw invalid(agent, `${of}.maxResultBytes`, `a whole number from ${least} to ${most}`, bytes);
  }
}

function isText(value: unknown): boolean {
  return typeof value === 'string' && value.trim() !== '';
}
