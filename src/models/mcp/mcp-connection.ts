/**
 * One connection to an MCP server.
 *
 * 1. It never changes its scope, so it never sends the credentials of another user.
 * 2. A session ends only if the server has ended it or has refused the login. A timeout or a 429 keeps it.
 * 3. Errors never contain secrets.
 */
import { CadreError } from '../../core/errors/failures';
import type { TaskScope } from '../../core/task/task-scope';
import type { Secrets } from '../../core/text/secrets';
import { orAborted } from '../../core/time/or-aborted';
import type { ArtifactStore } from '../../storage/artifact-store';
import { optionalPackage } from '../../util/optional-package';
import { SessionEnded, callFailure, isAnswer, loginFailure, openingFailure } from './mcp-failures';
import { OAuthWatch } from './mcp-oauth';
import { reportMcpAnswer, reportMcpFailure } from './mcp-outages';
import type { McpServer } from './mcp-server';
import {
  OPENING_MILLISECONDS,
  collectSecrets,
  makeHttpTransport,
  makeProgramTransport,
} from './mcp-transports';

const SESSION_END_MILLISECONDS = 10_000;
const PACKAGE = '@modelcontextprotocol/client';

const load = () => import('@modelcontextprotocol/client');
type Client = InstanceType<Awaited<ReturnType<typeof load>>['Client']>;

/** Passed to the function that uses a connection. */
export interface McpUse {
  readonly client: Client;
  readonly secrets: Secrets;
  readonly connection: McpConnection;
}

export class McpConnection {
  /** Rejects with ToolsUnavailable or ConfigInvalid. */
  readonly opening: Promise<Client>;
  /** True if the server may keep state for this connection. An HTTP server shows that in its handshake. */
  hasSession: boolean;
  /** True if new calls need another connection. Calls that are in progress continue on this one. */
  isRetired = false;
  /** The ids of the tool calls that were sent in this session. */
  readonly toolCalls = new Set<string>();
  private readonly secrets: Secrets;
  private readonly oauth: OAuthWatch | undefined;

  /** `scope`: undefined if all users have the same credentials. The connection opens when `ready` resolves. */
  constructor(
    name: string,
    readonly server: McpServer,
    private readonly scope: TaskScope | undefined,
    ready: Promise<unknown> | undefined,
  ) {
    this.hasSession = server.shared !== true;
    this.secrets = collectSecrets(server);
    if ('url' in server && server.authProvider !== undefined) this.oauth = new OAuthWatch(this.secrets);
    const stderr = { text: '' };
    this.opening = this.connect(name, stderr, ready).catch((error: unknown) => {
      this.isRetired = true;
      const unopened =
        loginFailure(error, name, this.oauth) ?? openingFailure(error, name, this.secrets, stderr.text);
      reportMcpFailure(name, { error, isShared: scope === undefined, unopened });
      throw unopened;
    });
    this.opening.catch(() => undefined);
  }

  /** Waits for the handshake. Workers agree through `locks` on who renews a token. */
  open(signal: AbortSignal, locks: ArtifactStore | undefined): Promise<Client> {
    if (this.oauth !== undefined) this.oauth.locks = locks;
    return orAborted(this.opening, signal);
  }

  /** Runs `work`, and converts the errors of the MCP client. */
  async run<Result>(
    name: string,
    client: Client,
    signal: AbortSignal,
    work: (use: McpUse) => Promise<Result>,
  ): Promise<Result> {
    const { secrets } = this;
    try {
      const result = await work({ client, secrets, connection: this });
      reportMcpAnswer(name);
      return result;
    } catch (error) {
      signal.throwIfAborted();
      if (isAnswer(error)) reportMcpAnswer(name);
      else reportMcpFailure(name, { error, isShared: this.scope === undefined });
      const refusedLogin = loginFailure(error, name, this.oauth);
      const failure =
        refusedLogin ?? callFailure(error, name, client.transport?.sessionId !== undefined, secrets);
      const isLost = refusedLogin?.type === 'ConfigInvalid' || failure instanceof SessionEnded;
      // Without a session, a new connection loses nothing, and it may reach a server that has been updated.
      if (isLost || (!this.hasSession && !isAnswer(error))) this.isRetired = true;
      throw failure;
    }
  }

  /** Ends the session, or stops the program. Never rejects. */
  async close(): Promise<void> {
    this.isRetired = true;
    const client = await this.opening.catch(() => undefined);
    if (client === undefined) return;
    await endSession(client).catch(() => undefined);
    await client.close().catch(() => undefined);
  }

  private async connect(
    name: string,
    stderr: { text: string },
    ready: Promise<unknown> | undefined,
  ): Promise<Client> {
    const { server, scope = {}, secrets, oauth } = this;
    const found = await optionalPackage(PACKAGE, load);
    if (found.kind === 'skipped') {
      throw new CadreError(
        'ConfigInvalid',
        `MCP servers need the package ${PACKAGE}: npm install ${PACKAGE}`,
      );
    }
    await ready;
    // All programs support the older handshake. Some exit if another message comes first.
    const era = 'url' in server ? ({ mode: 'auto' } as const) : ({ mode: 'legacy' } as const);
    const client = new found.module.Client({ name: 'cadre', version: '1' }, { versionNegotiation: era });
    const transport =
      'url' in server
        ? await makeHttpTransport(name, server, scope, secrets, oauth)
        : await makeProgramTransport(server, secrets, stderr);
    // oxlint-disable-next-line unicorn/prefer-add-event-listener -- the client has no such method.
    client.onclose = () => {
      this.isRetired = true;
    };
    try {
      await client.connect(transport, { timeout: OPENING_MILLISECONDS });
    } catch (error) {
      await client.close().catch(() => undefined);
      throw error;
    }
    if ('url' in server && transport.sessionId === undefined) this.hasSession = false;
    return client;
  }
}

/** Asks an HTTP server to end the session, if there is one. */
async function endSession({ transport }: Client): Promise<void> {
  const { StreamableHTTPClientTransport } = await load();
  if (transport instanceof StreamableHTTPClientTransport)
    await orAborted(transport.terminateSession(), AbortSignal.timeout(SESSION_END_MILLISECONDS));
}
