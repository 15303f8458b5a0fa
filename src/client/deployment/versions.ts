/** The versions of a cadre's worker deployment, and the tasks that still need old versions. */
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { taskQueue } from '../../core/names';
import { hasFunction } from './awake';
import { GRPC_STATUS, hasStatus } from '../connection/grpc-status';
import { describeQueue } from './queue';

export interface VersionReport {
  readonly deployment: string;
  readonly buildId: string;
  /** True if new tasks start on this version. */
  readonly current: boolean;
  /** True if a worker with this version runs. */
  readonly polled: boolean;
  /** True if Temporal invokes a function for tasks on this version. */
  readonly functions: boolean;
  /** Tasks that stay on this version until they end, at most {@link TASKS_SHOWN}. */
  readonly tasks: readonly string[];
}

export const TASKS_SHOWN = 5;

/**
 * Returns the versions that have workers, functions or tasks, latest first. Returns an empty list if the
 * server has no deployment for `cadre`.
 */
export async function readVersions(client: Client, cadre: string): Promise<VersionReport[]> {
  const queue = taskQueue(cadre);
  const { pollers } = await describeQueue(client, queue, 'workflow');
  const reports = (await summaries(client)).map(async ({ deployment, buildId, current }) => {
    const tasks = await tasksOf(client, queue, `${deployment}:${buildId}`);
    const polled = pollers.some(({ version }) => version === buildId);
    const isUsed = current || polled || tasks.length > 0;
    const functions = isUsed && (await hasFunction(client, { deploymentName: deployment, buildId }));
    return { deployment, buildId, current, polled, functions, tasks };
  });
  return (await Promise.all(reports)).filter(
    ({ polled, functions, tasks }) => polled || functions || tasks.length > 0,
  );
}

/** Returns the command that sends new tasks to a version. */
export function currentCommand({
  deployment,
  buildId,
}: Pick<VersionReport, 'deployment' | 'buildId'>): string {
  return `temporal worker deployment set-current-version --deployment-name ${deployment} --build-id ${buildId}`;
}

type Summary = Pick<VersionReport, 'deployment' | 'buildId' | 'current'>;

async function summaries({ workflowService, options: { namespace } }: Client): Promise<Summary[]> {
  const listed = await workflowService.listWorkerDeployments({ namespace }).catch((error: unknown) => {
    // Older servers and the test server have no worker deployments.
    if (hasStatus(error, GRPC_STATUS.unimplemented)) return { workerDeployments: [] };
    throw error;
  });
  // The server lists a new deployment without its name at first.
  const names = (listed.workerDeployments ?? []).flatMap(({ name }) => name || []);
  const described = names.map(async (deploymentName) => {
    const request = { namespace, deploymentName };
    const { workerDeploymentInfo: info } = await workflowService.describeWorkerDeployment(request);
    return (info?.versionSummaries ?? []).map(({ deploymentVersion, status }) => ({
      deployment: deploymentVersion?.deploymentName ?? '',
      buildId: deploymentVersion?.buildId ?? '',
      current: status === CURRENT,
    }));
  });
  return (await Promise.all(described)).flat();
}

const CURRENT = temporal.api.enums.v1.WorkerDeploymentVersionStatus.WORKER_DEPLOYMENT_VERSION_STATUS_CURRENT;

async function tasksOf(client: Client, queue: string, version: string): Promise<string[]> {
  const pinned = `TemporalWorkerDeploymentVersion = ${JSON.stringify(version)} AND TemporalWorkflowVersioningBehavior = "Pinned"`;
  const query = `${pinned} AND TaskQueue = ${JSON.stringify(queue)} AND ExecutionStatus = "Running"`;
  const ids: string[] = [];
  for await (const { workflowId } of client.workflow.list({ query, pageSize: TASKS_SHOWN })) {
    ids.push(workflowId);
    if (ids.length === TASKS_SHOWN) break;
  }
  return ids;
}
