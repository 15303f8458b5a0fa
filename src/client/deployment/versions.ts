/** The versions of a cadre's worker deployment, and the tasks that still need old versions. */
import type { Client } from '@temporalio/client';
import { defaultPayloadConverter } from '@temporalio/common';
import { temporal } from '@temporalio/proto';
import { taskQueue } from '../../core/naming/names';
import { hasFunction } from './awake';
import { GRPC_STATUS, hasStatus, unlessNotFound } from '../connection/grpc-status';
import { QUEUE_TYPES, currentVersion, describeQueue } from './queue';
import { type ListedExecution, listExecutions } from '../listing/list-executions';

export interface Version {
  readonly deployment: string;
  readonly buildId: string;
}

export interface Queue {
  readonly name: string;
  readonly kind: keyof typeof QUEUE_TYPES;
}

export function isSameQueue(one: Queue, other: Queue): boolean {
  return one.name === other.name && one.kind === other.kind;
}

export interface VersionReport extends Version {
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

/** Search attribute with the version of a workflow, as `DEPLOYMENT:BUILD_ID`. A deployment's name has no colon. */
const VERSION_ATTRIBUTE = 'TemporalWorkerDeploymentVersion';
/** Query for the workflows that need their version. */
const PINNED = 'TemporalWorkflowVersioningBehavior = "Pinned"';
const PINNED_TASKS = `${PINNED} AND ExecutionStatus = "Running"`;
const PAGE_SIZE = 100;
const CURRENT = temporal.api.enums.v1.WorkerDeploymentVersionStatus.WORKER_DEPLOYMENT_VERSION_STATUS_CURRENT;

export type VersionSummary = temporal.api.deployment.v1.WorkerDeploymentInfo.IWorkerDeploymentVersionSummary;

/**
 * Returns the versions that have workers, functions or tasks, latest first. Returns an empty list if the
 * server has no deployment for `cadre`. Unused versions and the deployments of other cadres cost no requests.
 */
export async function readVersions(client: Client, cadre: string): Promise<VersionReport[]> {
  if (!(await hasDeployments(client))) return [];
  const queue = taskQueue(cadre);
  const [{ pollers }, routed, pinned] = await Promise.all([
    describeQueue(client, queue, 'workflow'),
    currentVersion(client, queue),
    pinnedTasks(client, queue),
  ]);
  const names = [
    routed?.deploymentName,
    ...pollers.map(({ deployment }) => deployment),
    ...[...pinned.keys()].map((version) => version.split(':')[0]),
    // The default for functions, which may only serve a pool.
    cadre,
  ].flatMap((name) => name || []);
  const summaries = await Promise.all([...new Set(names)].map((name) => versionSummaries(client, name)));
  const reports = summaries.flat().map(async ({ deploymentVersion, status }) => {
    const [deployment, buildId] = [deploymentVersion?.deploymentName ?? '', deploymentVersion?.buildId ?? ''];
    const current = status === CURRENT;
    const tasks = [...(pinned.get(`${deployment}:${buildId}`) ?? [])];
    const polled = pollers.some((poller) => poller.deployment === deployment && poller.version === buildId);
    const isUsed = current || polled || tasks.length > 0;
    const functions = isUsed && (await hasFunction(client, { deploymentName: deployment, buildId }));
    return { deployment, buildId, current, polled, functions, tasks };
  });
  return (await Promise.all(reports)).filter(
    ({ polled, functions, tasks }) => polled || functions || tasks.length > 0,
  );
}

/** Returns the command that sends new tasks to a version. */
export function currentCommand({ deployment, buildId }: Version): string {
  return `cadre deploy workers --deployment ${deployment} --build-id ${buildId}`;
}

/** The build id that gets the new tasks of a deployment. */
interface Routing {
  readonly current: string | undefined;
  /** Makes a change fail if another one came first. */
  readonly conflictToken: Uint8Array | null;
}

export async function readRouting(
  { workflowService, options: { namespace } }: Client,
  deploymentName: string,
): Promise<Routing> {
  const described = await workflowService
    .describeWorkerDeployment({ namespace, deploymentName })
    .catch(unlessNotFound);
  const routing = described?.workerDeploymentInfo?.routingConfig;
  return {
    current: routing?.currentDeploymentVersion?.buildId || undefined,
    conflictToken: described?.conflictToken ?? null,
  };
}

/** Returns the queues that the workers of a version have ever polled. */
export async function readVersionQueues(
  { workflowService, options: { namespace } }: Client,
  { deployment, buildId }: Version,
): Promise<Queue[]> {
  const deploymentVersion = { deploymentName: deployment, buildId };
  const described = await workflowService
    .describeWorkerDeploymentVersion({ namespace, deploymentVersion })
    .catch(unlessNotFound);
  return (described?.versionTaskQueues ?? []).flatMap(({ name, type }) => {
    const kind = (['workflow', 'activity'] as const).find((one) => QUEUE_TYPES[one] === type);
    return name && kind ? { name, kind } : [];
  });
}

/** Returns the query for the running workflows of a version. */
export function runningOn({ deployment, buildId }: Version): string {
  return `ExecutionStatus = "Running" AND ${VERSION_ATTRIBUTE} = ${JSON.stringify(`${deployment}:${buildId}`)}`;
}

/** Returns the number of running workflows that need a version, on all queues. */
export async function countPinned(
  { workflowService, options: { namespace } }: Client,
  version: Version,
): Promise<number> {
  const query = `${PINNED} AND ${runningOn(version)}`;
  const { count } = await workflowService.countWorkflowExecutions({ namespace, query });
  return Number(count);
}

/** Lists the running workflows of a team that only this version can continue. */
export function listPinned(client: Client, cadre: string, version: Version): AsyncIterable<ListedExecution> {
  const query = `${PINNED} AND ${runningOn(version)} AND TaskQueue = ${JSON.stringify(taskQueue(cadre))}`;
  return listExecutions(client, { query });
}

/** Returns the versions of a deployment, latest first. Returns an empty list if there is no such deployment. */
export async function versionSummaries(
  { workflowService, options: { namespace } }: Client,
  deploymentName: string,
): Promise<VersionSummary[]> {
  const described = await workflowService
    .describeWorkerDeployment({ namespace, deploymentName })
    .catch(unlessNotFound);
  return described?.workerDeploymentInfo?.versionSummaries ?? [];
}

async function hasDeployments({ workflowService, options: { namespace } }: Client): Promise<boolean> {
  try {
    const { workerDeployments } = await workflowService.listWorkerDeployments({ namespace });
    return workerDeployments.length > 0;
  } catch (error) {
    // Older servers and the test server have no worker deployments.
    if (hasStatus(error, GRPC_STATUS.unimplemented)) return false;
    throw error;
  }
}

/**
 * Returns up to {@link TASKS_SHOWN} running tasks per version. The namespace shares a rate limit for lists, so one
 * query covers all versions. If it has several pages, it is repeated without the versions that have enough tasks.
 */
async function pinnedTasks(client: Client, queue: string): Promise<Map<string, Set<string>>> {
  const tasks = new Map<string, Set<string>>();
  const complete = (): string[] =>
    [...tasks].filter(([, ids]) => ids.size === TASKS_SHOWN).map(([name]) => name);
  for (let hasMore = true; hasMore;) {
    const excluded = complete().map((version) => `${VERSION_ATTRIBUTE} != ${JSON.stringify(version)}`);
    const query = [PINNED_TASKS, `TaskQueue = ${JSON.stringify(queue)}`, ...excluded].join(' AND ');
    let listed = 0;
    for await (const { workflowId, raw } of listExecutions(client, { query, pageSize: PAGE_SIZE })) {
      const payload = raw.searchAttributes?.indexedFields?.[VERSION_ATTRIBUTE];
      const version = payload ? defaultPayloadConverter.fromPayload<string>(payload) : '';
      const ids = tasks.get(version) ?? new Set();
      if (version !== '' && ids.size < TASKS_SHOWN) tasks.set(version, ids.add(workflowId));
      listed += 1;
      if (listed % PAGE_SIZE === 0 && complete().length > excluded.length) break;
    }
    hasMore = listed >= PAGE_SIZE && complete().length > excluded.length;
  }
  return tasks;
}
