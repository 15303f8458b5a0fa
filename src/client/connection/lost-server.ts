/** Classifies the errors of requests to Temporal: a lost server, a limit, or rejected credentials. */
import type { Client } from '@temporalio/client';
import { isCadreError } from '../../core/errors/failures';
import { GRPC_STATUS, hasStatus } from './grpc-status';
import { ServerError } from './server-error';
import { isOverLimit } from './server-limits';
import { decodingError } from '../extensions/unreadable-payload';

export const USE_REAL_SERVER =
  'That is a limit of the time-skipping test server, so test this on a real one: pass its `environment` to TestCadre.create';
const LIMIT_FIX = 'Send fewer requests at once, or raise the limits of the namespace.';
/** The errors of a worker's native code have no `code`. Their text has the status, by name or by description. */
const NATIVE_ERRORS: readonly string[] = ['TransportError', 'UnexpectedError'];
const NATIVE_REJECTION =
  /\b(code|status): '?(Unauthenticated|PermissionDenied|The request does not have valid authentication|The caller does not have permission)/;

/**
 * Returns ServerUnreachable if `error` means that no server answers or that it is at a limit, AccessDenied if it
 * rejects the credentials, the typed error for a payload that cannot be decoded, and `error` otherwise.
 */
export function orLostServer(error: unknown): unknown {
  if (isCadreError(error)) return error;
  const cause = unwrap(error);
  const reason = cause instanceof Error ? cause.message : String(cause);
  if (isLost(error))
    return new ServerError('ServerUnreachable', `Lost the Temporal server: ${reason}`, { cause: error });
  if (isOverLimit(error)) {
    const message = `The Temporal server is at a limit: ${reason}. Try again, or raise \`frontend.namespaceCount\` or the server's rate limit`;
    return new ServerError('ServerUnreachable', message, { cause: error, fix: LIMIT_FIX }).replacing(error);
  }
  // The cause is gRPC's error, as in the SDK's own error, so that `error.cause.code` is the status.
  if (isRejected(error)) {
    const message = `The Temporal server rejects the credentials: ${reason}`;
    return new ServerError('AccessDenied', message, { cause }).replacing(error);
  }
  // The SDK's own message, such as "Failed to list schedules", would hide the limit.
  if (hasStatus(error, GRPC_STATUS.unimplemented))
    return new ServerError('CallInvalid', describeUnimplemented(reason), { cause }).replacing(error);
  return decodingError(error) ?? error;
}

function describeUnimplemented(reason: string): string {
  const method = /WorkflowService\/(\w+)/.exec(reason)?.[1] ?? `this request (${reason})`;
  return `The Temporal server does not implement ${method}. ${USE_REAL_SERVER}`;
}

/** The SDK wraps some errors of gRPC. */
function unwrap(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? error.cause : error;
}

/** Returns true if the server has rejected the key or the certificate, or if they lack a permission. */
export function isRejected(error: unknown): boolean {
  const cause = unwrap(error);
  if (!(error instanceof Error) || !(cause instanceof Error)) return false;
  if (NATIVE_ERRORS.includes(error.name)) return NATIVE_REJECTION.test(`${error.message} ${cause.message}`);
  const statuses = [GRPC_STATUS.unauthenticated, GRPC_STATUS.permissionDenied];
  return 'metadata' in cause && statuses.some((status) => hasStatus(error, status));
}

/** Time limit in ms for the request of {@link explainTransportError}. */
const CHECK_TIME_LIMIT = 2000;

/** A worker's failed poll has no status. Returns AccessDenied if the server also rejects `client`, otherwise `error`. */
export async function explainTransportError(error: unknown, client: Client): Promise<unknown> {
  if (!(error instanceof Error) || error.name !== 'TransportError') return error;
  const { namespace } = client.options;
  const describe = (): Promise<unknown> => client.workflowService.describeNamespace({ namespace });
  try {
    await client.withDeadline(Date.now() + CHECK_TIME_LIMIT, describe);
    return error;
  } catch (refusal) {
    return isRejected(refusal) ? orLostServer(refusal) : error;
  }
}

function isLost(error: unknown): boolean {
  return hasStatus(error, GRPC_STATUS.unavailable) || hasStatus(error, GRPC_STATUS.deadlineExceeded);
}

/** Changes all methods of a class so that they throw the errors of {@link orLostServer}. */
export function reportLostServer(type: { readonly prototype: object }): void {
  for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(type.prototype))) {
    const method: unknown = property.value;
    if (name === 'constructor' || typeof method !== 'function') continue;
    Object.defineProperty(type.prototype, name, { ...property, value: reporting(method as Method) });
  }
}

type Method = (...args: never[]) => unknown;

/** Wraps a method so that it throws the errors of {@link orLostServer}. */
export function reporting(method: Method): Method {
  return function (this: unknown, ...args: unknown[]): unknown {
    const answer: unknown = Reflect.apply(method, this, args);
    if (answer instanceof Promise) return answer.catch(rethrow);
    return isGenerator(answer) ? reported(answer) : answer;
  };
}

function rethrow(error: unknown): never {
  throw orLostServer(error);
}

function isGenerator(answer: unknown): answer is AsyncGenerator {
  return typeof answer === 'object' && answer !== null && Symbol.asyncIterator in answer;
}

async function* reported(items: AsyncGenerator): AsyncGenerator {
  try {
    return yield* items;
  } catch (error) {
    throw orLostServer(error);
  }
}
