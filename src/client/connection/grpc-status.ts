import { type Client, WorkflowNotFoundError } from '@temporalio/client';
import { CadreError, isCadreError } from '../../core/errors/failures';

/**
 * gRPC status codes that Cadre distinguishes (https://grpc.io/docs/guides/status-codes). The SDK does not
 * export them.
 */
export const GRPC_STATUS = {
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** Returns true if the server answered with `status`. The SDK wraps some errors of gRPC. */
export function hasStatus(error: unknown, status: number): boolean {
  return error instanceof Error && ((error.cause ?? error) as { code?: unknown }).code === status;
}

/**
 * Returns true if the server has no such workflow. For ids that no workflow can have, such as an empty one,
 * the server reports an invalid argument.
 */
export function isNotFound(error: unknown): boolean {
  if (error instanceof WorkflowNotFoundError) return true;
  return [GRPC_STATUS.notFound, GRPC_STATUS.invalidArgument].some((status) => hasStatus(error, status));
}

/** Returns true if the server has refused an update or a query because the workflow's last tasks have not completed. */
export function isRefusedForNow(error: unknown): boolean {
  if (!hasStatus(error, GRPC_STATUS.failedPrecondition)) return false;
  const { message } = ((error as Error).cause ?? error) as Error;
  return /Unable to (perform workflow execution update|query workflow)|Update-with-Start could not be executed/.test(
    message,
  );
}

/** Time limit for the answer of a server, in ms. */
const ANSWER_TIME_LIMIT = 2000;

/** Returns true if the server answers. */
export async function answers(client: Client): Promise<boolean> {
  try {
    await client.withDeadline(Date.now() + ANSWER_TIME_LIMIT, () => client.workflowService.getSystemInfo({}));
    return true;
  } catch {
    return false;
  }
}

/** Returns ServerUnreachable if a read failed because the server is gone, otherwise `error`. */
export async function readError(error: unknown, client: Client): Promise<unknown> {
  if (isCadreError(error) || (await answers(client))) return error;
  return new CadreError('ServerUnreachable', 'Lost the Temporal server', { cause: error });
}

/** Ignores the error of a call to a workflow that does not exist or has ended. Throws any other. */
export function unlessNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
  return undefined;
}
