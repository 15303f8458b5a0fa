import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { Client, type TestService } from '@temporalio/client';
import { NativeConnection } from '@temporalio/worker';
import { RECEIVED_MAXIMUM_BYTES } from '../client/connection/connection';
import { CadreError } from '../core/errors/failures';
import { msToTs, tsToMs } from '../core/time/sdk-time';
import { pickPort } from '../workers/local-server/ports';
import { probe } from '../workers/local-server/probe';
import { TestConnection } from '../util/sdk-internals/sdk-test-connection';
import { pollFor } from '../util/waiting';
import { KEEP_TIMERS } from './keep-timers';
import type { TestEnvironment } from './test-environment';
import { timeSkippingClient } from './time-skipping-client';

/** Time limit of the start, and the interval between checks, in ms. */
const START_TIMEOUT = 60_000;
const POLL_INTERVAL = 50;
/** Number of ports to try. Another program can take a free port before the server listens on it. */
const PORTS = 3;
/** The server prints this if its port is taken, but does not exit. */
const PORT_TAKEN = 'Failed to bind to address';

/** Starts the Temporal test server at `path`. Throws ServerUnavailable if it does not start. */
export async function startTimeSkippingServer(path: string, portsLeft = PORTS - 1): Promise<TestEnvironment> {
  const port = await pickPort([]);
  const server = spawn(path, [String(port)], { stdio: ['ignore', 'ignore', 'pipe'] });
  let hasEnded = false;
  let isTaken = false;
  server.stderr.on('data', (text: Buffer) => {
    isTaken ||= text.includes(PORT_TAKEN);
    process.stderr.write(text);
  });
  const ended = new Promise((resolve) => server.once('exit', resolve).once('error', resolve)).then(
    () => (hasEnded = true),
  );
  const kill = (): void => void server.kill('SIGKILL');
  const stop = async (): Promise<void> => {
    process.off('exit', kill);
    server.ref();
    kill();
    await ended;
  };
  // A test may end without closing its environment.
  process.once('exit', kill);
  server.unref();
  (server.stderr as Socket).unref();
  try {
    await waitForServer(port, path, () => hasEnded || isTaken);
    return await connectEnvironment(`127.0.0.1:${port}`, stop);
  } catch (error) {
    await stop();
    if (isTaken && portsLeft > 0) return startTimeSkippingServer(path, portsLeft - 1);
    throw error;
  }
}

async function waitForServer(port: number, path: string, hasEnded: () => boolean): Promise<void> {
  const { kind } = await pollFor(
    () => probe(port),
    (found) => found.kind === 'temporal' || hasEnded(),
    { interval: POLL_INTERVAL, timeLimit: START_TIMEOUT },
  );
  if (kind === 'temporal') return;
  const problem = hasEnded() ? 'ended at its start' : `did not start within ${START_TIMEOUT / 1000} s`;
  throw new CadreError(
    'ServerUnavailable',
    `The Temporal test server ${problem}. Run \`${path} ${port}\` to see why.`,
  );
}

async function connectEnvironment(
  address: string,
  stopServer: () => Promise<void>,
): Promise<TestEnvironment> {
  const nativeConnection = await NativeConnection.connect({ address, plugins: [KEEP_TIMERS] });
  const connection = TestConnection.lazy({
    address,
    // The default would refuse a page of a history above 4 MiB.
    channelArgs: { 'grpc.max_receive_message_length': RECEIVED_MAXIMUM_BYTES, 'grpc.enable_http_proxy': 0 },
  });
  const clock = connection.testService as TestService;
  return {
    address,
    connection,
    nativeConnection,
    client: timeSkippingClient({ client: new Client({ connection }), supportsTimeSkipping: true }),
    supportsTimeSkipping: true,
    async sleep(duration) {
      await clock.unlockTimeSkippingWithSleep({ duration: msToTs(duration) });
    },
    async currentTimeMs() {
      const { time } = await clock.getCurrentTime({});
      return tsToMs(time);
    },
    async teardown() {
      // The server must stop even if a connection is already closed, or a worker still uses it.
      await Promise.allSettled([connection.close(), nativeConnection.close()]);
      await stopServer();
    },
  };
}
