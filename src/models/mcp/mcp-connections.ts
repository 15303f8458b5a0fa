/**
 * Opens, shares and closes connections to MCP servers.
 *
 * 1. All agents of a process share one connection per server. The first call opens it. If the credentials may
 *    depend on the user, there is one connection per server and scope (context and tenant). A connection never
 *    changes its scope.
 * 2. After a connection failed, new calls open another one. Calls that are in progress continue on the old
 *    connection.
 * 3. A connection without calls is closed after a minute. Server programs end with the process at the latest.
 * 4. Errors never contain secrets.
 * 5. At most 256 connections of users stay open without calls. The least recently used one is closed first.
 * 6. A request is sent again only if the server has refused it because its session had ended.
 */
import { optionalPackage } from '../../util/optional-package';
import { orAborted } from '../../core/time/or-aborted';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { canonicalJson, valueAt } from '../../core/values/json';
import { failureInfo } from '../../core/errors/failure-info';
import { lastCharacters, oneLine } from '../../core/text/one-line';
import { Secrets } from '../../core/text/secrets';
import { type TaskScope, scopeFields } from '../../core/task/task-scope';
import type { ArtifactStore } from '../../storage/artifact-store';
import { HIDDEN, OAuthWatch } from './mcp-oauth';
import { findSystemCode, reportMcpAnswer, reportMcpFailure } from './mcp-outages';
import { dependsOnScope, loadAuthProvider, loadHeaders } from './mcp-scope';
import type { McpAddress, McpProgram, McpServer } from './mcp-server';
import { omitUndefined } from '../../core/values/omit-undefined';
import { digest } from '../../util/digest';

const IDLE_MILLISECONDS = 60_000;
/** More than a worker's 100 concurrent steps, whose connections are idle during model calls. */
const IDLE_SCOPED_MAXIMUM = 256;
const SESSION_END_MILLISECONDS = 10_000;
/** Starting a program may include its download. */
const OPENING_MILLISECONDS = 60_000;
/** Maximum size of one HTTP response. For programs, the MCP client has its own limit of 10 MB. */
const RESPONSE_MAXIMUM_BYTES = 16 * 1024 * 1024;
const SAID_MAXIMUM_LENGTH = 2000;
const MESSAGE_MAXIMUM_LENGTH = 500;
const PACKAGE = '@modelcontextprotocol/client';

const load = () => import('@modelcontextprotocol/client');
type Client = InstanceType<Awaited<ReturnType<typeof load>>['Client']>;

interface Connection {
  readonly key: string;
  /** Undefined if all users share the connection. */
  readonly scope: TaskScope | undefined;
  readonly opening: Promise<Client>;
  readonly secrets: Secrets;
  /** Present if the server has an `authProvider`. */
  readonly oauth: OAuthWatch | undefined;
  users: number;
  failed: boolean;
  timer?: NodeJS.Timeout;
}

/** The step that uses a connection. Workers agree through `artifacts` on who renews a token. */
export type McpCaller = TaskScope & { readonly artifacts?: ArtifactStore };

/** Passed to the function that uses a connection. */
export interface McpUse {
  readonly client: Client;
  readonly secrets: Secrets;
}

/** The server has refused a request without running it, because it no longer knows the session. */
class SessionEnded extends Error {}

export class McpConnections {
  private readonly open = new Map<string, Connection>();
  /** Idle connections that have a scope, the least recently used first. */
  private readonly idleScoped = new Set<Connection>();
  private readonly programs = new Set<number>();
  private readonly closing = new Set<Promise<void>>();
  private readonly endPrograms = (): void => {
    for (const pid of this.programs) endProcess(pid);
  };

  /** `idle`: time in ms after which an unused connection is closed. */
  constructor(
    private readonly idle = IDLE_MILLISECONDS,
    private readonly idleScopedMaximum = IDLE_SCOPED_MAXIMUM,
  ) {}

