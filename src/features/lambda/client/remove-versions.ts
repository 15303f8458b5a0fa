/**
 * Deletes the unused function versions of a worker deployment. Each version with a function has a worker controller
 * until it is deleted, and a namespace allows 100 of those. Temporal only cleans up if a single deployment has 100.
 */
import { type Client, isGrpcServiceError } from '@temporalio/client';
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';
import { hasFunction } from '../../../client/deployment/awake';
import { isReplaced, readNeed } from '../../../client/deployment/old-versions';
import { type Version, type VersionSummary, versionSummaries } from '../../../client/deployment/versions';

export interface RemovedVersions {
  /** Build ids of the deleted versions. */
  readonly removed: readonly string[];
  /** The server's error, if it has ended the removal. */
  readonly problem?: string;
}

/** Deletes the versions of `deployment` that have a function and no work, except the version `keep`. */
export async function removeUnusedVersions(
  client: Client,
  deployment: string,
  keep: string,
): Promise<RemovedVersions> {
  const removed: string[] = [];
  try {
    const summaries = await versionSummaries(client, deployment);
    // One at a time, because the whole namespace shares the rate limit for counting workflows.
    for (const summary of summaries.toReversed()) {
      const buildId = summary.deploymentVersion?.buildId ?? '';
      if (buildId === keep || !isReplaced(summary, summaries)) continue;
      if (await removeIfUnused(client, { deployment, buildId }, summaries)) removed.push(buildId);
    }
    return { removed };
  } catch (error) {
    if (!isGrpcServiceError(error)) throw error;
    return { removed, problem: error.details };
  }
}

/** Returns true if it has deleted the version. The rule is the same as for workers that can stop. */
async function removeIfUnused(
  client: Client,
  version: Version,
  summaries: readonly VersionSummary[],
): Promise<boolean> {
  const { namespace, identity } = client.options;
  const deploymentVersion = { deploymentName: version.deployment, buildId: version.buildId };
  try {
    if (!(await hasFunction(client, deploymentVersion))) return false;
    if ((await readNeed(client, version, summaries)) !== undefined) return false;
    await client.workflowService.deleteWorkerDeploymentVersion({ namespace, deploymentVersion, identity });
    return true;
  } catch (error) {
    // The version has recent pollers or is in use again, or another deployment has deleted it.
    if (hasStatus(error, GRPC_STATUS.failedPrecondition) || hasStatus(error, GRPC_STATUS.notFound))
      return false;
    throw error;
  }
}
