/** Reads the configuration and connects to the server, for all commands. */
// Loaded before the configuration, so that a missing SDK is not reported as an error of that file.
// oxlint-disable-next-line import/no-unassigned-import
import '@temporalio/common';
import { Client, Connection } from '@temporalio/client';
import {
  type ResolvedConnection,
  connect,
  isDown,
  resolveConnection,
  withConnectionPlugins,
} from '../client/connection/connection';
import { hasAttentionAttribute } from '../client/task/attention-attribute';
import { CadreClient } from '../assembly/cadre-client';
import { isCadreError } from '../core/errors/failures';
import { validName } from '../core/naming/names';
import { cacheFolder, dataFolder } from '../storage/folders';
import { type LoadedConfig, importConfig } from '../assembly/config';
import {
  type FindServerOptions,
  type TemporalServer,
  findListeners,
  findOrStartServer,
  findRunningServer,
  recordedWebUi,
} from '../workers/local-server/find-server';
import { type CommonFlags, connectionFlags } from './options/connection-options';
import type { Output } from './output';
import { omitUndefined } from '../core/values/omit-undefined';
import { type TemporalExtensions, extensionsIn } from '../storage/temporal-extensions';

export interface Session {
  readonly client: CadreClient;
  readonly config: LoadedConfig;
  readonly at: { readonly address: string; readonly namespace: string; readonly uiUrl?: string | undefined };
  /** Present if the command would start a server. */
  readonly server?: TemporalServer;
  /** Closes the connection. */
  close(): Promise<void>;
}

/** Returns the configuration, with the values of the options. Throws ConfigInvalid, NameInvalid. */
export async function configOf(flags: CommonFlags): Promise<LoadedConfig> {
  const config = await importConfig(flags.config);
  if (flags.cadre === undefined) return config;
  // Copying the object would load the agents, which most commands do not need.
  return Object.create(config, {
    cadre: { value: validName('cadre', flags.cadre), enumerable: true },
  }) as LoadedConfig;
}

/**
 * Returns the server from the options, the environment or a profile. If none is configured, returns the one
 * that runs on this machine.
 */
export async function locateServer(flags: CommonFlags): Promise<ResolvedConnection & { uiUrl?: string }> {
  const to = resolveConnection(connectionFlags(flags));
  if (to.configured) return withWebUi(to);
  const running = await findRunningServer({ dataFolder: dataFolder() });
  if (running === undefined) return to;
  const { address, uiUrl } = running;
  return { ...to, address, ...omitUndefined({ uiUrl }) };
}

/** Time limit in ms for a program on this machine to answer as a Temporal server. */
const LOCAL_TIME_LIMIT = 3000;

/**
 * Connects to the server that {@link locateServer} would return, but needs one connection less. Throws
 * ServerUnreachable.
 */
export async function connectToServer(
  flags: CommonFlags,
  extensions: TemporalExtensions = {},
): Promise<{ at: ResolvedConnection & { uiUrl?: string | undefined }; temporal: Client }> {
  const to = withConnectionPlugins(resolveConnection(connectionFlags(flags)), extensions);
  const listeners = to.configured ? [] : await findListeners({ dataFolder: dataFolder() });
  for (const listener of listeners) {
    const at = { ...to, ...listener };
    // If there is no answer, the listener is another program.
    const temporal = await connect(at, LOCAL_TIME_LIMIT).catch(() => undefined);
    if (temporal !== undefined) return { at, temporal };
  }
  return { at: await withWebUi(to), temporal: await connect(to) };
}

async function withWebUi(to: ResolvedConnection): Promise<ResolvedConnection & { uiUrl?: string }> {
  const uiUrl = await recordedWebUi(to.address, dataFolder());
  return uiUrl === undefined ? to : { ...to, uiUrl };
}

/** Without a configuration and `--cadre`, a command has no team whose record it could check. */
export function namesTeam(config: LoadedConfig, flags: CommonFlags): boolean {
  return config.file !== undefined || flags.cadre !== undefined;
}

/** Returns the client of a command. */
export function createClient(temporal: Client, config: LoadedConfig, flags: CommonFlags): CadreClient {
  const ignoresRecord = !namesTeam(config, flags);
  return new CadreClient(temporal, { cadre: config.cadre, ignoresRecord, ...extensionsIn(config) });
}

/** Connects to the server that is configured or running. Throws ServerUnreachable. */
export async function openSession(flags: CommonFlags): Promise<Session & AsyncDisposable> {
  const config = await configOf(flags);
  const { at, temporal } = await connectToServer(flags, config);
  const client = createClient(temporal, config, flags);
  const close = (): Promise<void> => client.close();
  return { client, config, at, close, [Symbol.asyncDispose]: close };
}

/** Returns a client for commands that use only the artifact store. No server needs to run, but if one answers, the client checks the team's record. */
export async function openStoreClient(
  flags: CommonFlags,
): Promise<Pick<Session, 'client' | 'close'> & AsyncDisposable> {
  const config = await configOf(flags);
  const temporal = namesTeam(config, flags) ? await connectIfRunning(flags, config) : undefined;
  const client = temporal ? createClient(temporal, config, flags) : createOfflineClient(config, flags);
  const close = (): Promise<void> => client.close();
  return { client, close, [Symbol.asyncDispose]: close };
}

async function connectIfRunning(flags: CommonFlags, config: LoadedConfig): Promise<Client | undefined> {
  const to = resolveConnection(connectionFlags(flags));
  const isAbsent = to.configured
    ? await isDown(to)
    : (await findListeners({ dataFolder: dataFolder() })).length === 0;
  if (isAbsent) return undefined;
  try {
    return (await connectToServer(flags, config)).temporal;
  } catch (error) {
    if (isCadreError(error) && error.type === 'ServerUnreachable') return undefined;
    throw error;
  }
}

function createOfflineClient(config: LoadedConfig, flags: CommonFlags): CadreClient {
  const { address, namespace } = resolveConnection(connectionFlags(flags));
  const temporal = new Client({ connection: Connection.lazy({ address }), namespace });
  return new CadreClient(temporal, { cadre: config.cadre, ignoresRecord: true, ...extensionsIn(config) });
}

/** Connects to the server that is configured or running. If there is none, starts one. */
export async function openSessionWithServer(
  flags: CommonFlags,
  output: Output,
  signal?: AbortSignal,
): Promise<Session & { server: TemporalServer }> {
  const resolved = resolveConnection(connectionFlags(flags));
  const config = await configOf(flags);
  const to = withConnectionPlugins(resolved, config);
  const server = await startServer(to, output, signal);
  const at = { ...to, address: server.address, uiUrl: server.uiUrl };
  try {
    const client = createClient(await connect(at), config, flags);
    // Ask now, so that the start of a task does not have to wait for the answer.
    void hasAttentionAttribute(client.temporal);
    return { client, config, at, server, close: () => client.close() };
  } catch (error) {
    await server.stop();
    throw error;
  }
}

export function startServer(
  to: ReturnType<typeof resolveConnection>,
  output: Output,
  signal?: AbortSignal,
  more: Pick<FindServerOptions, 'port' | 'uiPort' | 'controller'> = {},
): Promise<TemporalServer> {
  return findOrStartServer({
    ...(to.configured ? { configured: to } : {}),
    dataFolder: dataFolder(),
    cacheFolder: cacheFolder(),
    say: (line) => output.line(line),
    ...omitUndefined({ signal }),
    ...more,
  });
}
