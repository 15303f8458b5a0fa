/**
 * Recognises an error after which a request may have had its effect: a timeout, an abort, a closed socket or a server's
 * error. Messages are never read, because a service or a model may have written them.
 */
import { isRecord, valueAt } from '../values/json';

const CAUSES_MAXIMUM = 8;
/** A `ConnectTimeoutError` comes before the request is sent. */
const TIMEOUT_OR_ABORT = /^\w*(?:(?<!Connect)Timeout(?:Error|Exception)|AbortError)$/;
const NAMES: readonly unknown[] = [
  'MongoNetworkError',
  'SocketClosedUnexpectedlyError',
  'SocketError',
  'StripeAPIError',
  // `response.json()` throws this for a gateway's error page.
  'SyntaxError',
  // The failure of a step.
  'TimedOut',
];
const CODES: readonly unknown[] = [
  'ABORT_ERR',
  'ECONNABORTED',
  'ECONNRESET',
  'EPIPE',
  'ERR_CANCELED',
  'ERR_HTTP2_STREAM_ERROR',
  'ERR_STREAM_PREMATURE_CLOSE',
  'ESOCKETTIMEDOUT',
  'ETIMEDOUT',
  'UND_ERR_ABORTED',
  'UND_ERR_BODY_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_RES_CONTENT_LENGTH_MISMATCH',
  'UND_ERR_SOCKET',
  // axios
  'ERR_BAD_RESPONSE',
  'ERR_NETWORK',
  // PostgreSQL's server
  '08006',
  '08007',
  '40003',
  '57P01',
  // postgres.js, Prisma and mysql2
  'CONNECTION_CLOSED',
  'P1017',
  'PROTOCOL_CONNECTION_LOST',
];
const GRPC_DEADLINE_EXCEEDED = 4;
/** The places at which HTTP clients keep the status of a response. */
const STATUS_PATHS = [
  ['status'],
  ['statusCode'],
  ['response', 'status'],
  ['response', 'statusCode'],
  ['$metadata', 'httpStatusCode'],
];
const REQUEST_TIMEOUT = 408;

/** Judges a thrown value, or the failure of a step, together with its causes. */
export function isLostReply(error: unknown, causes = CAUSES_MAXIMUM): boolean {
  if (!isRecord(error)) return false;
  try {
    const { name, type, code, cause, detail, errors } = error;
    // Some libraries give all their errors the name `Error`.
    const names = [name, type, error.constructor?.name];
    if (names.some(isLostName) || CODES.includes(code)) return true;
    if (code === GRPC_DEADLINE_EXCEEDED && 'metadata' in error) return true;
    const status = findHttpStatus(error) ?? 0;
    if (status >= 500 || status === REQUEST_TIMEOUT) return true;
    // Stripe's client keeps the cause in `detail`.
    const inner: unknown[] = [
      cause,
      detail,
      ...(Array.isArray(errors) ? errors.slice(0, CAUSES_MAXIMUM) : []),
    ];
    return causes > 0 && inner.some((one) => one !== error && isLostReply(one, causes - 1));
  } catch {
    // A getter has thrown.
    return false;
  }
}

function isLostName(name: unknown): boolean {
  return NAMES.includes(name) || (typeof name === 'string' && TIMEOUT_OR_ABORT.test(name));
}

/** Returns the status of an HTTP response that is an error. */
export function findHttpStatus(error: Readonly<Record<string, unknown>>): number | undefined {
  return STATUS_PATHS.map((path) => valueAt(error, path)).find(
    (status): status is number => typeof status === 'number' && status >= 400 && status < 600,
  );
}
