/** Requests that the Temporal server refuses because a limit of concurrent requests or a rate limit is reached. */
import { GRPC_STATUS } from './grpc-status';

interface Status {
  readonly code?: unknown;
  readonly details?: unknown;
  /** The errors of a worker's connection have their text here. */
  readonly message?: unknown;
}

/** Returns true for the gRPC status of such a refusal. Other causes, such as a large message, have the same code. */
export function isLimitStatus({ code, details, message }: Status): boolean {
  const namesLimit = (text: unknown): boolean => /(poller|rate) limit exceeded/i.test(String(text));
  return code === GRPC_STATUS.resourceExhausted && [details, message].some(namesLimit);
}

/** Returns true if the server has refused a request at such a limit. The SDK wraps some errors of gRPC. */
export function isOverLimit(error: unknown): boolean {
  return error instanceof Error && isLimitStatus(error.cause ?? error);
}

/** Ignores a refusal at such a limit. Throws any other error. */
export function unlessOverLimit(error: unknown): undefined {
  if (!isOverLimit(error)) throw error;
  return undefined;
}

let hasFallback = false;

/** Makes a request that Cadre's connection does not repeat at such a limit. `send` must start it synchronously. */
export function withFallback<Answer>(send: () => Promise<Answer>): Promise<Answer> {
  hasFallback = true;
  try {
    return send();
  } finally {
    hasFallback = false;
  }
}

/** Returns true while {@link withFallback} starts a request. */
export function startsWithFallback(): boolean {
  return hasFallback;
}