  /**
   * Runs `work` with a connection to `server` for `scope`, and returns its result. Throws ToolsUnavailable if
   * the server cannot be reached, ConfigInvalid if the MCP client is not installed or the server needs a login,
   * the reason of `signal` if it aborts, and otherwise an Error with the message of the failure.
   */
  async use<Result>(
    name: string,
    server: McpServer,
    scope: McpCaller,
    signal: AbortSignal,
    work: (use: McpUse) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await this.useOnce(name, server, scope, signal, work);
    } catch (error) {
      if (!(error instanceof SessionEnded)) throw error;
      return this.useOnce(name, server, scope, signal, work);
    }
  }

  private async useOnce<Result>(
    name: string,
    server: McpServer,
    scope: McpCaller,
    signal: AbortSignal,
    work: (use: McpUse) => Promise<Result>,
  ): Promise<Result> {
    signal.throwIfAborted();
    const connection = this.connectionTo(
      name,
      server,
      dependsOnScope(server) ? scopeFields(scope) : undefined,
    );
    if (connection.oauth !== undefined) connection.oauth.locks = scope.artifacts;
    connection.users += 1;
    this.idleScoped.delete(connection);
    clearTimeout(connection.timer);
    try {
      const client = await orAborted(connection.opening, signal);
      const result = await work({ client, secrets: connection.secrets }).catch((error: unknown) => {
        signal.throwIfAborted();
        if (isAnswer(error)) reportMcpAnswer(name);
        else {
          this.retire(connection);
          reportMcpFailure(name, { error, isShared: connection.scope === undefined });
        }
        throw (
          loginFailure(error, name, connection.oauth) ?? callFailure(error, name, client, connection.secrets)
        );
      });
      reportMcpAnswer(name);
      return result;
    } finally {
      connection.users -= 1;
      this.rest(connection);
    }
  }

  /** Closes all connections. The next call opens a new one. */
  async close(): Promise<void> {
    for (const connection of this.open.values()) this.shut(connection);
    await Promise.all(this.closing);
  }

  private connectionTo(name: string, server: McpServer, scope: TaskScope | undefined): Connection {
    const key = keyOf(server, scope);
    const standing = this.open.get(key);
    if (standing !== undefined) return standing;
    const secrets = secretsOf(server);
    const said = { text: '' };
    const oauth = 'url' in server && server.authProvider !== undefined ? new OAuthWatch(secrets) : undefined;
    const opening = this.connect(name, server, { scope, secrets, oauth }, said, () =>
      this.retire(connection),
    );
    const connection: Connection = {
      key,
      scope,
      opening: opening.catch((error: unknown) => {
        this.retire(connection);
        const unopened = loginFailure(error, name, oauth) ?? unavailable(error, name, secrets, said.text);
        reportMcpFailure(name, { error, isShared: scope === undefined, unopened });
        throw unopened;
      }),
      secrets,
      oauth,
      users: 0,
      failed: false,
    };
    connection.opening.catch(() => undefined);
    this.open.set(key, connection);
    return connection;
  }

  private async connect(
    name: string,
    server: McpServer,
    { scope = {}, secrets, oauth }: Pick<Connection, 'scope' | 'secrets' | 'oauth'>,
    said: { text: string },
    onClose: () => void,
  ): Promise<Client> {
    const found = await optionalPackage(PACKAGE, load);
    if (found.kind === 'skipped') {
      throw new CadreError(
        'ConfigInvalid',
        `MCP servers need the package ${PACKAGE}: npm install ${PACKAGE}`,
      );
    }
    const { Client, StreamableHTTPClientTransport } = found.module;
    // All programs support the older handshake. Some exit if another message comes first.
    const era = 'url' in server ? ({ mode: 'auto' } as const) : ({ mode: 'legacy' } as const);
    const client = new Client({ name: 'cadre', version: '1' }, { versionNegotiation: era });
    const provider =
      'url' in server ? await loadAuthProvider(name, server, scope, OPENING_MILLISECONDS) : undefined;
    const transport =
      'url' in server
        ? new StreamableHTTPClientTransport(new URL(server.url), {
            fetch: fetchWith(server, scope, secrets, oauth),
            ...omitUndefined({ authProvider: provider && oauth?.watchProvider(provider) }),
          })
        : await this.program(server, secrets, said);
    // oxlint-disable-next-line unicorn/prefer-add-event-listener -- the client has no such method.
    client.onclose = onClose;
    try {
      await client.connect(transport, { timeout: OPENING_MILLISECONDS });
      return client;
    } catch (error) {
      await client.close().catch(() => undefined);
      throw error;
    }
  }

  /** Creates the transport of a program and tracks its process id while it runs. */
  private async program(
    { command, args = [], env = {}, cwd }: McpProgram,
    secrets: Secrets,
    said: { text: string },
  ) {
    // oxlint-disable-next-line eslint/no-restricted-imports -- a package, not our folder `client`.
    const { StdioClientTransport, DEFAULT_INHERITED_ENV_VARS } = await import(
      '@modelcontextprotocol/client/stdio'
    );
    const { programs, endPrograms } = this;
    class Program extends StdioClientTransport {
      override async start(): Promise<void> {
        await super.start();
        const { pid } = this;
        if (pid === null) return;
        if (programs.size === 0) process.once('exit', endPrograms);
        programs.add(pid);
        const ended = this.onclose;
        // oxlint-disable-next-line unicorn/prefer-add-event-listener -- a transport has no such method.
        this.onclose = () => {
          programs.delete(pid);
          if (programs.size === 0) process.off('exit', endPrograms);
          ended?.();
        };
      }
    }
    const program = new Program({
      command,
      args: [...args],
      env: { ...withoutInherited(DEFAULT_INHERITED_ENV_VARS), ...env },
      stderr: 'pipe',
      ...omitUndefined({ cwd }),
    });
    program.stderr?.on('data', (chunk: Buffer) => {
      // Hide secrets before truncating, since a truncated secret would not be recognised.
      said.text = lastCharacters(secrets.hide(said.text + chunk.toString()), SAID_MAXIMUM_LENGTH);
    });
    return program;
  }

  /** Stops new calls from using the connection. */
  private retire(connection: Connection): void {
    connection.failed = true;
    if (this.open.get(connection.key) === connection) this.open.delete(connection.key);
  }

  private rest(connection: Connection): void {
    if (connection.users > 0) return;
    if (connection.failed) return this.shut(connection);
    connection.timer = setTimeout(() => this.shut(connection), this.idle);
    connection.timer.unref();
    if (connection.scope !== undefined) this.idleScoped.add(connection);
    const [oldest] = this.idleScoped;
    if (oldest !== undefined && this.idleScoped.size > this.idleScopedMaximum) this.shut(oldest);
  }

  private shut(connection: Connection): void {
    clearTimeout(connection.timer);
    this.idleScoped.delete(connection);
    this.retire(connection);
    const closed = connection.opening
      .then(async (client) => {
        if (connection.scope !== undefined) await endSession(client);
        await client.close();
      })
      .catch(() => undefined)
      .finally(() => this.closing.delete(closed));
    this.closing.add(closed);
  }
}

