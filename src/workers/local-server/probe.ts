import { connect as connectSocket } from 'node:net';
import { Connection } from '@temporalio/client';

/** The kind of server that answers at an address. */
export type Probe =
  | { readonly kind: 'temporal'; readonly version: string }
  /** A program that is not Temporal, or that does not answer in time. */
  | { readonly kind: 'other' }
  | { readonly kind: 'nothing' };

const PATIENCE = 3000;

/** Finds out which kind of server answers at a port of 127.0.0.1, within 3 seconds. */
export async function probe(port: number): Promise<Probe> {
  if (!(await listens(port, PATIENCE))) return { kind: 'nothing' };
  try {
    const info = await withLoopback(port, PATIENCE, ({ workflowService }) =>
      workflowService.getSystemInfo({}),
    );
    return { kind: 'temporal', version: info.serverVersion ?? '' };
  } catch {
    return { kind: 'other' };
  }
}

/**
 * Connects to a port of 127.0.0.1 and runs `call`, with a timeout of `timeout` ms for each call. Ignores
 * proxies that the environment sets.
 */
export async function withLoopback<T>(
  port: number,
  timeout: number,
  call: (connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = Connection.lazy({
    address: `127.0.0.1:${port}`,
    connectTimeout: timeout,
    channelArgs: { 'grpc.enable_http_proxy': 0 },
  });
  try {
    await connection.ensureConnected();
    return await connection.withDeadline(Date.now() + timeout, () => call(connection));
  } finally {
    // Close the connection even if there was no answer. Otherwise it would reconnect forever.
    await connection.close();
  }
}

/**
 * Finds the Web UI of a server that another program started. The dev server uses the server's port plus
 * 1,000.
 */
export async function findWebUi(port: number): Promise<string | undefined> {
  const url = `http://127.0.0.1:${port + 1000}`;
  try {
    const answer = await fetch(`${url}/api/v1/settings`, { signal: AbortSignal.timeout(500) });
    const settings: unknown = await answer.json();
    return typeof settings === 'object' && settings !== null && 'DefaultNamespace' in settings
      ? url
      : undefined;
  } catch {
    return undefined;
  }
}

/** True if the port accepts connections, or does not refuse one within `timeout` ms. */
export function listens(port: number, timeout: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connectSocket({ port, host: '127.0.0.1', timeout });
    const answer = (listening: boolean) => (): void => {
      socket.destroy();
      resolve(listening);
    };
    socket.once('connect', answer(true));
    socket.once('timeout', answer(true));
    socket.once('error', answer(false));
  });
}
