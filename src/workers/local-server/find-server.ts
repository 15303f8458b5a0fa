import { rmSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type ResolvedConnection, connect } from '../../client/connection/connection';
import { isCadreError } from '../../core/errors/failures';
import { type EmbeddedServer, startEmbeddedServer } from './embedded-server';
import { withFileLock } from './file-lock';
import { pickPort } from './ports';
import { findWebUi, listens, probe } from './probe';
import { CONTROLLER_SERVER, type ControllerOptions, EMBEDDED_NAMESPACE } from './settings';
import { type BinaryOptions, fetchServerBinary } from './temporal-binary';
import { omitUndefined } from '../../core/values/omit-undefined';

const PORT = 7233;
const UI_PORT = 8233;
/** Added to a preferred port that is taken, which gives 17233 and 18233. */
const SECOND_CHOICE = 10_000;
/** Number of attempts to start the server, and the pause between them in ms. */
const STARTS = 3;
const START_PAUSE = 500;
/** Time in ms that a local port has to accept a connection. */
const LISTENER_PATIENCE = 3000;

export interface FindServerOptions extends BinaryOptions {
  /** Connection from a flag, TEMPORAL_ADDRESS or a profile. If set, no other server is used. */
  readonly configured?: Omit<ResolvedConnection, 'configured'>;
  /** Folder for the server's database and log, and for the ports of a running server. */
  readonly dataFolder: string;
  /** Port on which to look for a running server, and preferred port of the embedded server. Default: 7233. */
  readonly port?: number;
  /** Preferred port of the embedded server's Web UI. Default: 8233. */
  readonly uiPort?: number;
  /**
   * Turns on the worker controller if a server is started. That server has a separate database, because its
   * tasks run in functions, which only the controller invokes.
   */
  readonly controller?: ControllerOptions;
}

export interface TemporalServer {
  readonly address: string;
  readonly namespace: string;
  /** URL of the Web UI, if known. */
  readonly uiUrl?: string;
  readonly origin: 'configured' | 'running' | 'started';
  readonly version?: string;
  /**
   * URL at which the worker controller calls AWS, or `off` without a controller. Absent if another program
   * started the server.
   */
  readonly controller?: string;
  /**
   * Resolves when a server that this process started has ended, for any reason. Never resolves for another
   * server.
   */
  readonly ended: Promise<void>;
  /** Stops a server that this process started. Has no effect on another server. Can be called repeatedly. */
  readonly stop: () => Promise<void>;
  /**
   * Stops a server that this process started at once with SIGKILL, such as after a second Ctrl-C. Its
   * database stays intact.
   */
  readonly kill: () => void;
}

/**
 * Returns the server to use: the configured one, one that runs on this machine, or a new one that stores its
 * data on disk. Throws ServerUnreachable if the configured server does not answer within 5 s,
 * ServerUnavailable if no server can be started, and the signal's reason if aborted.
 */
export async function findOrStartServer(options: FindServerOptions): Promise<TemporalServer> {
  if (options.configured !== undefined) return useConfigured(options.configured, options.dataFolder);
  return (await findRunningServer(options)) ?? startOrJoin(options);
}

async function useConfigured(
  configured: Omit<ResolvedConnection, 'configured'>,
  dataFolder: string,
): Promise<TemporalServer> {
  const { address, namespace } = configured;
  const client = await connect({ ...configured, configured: true });
  try {
    const { serverVersion } = await client.workflowService.getSystemInfo({});
    const uiUrl = (await recordedWebUi(address, dataFolder)) ?? (await webUi(localPort(address)));
    return {
      address,
      namespace,
      origin: 'configured',
      ...NOT_OURS,
      ...known(serverVersion, uiUrl),
    };
  } finally {
    await client.connection.close();
  }
}

/**
 * Returns the URL of the Web UI if the server at `address` was started from this data folder. Its port can
 * then be any.
 */
export async function recordedWebUi(address: string, dataFolder: string): Promise<string | undefined> {
  const port = localPort(address);
  const record = port === undefined ? undefined : await readRecord(dataFolder);
  return record?.port === port ? record?.uiUrl : undefined;
}

function localPort(address: string): number | undefined {
  const port = /^(?:127\.0\.0\.1|localhost|\[::1\]):(\d+)$/.exec(address)?.[1];
  return port === undefined ? undefined : Number(port);
}

/** Options to find a server that runs on this machine. */
export type RunningServerOptions = Pick<FindServerOptions, 'port' | 'dataFolder'>;

/** A local port where a server may be running, and the URL of its Web UI if it was recorded. */
interface LocalServer {
  readonly port: number;
  readonly uiUrl?: string | undefined;
  readonly controller?: string | undefined;
}

/**
 * Returns the usual port, then the port of a server that was started from this data folder and still runs.
 */
async function localServers({
  port = PORT,
  dataFolder,
}: RunningServerOptions): Promise<readonly LocalServer[]> {
  const recorded = await readRecord(dataFolder);
  if (recorded === undefined) return [{ port }];
  return recorded.port === port ? [recorded] : [{ port }, recorded];
}

/**
 * Returns the local addresses that accept connections and may be Temporal servers. Faster than
 * {@link findRunningServer} for a caller that connects anyway and so finds out itself. `uiUrl` is set if it
 * was recorded.
 */
export async function findListeners(
  options: RunningServerOptions,
): Promise<{ address: string; uiUrl?: string | undefined }[]> {
  const found = [];
  for (const { port, uiUrl } of await localServers(options))
    if (await listens(port, LISTENER_PATIENCE)) found.push({ address: `127.0.0.1:${port}`, uiUrl });
  return found;
}

