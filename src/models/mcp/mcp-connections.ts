/**
 * The pool of connections to MCP servers.
 *
 * 1. A session belongs to one task or thread, and to one running step at a time. See `session-lease.ts`.
 * 2. Steps share a connection without a session. If the credentials may depend on the user, they share it only if
 *    their scopes (context and tenant) are equal.
 * 3. An unused connection is closed after its idle time, or earlier if the pool is full.
 * 4. A request is sent again only if the server has refused it because its session had ended.
 */
import { type TaskScope, scopeFields } from '../../core/task/task-scope';
import { orAborted } from '../../core/time/or-aborted';
import { canonicalJson } from '../../core/values/json';
import type { ArtifactStore } from '../../storage/artifact-store';
import { digest } from '../../util/digest';
import { McpConnection, type McpUse } from './mcp-connection';
import { SessionEnded } from './mcp-failures';
import { dependsOnScope } from './mcp-scope';
import { type McpServer, needsOwnProcess } from './mcp-server';
import { PROGRAMS_MAXIMUM } from './program-limit';
import { type SessionHolder, SessionLease } from './session-lease';

export interface PoolLimits {
  /** Time in ms after which an unused connection is closed. */
  readonly idle: number;
  /** The idle time of a session that may wait for a person: that of a thread, or of an unfinished step. */
  readonly longIdle: number;
  /** Maximum number of unused HTTP connections. */
  readonly idleAddresses: number;
  /** Number of programs from which an unused one is stopped before another starts. */
  readonly programs: number;
}

const LIMITS: PoolLimits = {
  idle: 60_000,
  longIdle: 600_000,
  idleAddresses: 256,
  programs: PROGRAMS_MAXIMUM,
};

/** The user of a connection. Without `holder`, it holds a session only for one request. */
export interface McpCaller extends TaskScope {
  readonly artifacts?: ArtifactStore;
  readonly holder?: SessionHolder | undefined;
}

interface Entry {
  /** Identifies the server and its credentials. */
  readonly key: string;
  readonly connection: McpConnection;
  /** Applies only while the connection has a session. */
  readonly lease: SessionLease;
  /** Number of requests in progress. */
  users: number;
  timer?: NodeJS.Timeout;
}

export class McpConnections {
  /** The least recently used one comes first. */
  private readonly entries = new Set<Entry>();
  /** The first handshake with each HTTP server, while it runs. It shows whether steps can share the connection. */
  private readonly handshakes = new Map<string, Promise<unknown>>();
  private readonly closing = new Map<Entry, Promise<unknown>>();
  /** A call may still start after its agent has failed. It must not keep a session. */
  private readonly released = new WeakSet<SessionHolder>();
  private readonly limits: PoolLimits;

  constructor(limits: Partial<PoolLimits> = {}) {
    this.limits = { ...LIMITS, ...limits };
  }

  /**
   * Runs `work` with a connection to `server` for `caller`, and returns its result. Throws ToolsUnavailable if
   * the server cannot be reached, ConfigInvalid if the MCP client is not installed or the server needs a login,
   * the reason of `signal` if it aborts, and otherwise an Error with the message of the failure.
   */
  async use<Result>(
    name: string,
    server: McpServer,
    caller: McpCaller,
    signal: AbortSignal,
    work: (use: McpUse) => Promise<Result>,
  ): Promise<Result> {
    const holder = caller.holder ?? { owner: '', root: '', step: '', isInThread: false };
    const useOnce = (): Promise<Result> => this.useOnce(name, server, caller, holder, signal, work);
    try {
      return await useOnce();
    } catch (error) {
      if (!(error instanceof SessionEnded)) throw error;
      return await useOnce();
    } finally {
      if (caller.holder === undefined) this.release(holder, true);
      else if (this.released.has(holder)) this.release(holder, false);
    }
  }

  /** Takes the sessions of `holder` back. Unless its step `isFinished`, they stay reserved for that step. */
  release(holder: SessionHolder, isFinished: boolean): void {
    this.released.add(holder);
    for (const entry of [...this.entries].filter(({ lease }) => lease.holder === holder)) {
      entry.lease.release(isFinished);
      this.rest(entry);
    }
    if (!isFinished) return;
    for (const entry of [...this.entries].filter(({ lease }) => lease.isReservedFor(holder))) {
      entry.lease.endReservation(holder);
      this.rest(entry);
    }
  }

  /** Closes all connections. The next call opens a new one. */
  async close(): Promise<void> {
    for (const entry of this.entries) this.shut(entry);
    await Promise.all(this.closing.values());
  }

