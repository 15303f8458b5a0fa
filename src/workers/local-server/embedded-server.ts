import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { mkdir, readFile, rename } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Connection } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { CadreError } from '../../core/errors/failures';
import { NEEDS_ATTENTION_ATTRIBUTE } from '../../core/naming/names';
import { msToTs } from '../../core/time/sdk-time';
import { listens, withLoopback } from './probe';
import { killGroup } from './run-command';
import {
  type ControllerOptions,
  EMBEDDED_NAMESPACE,
  FAIRNESS_SERVER,
  RETENTION_DAYS,
  type ServerArguments,
  controllerEnvironment,
  serverArguments,
} from './settings';
import { isOlder, serverVersionOf } from './temporal-binary';
import { LATE, within } from '../../util/waiting';

const START_TIMEOUT = 60_000;
const GRACE = 10_000;
const LOOK_INTERVAL = 25;
const LOG_LINES = 10;
/**
 * Shell script that becomes the server. It first starts a guard process in the same process group, which
 * reads from a pipe that this process holds open. When the pipe closes, the guard kills the group. So the
 * server ends with this process, even after a SIGKILL.
 */
const GUARDED = '{ trap "" TERM; read -r line; kill -KILL 0; } <&3 >/dev/null 2>&1 & exec "$0" "$@" 3<&-';
const KEYWORD = temporal.api.enums.v1.IndexedValueType.INDEXED_VALUE_TYPE_KEYWORD;

export interface EmbeddedServerOptions extends Omit<ServerArguments, 'fairness'> {
  /** Path of Temporal's CLI. */
  readonly binary: string;
  /** File for the server's log. The log of the previous start is kept as `<logFile>.1`. */
  readonly logFile: string;
  readonly environment?: Readonly<Record<string, string | undefined>>;
  readonly signal?: AbortSignal | undefined;
  /** Time between SIGTERM and SIGKILL, in ms. Default: 10,000. */
  readonly grace?: number;
}

/** Why an embedded server could not start. */
export type StartFailure = 'portTaken' | 'databaseInUse' | 'other';

/** A running embedded Temporal server, on 127.0.0.1. */
export interface EmbeddedServer {
  readonly pid: number;
  readonly address: string;
  readonly uiUrl?: string;
  readonly namespace: string;
  readonly version: string;
  /** Resolves when the server's process has ended, for any reason. */
  readonly ended: Promise<void>;
  /** Stops the server with SIGTERM, and with SIGKILL after 10 s. Can be called repeatedly. */
  readonly stop: () => Promise<void>;
  /** Stops the server at once with SIGKILL. */
  readonly kill: () => void;
}

/**
 * Starts a server and waits up to 60 s until it answers. The server has its own process group, so Ctrl-C does
 * not stop it before its workers have finished. It always ends with this process. Throws DatabaseInUse, or
 * ServerUnavailable with the end of the server's log. `details.failure` is a {@link StartFailure}.
 */
