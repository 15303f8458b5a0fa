import {
  type ConnectionOptions,
  Client,
  Connection,
  defaultGrpcRetryOptions,
  makeGrpcRetryInterceptor,
} from '@temporalio/client';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { GRPC_STATUS, hasStatus } from './grpc-status';
import { isRejected, orLostServer } from './lost-server';
import { LOOPBACK, type ProxyConnection, proxyTo } from './proxy';
import { ServerError } from './server-error';
import { isLimitStatus, isOverLimit, startsWithFallback } from './server-limits';
import { type TemporalConfig, readTemporalConfig } from './temporal-config';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { TemporalExtensions, TemporalPlugin } from '../../storage/temporal-extensions';

/** Default address of the Temporal server. */
const DEFAULT_ADDRESS = '127.0.0.1:7233';
const DEFAULT_NAMESPACE = 'default';

/**
 * Settings of the connection to Temporal. Missing fields come from `TEMPORAL_*` variables, then from
 * `temporal.toml`, then from the defaults.
 */
export interface ConnectionFlags {
  /** Address as `host:port`. */
  readonly address?: string;
  readonly namespace?: string;
  /** Name of a profile in `temporal.toml`. */
  readonly profile?: string;
}

export interface ResolvedConnection {
  readonly address: string;
  readonly namespace: string;
  /** True if a flag, a variable or a profile sets the address. Cadre then uses no other server. */
  readonly configured: boolean;
  readonly tls?: NonNullable<ConnectionOptions['tls']>;
  readonly apiKey?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  /** HTTP proxy from the environment. `NativeConnection` does not read it. */
  readonly proxy?: ProxyConnection;
  /** See {@link withConnectionPlugins}. */
  readonly plugins?: TemporalPlugin[];
}

/** Adds the hooks of plugins that configure connections. Workers and clients apply the other hooks. */
export function withConnectionPlugins<To extends ResolvedConnection>(
  to: To,
  { plugins }: TemporalExtensions,
): To {
  if (plugins === undefined) return to;
  const hooks = plugins.map((plugin) => ({
    name: plugin.name,
    ...omitUndefined({
      configureConnection: plugin.configureConnection?.bind(plugin),
      configureNativeConnection: plugin.configureNativeConnection?.bind(plugin),
    }),
  }));
  return { ...to, plugins: hooks };
}

/**
 * Returns the connection settings by the same rules as Temporal's own CLI. Throws ConfigInvalid for an
 * unknown profile or an unreadable `temporal.toml`.
 */
export function resolveConnection(flags: ConnectionFlags = {}): ResolvedConnection {
  const { namespace, tls, apiKey, metadata, ...config } = readConfig(flags.profile);
  const configured = flags.address ?? config.address;
  const address = configured ?? DEFAULT_ADDRESS;
  const proxy = proxyTo(address);
  return {
    address,
    namespace: flags.namespace ?? namespace ?? DEFAULT_NAMESPACE,
    configured: configured !== undefined,
    // Pass on `false` too: without it, the SDK turns TLS on if there is an API key.
    ...(tls === undefined || tls === null ? {} : { tls }),
    ...omitUndefined({ apiKey, metadata, proxy }),
  };
}

function readConfig(profile: string | undefined): TemporalConfig {
  try {
    return readTemporalConfig(profile);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CadreError('ConfigInvalid', `Cannot read the connection settings for Temporal: ${reason}`, {
      cause,
    });
  }
}

/** The SDK does not keep the TLS settings. The key is a connection's options, which all its views share. */
const connectionSettings = new WeakMap<object, ResolvedConnection>();

/** Returns the settings for another connection to the server of `client`. Default: its address and the environment. */
export function findConnectionSettings(client: Client): ResolvedConnection {
  const { options } = client.connection as Connection;
  return connectionSettings.get(options) ?? resolveConnection({ address: options.address });
}

/**
 * Connects to Temporal. Waits up to `timeout` ms (default 5,000) for the server. Throws ServerUnreachable, or
 * AccessDenied if the server rejects the credentials.
 */
export async function connect(to: ResolvedConnection, timeout = 5000): Promise<Client> {
  let connection: Connection | undefined;
  try {
    connection = Connection.lazy({
      ...toConnectionOptions(to),
      connectTimeout: timeout,
      interceptors: [repeatFailedCalls, endClosedCalls],
    });
    await connection.ensureConnected();
    connectionSettings.set(connection.options, to);
    return new Client({ connection, namespace: to.namespace });
  } catch (cause) {
    // Without this, the channel would keep trying to connect.
    await connection?.close();
    throw await explainFailure(to, cause);
  }
}

function toConnectionOptions({
  address,
  tls,
  apiKey,
  metadata,
  plugins,
}: ResolvedConnection): ConnectionOptions {
  return {
    address,
    ...omitUndefined({ tls, apiKey, metadata, plugins }),
    channelArgs: {
      'grpc.max_receive_message_length': RECEIVED_MAXIMUM_BYTES,
      // A proxy cannot reach the ports of this machine.
      ...(LOOPBACK.test(address) ? { 'grpc.enable_http_proxy': 0 } : {}),
    },
  };
}

async function explainFailure(to: ResolvedConnection, cause: unknown): Promise<unknown> {
  const { address } = to;
  if (isRejected(cause))
    return new CadreError('AccessDenied', `The Temporal server at ${address} rejects the credentials`, {
      cause,
    });
  if (isOverLimit(cause)) return orLostServer(cause);
  const message = `No Temporal server answers at ${address}`;
  const problem = to.tls ? await findTlsProblem(to) : undefined;
  if (problem === undefined) return new CadreError('ServerUnreachable', message, { cause });
  return new ServerError('ServerUnreachable', `${message}, because TLS failed: ${problem}`, {
    cause,
    fix: TLS_FIX,
  });
}