  private async useOnce<Result>(
    name: string,
    server: McpServer,
    caller: McpCaller,
    holder: SessionHolder,
    signal: AbortSignal,
    work: (use: McpUse) => Promise<Result>,
  ): Promise<Result> {
    const scope = dependsOnScope(server) ? scopeFields(caller) : undefined;
    const key = makeKey(server, scope);
    const handshake = this.handshakes.get(key);
    if (handshake !== undefined && this.find(key, holder) === undefined) await orAborted(handshake, signal);
    signal.throwIfAborted();
    const entry = this.find(key, holder) ?? this.add(key, name, server, scope, holder);
    const { connection } = entry;
    if (connection.hasSession) entry.lease.take(holder);
    entry.users += 1;
    clearTimeout(entry.timer);
    try {
      return await connection.run(name, await connection.open(signal, caller.artifacts), signal, work);
    } finally {
      entry.users -= 1;
      this.rest(entry);
    }
  }

  /** Returns the connection that `holder` should use, if the pool has one. */
  private find(key: string, holder: SessionHolder): Entry | undefined {
    const open = [...this.entries].filter((entry) => entry.key === key && !entry.connection.isRetired);
    const sessions = open.filter(({ connection }) => connection.hasSession);
    const free = sessions.filter((entry) => isIdle(entry) && entry.lease.isOpenTo(holder));
    return (
      sessions.find(({ lease }) => lease.holder === holder) ??
      free.findLast(({ lease }) => lease.isReservedFor(holder)) ??
      free.at(-1) ??
      open.find(({ connection }) => !connection.hasSession)
    );
  }

  private add(
    key: string,
    name: string,
    server: McpServer,
    scope: TaskScope | undefined,
    { owner }: SessionHolder,
  ): Entry {
    const ready = needsOwnProcess(server) ? this.makeRoomForProgram() : undefined;
    const connection = new McpConnection(name, server, scope, ready);
    const entry: Entry = { key, connection, lease: new SessionLease(owner), users: 0 };
    this.entries.add(entry);
    if ('url' in server && !this.handshakes.has(key)) {
      const handshake = connection.opening.finally(() => this.handshakes.delete(key));
      handshake.catch(() => undefined);
      this.handshakes.set(key, handshake);
    }
    return entry;
  }

  /** Stops unused programs beyond the limit. Resolves when one more may start. */
  private makeRoomForProgram(): Promise<unknown> {
    const isProgram = ({ connection }: Entry): boolean => needsOwnProcess(connection.server);
    const running = [...this.entries].filter(isProgram);
    const excess = running.length + 1 - this.limits.programs;
    this.evict(running, excess);
    const stopping = [...this.closing].filter(([entry]) => isProgram(entry)).map(([, closed]) => closed);
    return Promise.all(excess + stopping.length > 0 ? stopping : []);
  }

  /** Closes up to `count` unused connections. Those that are reserved for a step come last. */
  private evict(entries: readonly Entry[], count: number): void {
    const rank = ({ connection, lease }: Entry): number => Number(lease.isReserved && !connection.isRetired);
    const idle = entries.filter(isIdle).toSorted((a, b) => rank(a) - rank(b));
    for (const entry of idle.slice(0, Math.max(0, count))) this.shut(entry);
  }

  /** Starts the idle time of a connection, if it is unused. */
  private rest(entry: Entry): void {
    const { connection, lease } = entry;
    if (connection.isRetired && entry.users === 0) return this.shut(entry);
    if (!isIdle(entry) || !this.entries.delete(entry)) return;
    this.entries.add(entry);
    const { idle, longIdle, idleAddresses } = this.limits;
    clearTimeout(entry.timer);
    const isAwaited = connection.hasSession && (lease.isReserved || lease.isOfThread);
    entry.timer = setTimeout(() => this.shut(entry), isAwaited ? longIdle : idle).unref();
    const addresses = [...this.entries].filter((one) => 'url' in one.connection.server && isIdle(one));
    this.evict(addresses, addresses.length - idleAddresses);
  }

  private shut(entry: Entry): void {
    clearTimeout(entry.timer);
    if (!this.entries.delete(entry)) return;
    const closed = entry.connection.close().finally(() => this.closing.delete(entry));
    this.closing.set(entry, closed);
  }
}

function isIdle({ users, connection, lease }: Entry): boolean {
  return users === 0 && (!connection.hasSession || lease.holder === undefined);
}

/** MCP connections of this process. */
export const CONNECTIONS = new McpConnections();

/**
 * Closes all connections to MCP servers, and ends their sessions. Without this call, they close after their idle
 * time. Local servers end with the process at the latest.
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

function makeKey(server: McpServer, scope: TaskScope | undefined): string {
  const { shared = false } = server;
  if ('url' in server) {
    return canonicalJson([
      server.url,
      numberOf(server.headers),
      numberOf(server.authProvider),
      scope ?? null,
      shared,
    ]);
  }
  const { command, args = [], env = {}, cwd = '' } = server;
  return digest(canonicalJson([command, args, env, cwd, shared]));
}

function numberOf(option: object | undefined): number {
  if (option === undefined) return 0;
  const known = NUMBERS.get(option);
  if (known !== undefined) return known;
  NUMBERS.set(option, (lastNumber += 1));
  return lastNumber;
}
