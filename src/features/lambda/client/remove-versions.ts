/**
 * Deletes the unused function versions of a worker deployment. Each version with a function has a worker controller
 * until it is deleted, and a namespace allows 100 of those. Temporal only cleans up if a single deployment has 100.
 */
import { type Client, isGrpcServiceError } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { tsToMs } from '../../../core/sdk-time';
import { GRPC_STATUS, hasStatus } from '../../../client/connection/grpc-status';
import {
  type Version,
  type VersionSummary,
  countPinned,
  versionSummaries,
} from '../../../client/deployment/versions';

export interface RemovedVersions {
  /** Build ids of the deleted versions. */
  readonly removed: readonly string[];
  /** The server's error, if it has ended the removal. */
  readonly problem?: string;
}

const STATUS = temporal.api.enums.v1.WorkerDeploymentVersionStatus;

/** Deletes the versions of `deployment` that have a function and no work, except the version `keep`. */
export async function removeUnusedVersions(
  client: Client,
  deployment: string,
  keep: string,
): Promise<RemovedVersions> {
  const removed: string[] = [];
  try {
    const summaries = await versionSummaries(client, deployment);
    const current = summaries.find(
      ({ status }) => status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_CURRENT,
    );
    // One at a time, because the whole namespace shares the rate limit for counting workflows.
    for (const summary of summaries.toReversed()) {
      const buildId = summary.deploymentVersion?.buildId ?? '';
      if (buildId === keep || !isReplaced(summary, current)) continue;
      if (await removeIfUnused(client, { deployment, buildId })) removed.push(buildId);
    }
    return { removed };
  } catch (error) {
    if (!isGrpcServiceError(error)) throw error;
    return { removed, problem: error.details };
  }
}

/** True for a drained version, and for one that never got tasks and is older than the current one. */
function isReplaced({ status, createTime }: VersionSummary, current: VersionSummary | undefined): boolean {
  if (status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_DRAINED) return true;
  const wasNeverCurrent =
    status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_CREATED ||
    status === STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_INACTIVE;
  return wasNeverCurrent && current !== undefined && tsToMs(createTime) < tsToMs(current.createTime);
}

/**
 * Returns true if it has deleted the version. The status alone is not enough: a workflow can be pinned to a version
 * after it has drained, for example by a reset, and the server would still delete it.
 */
async function removeIfUnused(client: Client, version: Version): Promise<boolean> {
  const { workflowService } = client;
  const { namespace, identity } = client.options;
  const request = {
    namespace,
    deploymentVersion: { deploymentName: version.deployment, buildId: version.buildId },
  };
  try {
    const { workerDeploymentVersionInfo: info, versionTaskQueues: queues } =
      await workflowService.describeWorkerDeploymentVersion({ ...request, reportTaskQueueStats: true });
    if (Object.keys(info?.computeConfig?.scalingGroups ?? {}).length === 0) return false;
    // A workflow that waits for its first task may be missing in the count below.
    if (queues.some(({ stats }) => Number(stats?.approximateBacklogCount ?? 0) > 0)) return false;
    if ((await countPinned(client, version)) > 0) return false;
    await workflowService.deleteWorkerDeploymentVersion({ ...request, identity });
    return true;
  } catch (error) {
    // The version has recent pollers or is in use again, or another deployment has deleted it.
    if (hasStatus(error, GRPC_STATUS.failedPrecondition) || hasStatus(error, GRPC_STATUS.notFound))
      return false;
    throw error;
  }
}
