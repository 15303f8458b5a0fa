import type { Client } from '@temporalio/client';
import { CadreError } from '../../../core/errors/failures';
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';

/** Query for the system workflows that invoke functions. Their ids end with `:DEPLOYMENT:BUILD_ID`. */
const CONTROLLERS = 'TemporalNamespaceDivision = "TemporalWorkerControllerInstance"';

/**
 * Returns VersionLimitReached if a limit explains why the server has not created a version. Temporal 1.31 reports the
 * limit of worker controllers and a refused invocation as the same internal error. Only the latter starts a controller.
 */
export async function versionLimitError(
  client: Client,
  { deployment, buildId }: { readonly deployment: string; readonly buildId: string },
  cause: Error & { readonly details: string },
): Promise<CadreError | undefined> {
  const refused = `Temporal cannot add the version ${buildId} to the deployment ${deployment}`;
  if (/\bmaximum (worker controller|number of versions|deployments)/.test(cause.details))
    return new CadreError('VersionLimitReached', `${refused}: ${cause.details}`, { cause });
  if (!hasStatus(cause, GRPC_STATUS.internal)) return undefined;
  let running = 0;
  try {
    for await (const { workflowId, status } of client.workflow.list({ query: CONTROLLERS })) {
      if (workflowId.endsWith(`:${deployment}:${buildId}`)) return undefined;
      if (status.name === 'RUNNING') running += 1;
    }
  } catch {
    // The caller reports the server's first error.
    return undefined;
  }
  if (running === 0) return undefined;
  const reason = `the namespace has ${running} versions with a function, which is probably its limit`;
  return new CadreError('VersionLimitReached', `${refused}: ${reason}`, { cause });
}