const TLS_FIX =
  "Check the client certificate (TEMPORAL_TLS_CLIENT_CERT_PATH, TEMPORAL_TLS_CLIENT_KEY_PATH) and the server's CA and name (TEMPORAL_TLS_SERVER_CA_CERT_PATH, TEMPORAL_TLS_SERVER_NAME). For a server without TLS, set TEMPORAL_TLS=false.";
/** Time limit in ms for the call that finds the problem. */
const PROBE_TIME_LIMIT = 2000;

/** Waiting for a connection only reports its deadline. A call without retries reports why the handshake has failed. */
async function findTlsProblem(to: ResolvedConnection): Promise<string | undefined> {
  const error = await callOnce(to);
  if (error === undefined) return undefined;
  const reason = failureInfo(error).message;
  return /certificate|\b(SSL|TLS|PEM)\b/i.test(reason) ? reason.replace(/\s+/g, ' ').trim() : undefined;
}

/** Returns true if a connection fails at once. {@link connect} would try again until its timeout. */
export async function isDown(to: ResolvedConnection): Promise<boolean> {
  return hasStatus(await callOnce(to), GRPC_STATUS.unavailable);
}

/** Makes one call without retries. Returns its error, or undefined if the server has answered. */
async function callOnce(to: ResolvedConnection): Promise<unknown> {
  let probe: Connection | undefined;
  try {
    const opened = (probe = Connection.lazy({ ...toConnectionOptions(to), interceptors: [] }));
    await opened.withDeadline(Date.now() + PROBE_TIME_LIMIT, () => opened.workflowService.getSystemInfo({}));
    return undefined;
  } catch (error) {
    return error;
  } finally {
    await probe?.close();
  }
}

/**
 * Maximum size of a response. The server limits a page of a history by the number of events, and each event
 * may have a payload of 2 MB.
 */
export const RECEIVED_MAXIMUM_BYTES = 256 * 1024 * 1024;

/**
 * Retries failed calls. Calls that wait for the events of a task get more attempts, so that they survive a
 * longer outage.
 */
const repeatFailedCalls: NonNullable<ConnectionOptions['interceptors']>[number] = (options, nextCall) => {
  if (startsWithFallback()) return repeatUnlessFull(options, nextCall);
  const isWait = options.method_definition.path.endsWith('/GetWorkflowExecutionHistory');
  return (isWait ? repeatWait : repeatCall)(options, nextCall);
};

/**
 * Returns the retry options for calls. The SDK's own default waits a second after a call that was rejected
 * for load. A continue-as-new rejects calls for a few milliseconds, so that default would delay every sender.
 * We wait 5 ms at first, and retry for 40 s if the server stays busy.
 */
function retryOptions(attempts: number): ReturnType<typeof defaultGrpcRetryOptions> {
  const options = defaultGrpcRetryOptions({
    initialIntervalMs: ({ code }) => (code === GRPC_STATUS.resourceExhausted ? 5 : 100),
    maxAttempts: BUSY_ATTEMPTS,
  });
  return {
    delayFunction: (attempt, status) =>
      Math.min(options.delayFunction(attempt, status), isBusy(status) ? BUSY_PAUSE : Infinity),
    retryableDecider: (attempt, status) =>
      (isBusy(status) || attempt < attempts) && options.retryableDecider(attempt, status),
  };
}

/** Attempts of a failing call, which take about 10 s. */
const CALL_ATTEMPTS = 8;
/** Attempts of a failing call that waits for events, which take about 30 s. */
const WAIT_ATTEMPTS = 12;
/**
 * Attempts of a call that is rejected for load, and the longest pause between them in ms. They take about 40
 * s.
 */
const BUSY_ATTEMPTS = 48;
const BUSY_PAUSE = 1000;

function isBusy({ code }: { readonly code: number }): boolean {
  return code === GRPC_STATUS.resourceExhausted;
}

const repeatCall = makeGrpcRetryInterceptor(retryOptions(CALL_ATTEMPTS));
const waitOptions = retryOptions(WAIT_ATTEMPTS);
const repeatWait = makeGrpcRetryInterceptor(waitOptions);
const repeatUnlessFull = makeGrpcRetryInterceptor({
  ...waitOptions,
  retryableDecider: (attempt, status) =>
    !isLimitStatus(status) && waitOptions.retryableDecider(attempt, status),
});

type Interceptor = NonNullable<ConnectionOptions['interceptors']>[number];
type Call = ReturnType<Interceptor>;
type Listener = NonNullable<Parameters<Call['start']>[1]>;
type Status = Parameters<NonNullable<Listener['onReceiveStatus']>>[0];

/**
 * Ends calls that start after the connection was closed. The SDK retries calls from a timer, and gRPC would
 * throw there and end the process. This interceptor must come after the one that retries.
 */
const endClosedCalls: Interceptor = (options, nextCall) => {
  try {
    return nextCall(options) as Call;
  } catch (error) {
    const details = error instanceof Error ? error.message : String(error);
    // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- the SDK does not export gRPC's enum.
    const code = GRPC_STATUS.cancelled as Status['code'];
    const start = (metadata: Status['metadata'], listener?: Partial<Listener>): void =>
      listener?.onReceiveStatus?.({ code, details, metadata });
    const nothing = (): void => undefined;
    return { start, sendMessage: nothing, halfClose: nothing, cancelWithStatus: nothing } as unknown as Call;
  }
};