/** Returns the server on the usual port, or one that was started from this data folder and still runs. */
export async function findRunningServer(options: RunningServerOptions): Promise<TemporalServer | undefined> {
  for (const { port, uiUrl: recorded, controller } of await localServers(options)) {
    const answer = await probe(port);
    if (answer.kind !== 'temporal') continue;
    const uiUrl = recorded ?? (await findWebUi(port));
    return {
      address: `127.0.0.1:${port}`,
      namespace: EMBEDDED_NAMESPACE,
      origin: 'running',
      ...NOT_OURS,
      ...known(answer.version, uiUrl),
      ...omitUndefined({ controller }),
    };
  }
  return undefined;
}

/** Starts a server. If several processes do so at once, the first one starts it and the others use it. */
async function startOrJoin(options: FindServerOptions): Promise<TemporalServer> {
  const minServer = options.controller === undefined ? {} : { minServer: CONTROLLER_SERVER };
  const binary = await fetchServerBinary({ ...options, ...minServer });
  const lock = join(options.dataFolder, 'server.lock');
  const onWait = (): void => options.say('Another process is starting the Temporal server; waiting for it.');
  return withFileLock(lock, { signal: options.signal, onWait }, async () => {
    for (let left = STARTS - 1; ; left -= 1) {
      const running = await findRunningServer(options);
      if (running !== undefined) return running;
      try {
        return await start(binary, options);
      } catch (error) {
        // Another program may have taken the port, or a server that was just killed may still lock its
        // database.
        if (left === 0 || !isTemporary(error)) throw error;
        await delay(START_PAUSE);
      }
    }
  });
}

async function start(binary: string, options: FindServerOptions): Promise<TemporalServer> {
  const { dataFolder, signal, environment, controller } = options;
  const { port, uiPort } = await pickPorts(options);
  const server = await startEmbeddedServer({
    binary,
    port,
    uiPort,
    signal,
    databaseFile: join(dataFolder, controller === undefined ? 'temporal.db' : 'serverless.db'),
    logFile: join(dataFolder, 'server.log'),
    ...omitUndefined({ controller, environment }),
  });
  const { awsEndpoint = 'off' } = controller ?? {};
  await writeRecord(dataFolder, { pid: server.pid, port, uiUrl: server.uiUrl, controller: awsEndpoint });
  const { address, namespace, version, uiUrl } = server;
  return {
    address,
    namespace,
    origin: 'started',
    ...known(version, uiUrl),
    ...stopFunctions(server, options),
  };
}

/** Returns the functions that stop the server. Reports if the server ends without them. */
function stopFunctions(
  server: EmbeddedServer,
  { say, dataFolder }: FindServerOptions,
): Pick<TemporalServer, 'ended' | 'stop' | 'kill'> {
  let expected = false;
  void server.ended.then(() => {
    if (!expected)
      say(`The Temporal server has stopped unexpectedly; see ${join(dataFolder, 'server.log')}.`);
  });
  return {
    ended: server.ended,
    stop: async () => {
      expected = true;
      await server.stop();
      await rm(recordFile(dataFolder), { force: true });
    },
    kill: () => {
      expected = true;
      server.kill();
      rmSync(recordFile(dataFolder), { force: true });
    },
  };
}

async function pickPorts({
  port = PORT,
  uiPort = UI_PORT,
  say,
}: FindServerOptions): Promise<{ port: number; uiPort: number }> {
  const picked = await pickPort(choices(port));
  const pickedUi = await pickPort(choices(uiPort), [picked]);
  if (picked !== port) say(`Port ${port} is taken by something that is not Temporal; using ${picked}.`);
  if (pickedUi !== uiPort) say(`Port ${uiPort} is taken; the Web UI is on ${pickedUi}.`);
  return { port: picked, uiPort: pickedUi };
}

function choices(port: number): number[] {
  return [port, port + SECOND_CHOICE].filter((choice) => choice > 0 && choice < 65_536);
}

function isTemporary(error: unknown): boolean {
  if (!isCadreError(error)) return false;
  const { details } = error;
  if (typeof details !== 'object' || details === null || !('failure' in details)) return false;
  return details.failure === 'portTaken' || details.failure === 'databaseInUse';
}

/** Content of `server.json`, which describes the running server of a data folder. */
interface ServerRecord {
  readonly pid: number;
  readonly port: number;
  readonly uiUrl?: string | undefined;
  readonly controller?: string;
}

async function readRecord(dataFolder: string): Promise<ServerRecord | undefined> {
  try {
    const record = JSON.parse(await readFile(recordFile(dataFolder), 'utf8')) as ServerRecord;
    // Throws if the process is gone. Another server may use its port by now.
    process.kill(record.pid, 0);
    return record;
  } catch {
    return undefined;
  }
}

async function writeRecord(dataFolder: string, record: ServerRecord): Promise<void> {
  await writeFile(recordFile(dataFolder), JSON.stringify(record));
}

function recordFile(dataFolder: string): string {
  return join(dataFolder, 'server.json');
}

async function webUi(port: number | undefined): Promise<string | undefined> {
  return port === undefined ? undefined : findWebUi(port);
}

function known(
  version: string | null | undefined,
  uiUrl: string | undefined,
): { version?: string; uiUrl?: string } {
  return { ...(version ? { version } : {}), ...omitUndefined({ uiUrl }) };
}

/** A server that this process did not start cannot be stopped here. */
const NOT_OURS = { ended: new Promise<void>(() => {}), stop: async () => {}, kill: () => {} } as const;
