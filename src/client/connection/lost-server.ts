/** If the Temporal server does not answer, replaces the SDK's error with ServerUnreachable. */
import { CadreError, isCadreError } from '../../core/failures';
import { GRPC_STATUS, hasStatus } from './grpc-status';
import { isOverLimit } from './server-limits';
import { decodingError } from '../extensions/unreadable-payload';

/**
 * Returns ServerUnreachable if `error` means that no server answers or accepts the request, the typed error for a payload that cannot be
 * decoded, and `error` otherwise.
 */
export function orLostServer(error: unknown): unknown {
  if (isCadreError(error)) return error;
  if (!isLost(error) && !isOverLimit(error)) return decodingError(error) ?? error;
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const reason = cause instanceof Error ? cause.message : String(cause);
  const message = isLost(error)
    ? `Lost the Temporal server: ${reason}`
    : `The Temporal server is at a limit: ${reason}. Try again, or raise \`frontend.namespaceCount\` or the server's rate limit`;
  return new CadreError('ServerUnreachable', message, { cause: error });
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
