import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { basename } from 'node:path';
import type { ConnectionPlugin } from '@temporalio/client';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { RECEIVED_MAXIMUM_BYTES } from '../client/connection/connection';
import { CadreError } from '../core/errors/failures';
import { findOnPath } from '../workers/local-server/install-methods';
import { pickPort } from '../workers/local-server/ports';
import { probe } from '../workers/local-server/probe';
import { JAVA_START_SCRIPT } from '../workers/local-server/test-server';
import { pollFor } from '../util/waiting';
import { KEEP_TIMERS } from './keep-timers';

/** Time limit of the start, and the interval between checks, in ms. */
const START_TIMEOUT = 60_000;
const POLL_INTERVAL = 50;
/** Number of ports to try. Another program can take a free port before Java listens on it. */
const PORTS = 3;
/** Java prints this if its port is taken, but does not exit. */
const PORT_TAKEN = 'Failed to bind to address';

/** The SDK's connection would refuse a page of a history above 4 MiB. */
const LARGE_RESPONSES: ConnectionPlugin = {
  name: 'cadre-large-responses',
  configureConnection: (options) => ({
    ...options,
    channelArgs: { ...options.channelArgs, 'grpc.max_receive_message_length': RECEIVED_MAXIMUM_BYTES },
  }),
};

/** Starts the Temporal test server at `path`. Throws ServerUnavailable if the Java server does not start. */
export function startTimeSkippingServer(path: string): Promise<TestWorkflowEnvironment> {
  return basename(path) === JAVA_START_SCRIPT ? startJavaServer(path) : startWithSdk(path);
}

function startWithSdk(
  path: string,
  options: { readonly port?: number } = {},
): Promise<TestWorkflowEnvironment> {
  return TestWorkflowEnvironment.createTimeSkipping({
    server: { executable: { type: 'existing-path', path }, ...options },
    plugins: [KEEP_TIMERS, LARGE_RESPONSES],
  });
}

/**
 * The SDK waits only 5 s for a server, and Java takes longer on a busy machine. So this function starts the
 * server first. The SDK then starts `true` in its place, and finds the port open.
 */
async function startJavaServer(script: string, portsLeft = PORTS - 1): Promise<TestWorkflowEnvironment> {
  const port = await pickPort([]);
  const server = spawn(script, [String(port)], { stdio: ['ignore', 'ignore', 'pipe'] });
  let hasEnded = false;
  let isTaken = false;
  server.stderr.on('data', (text: Buffer) => {
    isTaken ||= text.includes(PORT_TAKEN);
    process.stderr.write(text);
  });
  const ended = new Promise((resolve) => server.once('exit', resolve).once('error', resolve)).then(
    () => (hasEnded = true),
  );
  const stop = async (): Promise<void> => {
    server.ref();
    server.kill('SIGKILL');
    await ended;
  };
  // The script ends the server when this process ends.
  server.unref();
  (server.stderr as Socket).unref();
  try {
    await waitForServer(port, script, () => hasEnded || isTaken);
    const environment = await startWithSdk(await findOnPath('true', process.env), { port });
    const teardown = environment.teardown.bind(environment);
    environment.teardown = () => teardown().then(stop);
    return environment;
  } catch (error) {
    await stop();
    if (isTaken && portsLeft > 0) return startJavaServer(script, portsLeft - 1);
    throw error;
  }
}

async function waitForServer(port: number, script: string, hasEnded: () => boolean): Promise<void> {
  const { kind } = await pollFor(
    () => probe(port),
    (found) => found.kind === 'temporal' || hasEnded(),
    { interval: POLL_INTERVAL, timeLimit: START_TIMEOUT },
  );
  if (kind === 'temporal') return;
  const problem = hasEnded() ? 'ended at its start' : `did not start within ${START_TIMEOUT / 1000} s`;
  throw new CadreError(
    'ServerUnavailable',
    `The Temporal test server ${problem}. Run \`${script} ${port}\` to see why.`,
  );
}