/** MCP connections of this process. */
export const CONNECTIONS = new McpConnections();

/**
 * Closes all connections to MCP servers. Without this call, they close after a minute without use, or when
 * the process exits.
 */
export function closeMcpServers(): Promise<void> {
  return CONNECTIONS.close();
}

/**
 * Numbers of the `headers` functions and auth providers, which identify them in the key of a connection. Two
 * servers with the same URL share a connection only if they also share both of these.
 */
const NUMBERS = new WeakMap<object, number>();
let lastNumber = 0;

function keyOf(server: McpServer, scope: TaskScope | undefined): string {
  if ('url' in server) {
    return canonicalJson([
      server.url,
      numberOf(server.headers),
      numberOf(server.authProvider),
      scope ?? null,
    ]);
  }
  const { command, args = [], env = {}, cwd = '' } = server;
  return digest(canonicalJson([command, args, env, cwd]));
}

function numberOf(option: object | undefined): number {
  if (option === undefined) return 0;
  const known = NUMBERS.get(option);
  if (known !== undefined) return known;
  NUMBERS.set(option, (lastNumber += 1));
  return lastNumber;
}

/** Asks the server to end the session, if there is one. Otherwise it would keep one for each past user. */
async function endSession({ transport }: Client): Promise<void> {
  const { StreamableHTTPClientTransport } = await load();
  if (!(transport instanceof StreamableHTTPClientTransport)) return;
  await orAborted(transport.terminateSession(), AbortSignal.timeout(SESSION_END_MILLISECONDS)).catch(
    () => undefined,
  );
}

function secretsOf(server: McpServer): Secrets {
  const secrets = new Secrets();
  if ('url' in server) {
    const { password, searchParams, search } = new URL(server.url);
    for (const secret of [password, decodeURIComponent(password), search, ...searchParams.values()]) {
      secrets.addParts(secret, HIDDEN);
    }
  } else for (const value of Object.values(server.env ?? {})) secrets.addParts(value, HIDDEN);
  return secrets;
}

