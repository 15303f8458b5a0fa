/** Requests that the Temporal server refuses because a limit of concurrent requests or a rate limit is reached. */
import { google, temporal } from '@temporalio/proto';
import { GRPC_STATUS } from './grpc-status';

interface Status {
  readonly code?: unknown;
  readonly details?: unknown;
  /** The errors of a worker's connection have their text here. */
  readonly message?: unknown;
  /** Absent in errors that have a `code`, but are not from gRPC. */
  readonly metadata?: { get?(name: string): readonly unknown[] };
}

const { ResourceExhaustedCause } = temporal.api.enums.v1;
/** Causes that concern one workflow or deployment. The server still accepts other requests. */
const LOCAL_CAUSES: readonly unknown[] = [
  ResourceExhaustedCause.RESOURCE_EXHAUSTED_CAUSE_BUSY_WORKFLOW,
  ResourceExhaustedCause.RESOURCE_EXHAUSTED_CAUSE_WORKER_DEPLOYMENT_LIMITS,
];

/** Returns true for the gRPC status of such a refusal. */
export function isLimitStatus(status: Status): boolean {
  const { code, details, message, metadata } = status;
  if (code !== GRPC_STATUS.resourceExhausted || metadata === undefined) return false;
  // gRPC itself uses this code for a large message, and gives no typed cause.
  if ([details, message].some((text) => /larger than max/.test(String(text)))) return false;
  return !LOCAL_CAUSES.includes(readCause(status));
}

/** Returns the `ResourceExhaustedCause`, or undefined if the status has none, as when a proxy has refused. */
function readCause({ metadata }: Status): number | undefined {
  const bytes = metadata?.get?.('grpc-status-details-bin')[0];
  if (!ArrayBuffer.isView(bytes)) return undefined;
  try {
    const { details } = google.rpc.Status.decode(bytes as Uint8Array);
    const value = details.find((one) => one.type_url?.endsWith('.ResourceExhaustedFailure'))?.value;
    return value ? temporal.api.errordetails.v1.ResourceExhaustedFailure.decode(value).cause : undefined;
  } catch {
    // This also runs in an interceptor, where an error about damaged details would end the process.
    return undefined;
  }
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
