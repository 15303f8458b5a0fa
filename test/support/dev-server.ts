import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cacheFolder } from '../../src/storage/folders';
import {
  type EmbeddedServer,
  type ServerArguments,
  fetchServerBinary,
  pickPort,
  startEmbeddedServer,
} from '../../src/workers/local-server';

/** A real Temporal server for a test file. */
export interface DevServer {
  /** `127.0.0.1:<port>`, for `Connection.connect` and `NativeConnection.connect`. */
  readonly address: string;
  readonly namespace: string;
  readonly pid: number;
  /** Stops the server and removes its log. Call it in `afterAll`. */
  readonly stop: () => Promise<void>;
  /** Kills the server with SIGKILL, like a crash. */
  readonly kill: () => void;
}

/** Temporal deletes a history only after it has acknowledged the workflow's end, which it does every 30 s by default. */
const QUICK_DELETION = { key: 'history.transferProcessorUpdateAckInterval', value: '1s' };

/**
 * Starts a server on a free port with the settings of the embedded server, and quick deletions. Its database
 * is in memory unless there is a file. Uses the binary in CADRE_TEMPORAL_BINARY, on PATH or in the cache.
 * Tests never download one.
 */
export async function startDevServer(
  options: Pick<
    Partial<ServerArguments>,
    'databaseFile' | 'port' | 'uiPort' | 'settings' | 'controller'
  > = {},
): Promise<DevServer> {
  const binary = await fetchServerBinary({
    cacheFolder: cacheFolder(),
    say: () => undefined,
    atHand: true,
    ...(options.controller === undefined ? {} : { minServer: '1.31' }),
  });
  const folder = await mkdtemp(join(tmpdir(), 'cadre-dev-server-'));
  const logFile = join(folder, 'server.log');
  const settings = [QUICK_DELETION, ...(options.settings ?? [])];
  // A graceful stop takes over a second, and a database in memory is lost anyway.
  const stopping = options.databaseFile === undefined ? { grace: 0 } : {};
  const start = async (): Promise<EmbeddedServer> =>
    startEmbeddedServer({ binary, port: await pickPort([]), logFile, ...options, ...stopping, settings });
  // Try again, because another test may have taken one of the free ports.
  const server = await start().catch((error: unknown) =>
    options.port === undefined ? start() : Promise.reject(error),
  );
  const { address, namespace, pid, kill } = server;
  const stop = async (): Promise<void> => {
    await server.stop();
    await rm(folder, { recursive: true, force: true });
  };
  return { address, namespace, pid, stop, kill };
}