/**
 * Returns the variables that the program must not inherit. The MCP client passes on more than PATH and HOME.
 * On Windows nothing is removed, since programs need those variables to start.
 */
function withoutInherited(inherited: readonly string[]): Record<string, string> {
  if (process.platform === 'win32') return {};
  const kept = ['PATH', 'HOME'];
  const left = inherited.filter((name) => !kept.includes(name)).map((name) => [name, undefined]);
  // Node omits undefined variables, which the client's type does not allow.
  return Object.fromEntries(left) as Record<string, string>;
}

function fetchWith(
  server: McpAddress,
  scope: TaskScope,
  secrets: Secrets,
  oauth: OAuthWatch | undefined,
): typeof fetch {
  return async (url, init) => {
    const headers = new Headers(init?.headers);
    const send = async (): Promise<Response> => bounded(await fetch(url, { ...init, headers }));
    oauth?.readHeaders(headers);
    if (oauth !== undefined) {
      // The authorization server does not get the headers of the MCP server.
      const target = new URL(url instanceof Request ? url.url : url);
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

/**
 * Returns true for an error that the server sent by JSON-RPC, which means that the connection works. Such
 * errors have a number as their code. Errors of the MCP client have a string.
 */
function isAnswer(error: unknown): boolean {
  if (!(error instanceof Error) || error.name === 'AbortError') return false;
  return typeof (error as { code?: unknown }).code === 'number';
}

/** Returns the HTTP status with which the server has refused a request. */
function refusingStatus(error: unknown): number | undefined {
  const status = valueAt(error, ['data', 'status']);
  // A gateway may report a timeout (408) or a closed connection (499) after the call has started.
  const isRefusing = typeof status === 'number' && status >= 400 && status < 499 && status !== 408;
  return isRefusing && !isAnswer(error) ? status : undefined;
}

/** Returns the failure of the step if the server refuses the credentials. */
function loginFailure(error: unknown, name: string, oauth: OAuthWatch | undefined): CadreError | undefined {
  if (oauth !== undefined) return oauth.failure(error, name);
  if (refusingStatus(error) !== 401) return undefined;
  return new CadreError(
    'ConfigInvalid',
    `The MCP server "${name}" refused the login (401). Give \`mcp.${name}\` valid credentials in \`headers\` or \`authProvider\`, and resume the task`,
  );
}

/** Returns the error that the model gets. */
function callFailure(error: unknown, name: string, { transport }: Client, secrets: Secrets): Error {
  const said = oneLine(secrets.hide(failureInfo(error).message), MESSAGE_MAXIMUM_LENGTH);
  if (isAnswer(error)) return new Error(said);
  const status = refusingStatus(error);
  if (status === undefined) {
    return new Error(
      `The MCP server "${name}" did not answer: ${said}. It is not known whether the call had an effect.`,
    );
  }
  const refused = `The MCP server "${name}" refused the request with status ${status}: ${said}`;
  // The specification requires 404 for an unknown session, but many servers send 400.
  const isUnknown = status === 404 || (status === 400 && /session/i.test(said));
  return isUnknown && transport?.sessionId !== undefined ? new SessionEnded(refused) : new Error(refused);
}

/** Creates the ToolsUnavailable error. Omits `cause`, which may contain the request with its secrets. */
function unavailable(error: unknown, name: string, secrets: Secrets, said: string): CadreError {
  // The MCP client wraps errors that `fetch` throws during the handshake.
  const own = [error, valueAt(error, ['cause']), valueAt(error, ['data', 'cause'])].find(isCadreError);
  if (own !== undefined) return own;
  const { message } = failureInfo(error);
  const code = findSystemCode(error) ?? '';
  const problem = message.includes(code) ? message : `${message} (${code})`;
  const all = secrets.hide(said === '' ? problem : `${problem}; its output: ${said}`);
  const words = oneLine(all, MESSAGE_MAXIMUM_LENGTH);
  return new CadreError('ToolsUnavailable', `The MCP server "${name}" cannot be reached: ${words}`);
}

function endProcess(pid: number): void {
  try {
    process.kill(pid);
  } catch {
    // The process has already exited.
  }
}