export async function startEmbeddedServer(options: EmbeddedServerOptions): Promise<EmbeddedServer> {
  const child = await launch(options);
  const ended = new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
    child.once('error', () => resolve());
  });
  const stop = (): Promise<void> => stopProcess(child, ended, options.grace ?? GRACE);
  try {
    const version = await waitUntilServing(child, ended, options);
    const { port, uiPort } = options;
    return {
      pid: child.pid ?? 0,
      address: `127.0.0.1:${port}`,
      namespace: EMBEDDED_NAMESPACE,
      version,
      ended,
      stop,
      kill: () => killGroup(child.pid, 'SIGKILL'),
      ...(uiPort === undefined ? {} : { uiUrl: `http://127.0.0.1:${uiPort}` }),
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function launch({
  binary,
  logFile,
  environment = process.env,
  ...options
}: EmbeddedServerOptions): Promise<ChildProcess> {
  options.signal?.throwIfAborted();
  await mkdir(dirname(logFile), { recursive: true });
  await rename(logFile, `${logFile}.1`).catch(() => undefined);
  const fairness = !isOlder(serverVersionOf(binary) ?? '0', FAIRNESS_SERVER);
  const log = openSync(logFile, 'a');
  try {
    const child = spawn('/bin/sh', ['-c', GUARDED, binary, ...serverArguments({ ...options, fairness })], {
      detached: true,
      stdio: ['ignore', log, log, 'pipe'],
      env: serverEnvironment(environment, options.controller),
    });
    const pipe = child.stdio[3] as Socket;
    pipe.on('error', () => undefined).unref();
    child.once('exit', () => pipe.destroy());
    child.unref();
    return child;
  } finally {
    closeSync(log);
  }
}

/**
 * Returns the server's environment. Removes TEMPORAL_* variables, which are meant for clients but which the
 * CLI would also read. With a worker controller, removes the user's AWS credentials too, so that it can only
 * call its own endpoint.
 */
function serverEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  controller: ControllerOptions | undefined,
): NodeJS.ProcessEnv {
  const removed = controller === undefined ? /^TEMPORAL_/ : /^(TEMPORAL|AWS)_/;
  const kept = Object.entries(environment).filter(([name]) => !removed.test(name));
  return {
    ...Object.fromEntries(kept),
    ...(controller === undefined ? {} : controllerEnvironment(controller)),
  };
}

async function waitUntilServing(
  child: ChildProcess,
  ended: Promise<void>,
  { signal, ...options }: EmbeddedServerOptions,
): Promise<string> {
  const deadline = Date.now() + START_TIMEOUT;
  const [aborted, forget] = abortPromise(signal);
  try {
    // Start with a short timeout: the first request may reach the server while it only tests its port, and
    // would get no answer.
    for (
      let patience = 250;
      isRunning(child) && Date.now() < deadline;
      patience = Math.min(2 * patience, 5000)
    ) {
      const version = await Promise.race([serve(options.port, patience), ended, aborted]);
      signal?.throwIfAborted();
      // If our server did not get the port, another server may answer there.
      if (typeof version === 'string' && isRunning(child)) return version;
      await Promise.race([delay(LOOK_INTERVAL), ended, aborted]);
    }
  } finally {
    forget();
  }
  const what = isRunning(child) ? `did not serve within ${START_TIMEOUT / 1000} s` : 'ended at once';
  throw await startError(options, what);
}

/** Returns a promise that resolves on abort, and a function that removes its listener. */
function abortPromise(signal: AbortSignal | undefined): [aborted: Promise<void>, forget: () => void] {
  let resolve = (): void => undefined;
  const aborted = new Promise<void>((settle) => {
    resolve = settle;
  });
  signal?.addEventListener('abort', resolve);
  if (signal?.aborted) resolve();
  return [aborted, () => signal?.removeEventListener('abort', resolve)];
}

function isRunning({ pid, exitCode, signalCode }: ChildProcess): boolean {
  return pid !== undefined && exitCode === null && signalCode === null;
}

/**
 * Returns the server's version once its namespace is ready, otherwise undefined. Sets the retention to 30
 * days and adds the search attribute for tasks that wait for a person.
 */
async function serve(port: number, timeout: number): Promise<string | undefined> {
  if (!(await listens(port, timeout))) return undefined;
  return withLoopback(port, timeout, prepareNamespace).catch(() => undefined);
}

async function prepareNamespace({ workflowService, operatorService }: Connection): Promise<string> {
  const namespace = EMBEDDED_NAMESPACE;
  const { config } = await workflowService.describeNamespace({ namespace });
  const retention = msToTs(RETENTION_DAYS * 24 * 60 * 60 * 1000);
  if (Number(config?.workflowExecutionRetentionTtl?.seconds ?? 0) !== Number(retention.seconds)) {
    await workflowService.updateNamespace({
      namespace,
      config: { workflowExecutionRetentionTtl: retention },
    });
  }
  const { name } = NEEDS_ATTENTION_ATTRIBUTE;
  // The flag `--search-attribute` of `start-dev` has no effect on an existing database.
  if (!Object.values(config?.customSearchAttributeAliases ?? {}).includes(name)) {
    const added = operatorService.addSearchAttributes({ namespace, searchAttributes: { [name]: KEYWORD } });
    // The server refuses if the namespace already has ten Keyword attributes. Everything works without this
    // one.
    await added.catch(() => undefined);
  }
  return (await workflowService.getSystemInfo({})).serverVersion ?? '';
}

async function startError(options: EmbeddedServerOptions, what: string): Promise<CadreError> {
  const log = await readFile(options.logFile, 'utf8').catch(() => '');
  const failure = classify(log);
  const lines = log.trim().split('\n').slice(-LOG_LINES).join('\n  ');
  const message =
    failure === 'databaseInUse'
      ? `The database ${options.databaseFile ?? ''} is open in another Temporal server`
      : `The Temporal server (${options.binary}) ${what}. The end of its log, ${options.logFile}:\n  ${lines}`;
  const type = failure === 'databaseInUse' ? 'DatabaseInUse' : 'ServerUnavailable';
  return new CadreError(type, message, { details: { failure } });
}

function classify(log: string): StartFailure {
  if (/SQLITE_BUSY|database is locked/.test(log)) return 'databaseInUse';
  return /address already in use/.test(log) ? 'portTaken' : 'other';
}

async function stopProcess(child: ChildProcess, ended: Promise<void>, grace: number): Promise<void> {
  if (!isRunning(child)) return;
  killGroup(child.pid, 'SIGTERM');
  if ((await within(ended, grace)) !== LATE) return;
  killGroup(child.pid, 'SIGKILL');
  await ended;
}
