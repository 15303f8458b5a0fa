/** Decides which versions are no longer needed after a deployment. */
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { NEEDS_ATTENTION } from '../../core/naming/names';
import { tsToMs } from '../../core/time/sdk-time';
import { unlessNotFound } from '../connection/grpc-status';
import { canBeDismissed } from '../task/user-wait';
import {
  TASKS_SHOWN,
  type Version,
  type VersionSummary,
  countPinned,
  listPinned,
  readVersions,
  versionSummaries,
} from './versions';

export interface NeededVersion extends Version {
  /**
   * Why its workers must keep running: it gets a share of the new tasks, it has running workflows, or work waits in
   * its queues. `unknown`: no work was found, but Temporal has not confirmed that there is none.
   */
  readonly reason: 'ramping' | 'running' | 'backlog' | 'unknown';
  /** Number of running workflows that only this version can continue. */
  readonly running: number;
  /** Ids of some of the team's tasks among them. */
  readonly tasks: readonly string[];
  /** Ids of up to five turns among them that wait only for their users, which `dismiss` ends. Absent if none was found. */
  readonly waitingTurns?: readonly string[];
  /** True if Temporal sends it a share of the new tasks. */
  readonly ramping: boolean;
  /** Its status in Temporal. `inactive`: it has never been current. `current`: it may be so in another deployment. */
  readonly status: 'inactive' | 'current' | 'ramping' | 'draining' | 'drained' | 'unknown';
}

export interface OldVersions {
  /** The versions that certainly have no work. */
  readonly canStop: Version[];
  /** All others, including those for which the answer is not known yet. */
  readonly mustStay: NeededVersion[];
}

/** Time in ms for the search for waiting turns in one version. The check must not fail because of a hint. */
const SEARCH_TIME_LIMIT = 5000;

const STATUS = temporal.api.enums.v1.WorkerDeploymentVersionStatus;
const STATUS_NAMES: Partial<Record<number, NeededVersion['status']>> = {
  [STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_CREATED]: 'inactive',
  [STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_INACTIVE]: 'inactive',
  [STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_CURRENT]: 'current',
  [STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_RAMPING]: 'ramping',
  [STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_DRAINING]: 'draining',
  [STATUS.WORKER_DEPLOYMENT_VERSION_STATUS_DRAINED]: 'drained',
};

/** Returns the versions other than `current` that have workers or tasks, or have not drained yet. Changes nothing. */
export async function readOldVersions(client: Client, cadre: string, current: Version): Promise<OldVersions> {
  const { deployment } = current;
  const summaries = await versionSummaries(client, deployment);
  const undrained = summaries
    .filter((summary) => !['inactive', 'drained'].includes(statusOf(summary)))
    .map(({ deploymentVersion }) => ({ deployment, buildId: deploymentVersion?.buildId ?? '', tasks: [] }));
  const candidates = [...(await readVersions(client, cadre)), ...undrained];

  const old: OldVersions = { canStop: [], mustStay: [] };
  const seen = [current];
  // One at a time, because the whole namespace shares the rate limit for counting workflows.
  for (const { tasks, ...candidate } of candidates) {
    const version = { deployment: candidate.deployment, buildId: candidate.buildId };
    if (seen.some((one) => one.deployment === version.deployment && one.buildId === version.buildId))
      continue;
    seen.push(version);
    const own =
      version.deployment === deployment ? summaries : await versionSummaries(client, version.deployment);
    const need = await readNeed(client, version, own);
    if (need === undefined) {
      old.canStop.push(version);
      continue;
    }
    const waitingTurns = need.reason === 'running' ? await findWaitingTurns(client, cadre, version) : [];
    old.mustStay.push({ ...version, ...need, tasks, ...(waitingTurns.length > 0 && { waitingTurns }) });
  }
  return old;
}

async function findWaitingTurns(client: Client, cadre: string, version: Version): Promise<string[]> {
  const deadline = Date.now() + SEARCH_TIME_LIMIT;
  const turns: string[] = [];
  for await (const { workflowId, memo } of listPinned(client, cadre, version)) {
    if (memo?.[NEEDS_ATTENTION] && (await canBeDismissed(client, workflowId))) turns.push(workflowId);
    if (turns.length === TASKS_SHOWN || Date.now() > deadline) break;
  }
  return turns;
}

/**
 * Returns why a version is still needed, or undefined if it is not. `summaries`: all versions of its deployment.
 *
 * Temporal's lists lag, so an empty count proves nothing. Temporal allows for that before it reports a version as
 * drained. That status alone is not enough either: a reset can pin a workflow to a drained version.
 */
export async function readNeed(
  client: Client,
  version: Version,
  summaries: readonly VersionSummary[],
): Promise<Omit<NeededVersion, keyof Version | 'tasks'> | undefined> {
  const { deployment: deploymentName, buildId } = version;
  const described = await client.workflowService
    .describeWorkerDeploymentVersion({
      namespace: client.options.namespace,
      deploymentVersion: { deploymentName, buildId },
      reportTaskQueueStats: true,
    })
    .catch(unlessNotFound);
  // A workflow that waits for its first task may be missing in the count.
  const hasBacklog = described?.versionTaskQueues.some(
    ({ stats }) => Number(stats?.approximateBacklogCount ?? 0) > 0,
  );
  const running = await countPinned(client, version);

  // The deployment and the version each have a status, and learn of a change at different times.
  const summary = summaries.find(({ deploymentVersion }) => deploymentVersion?.buildId === buildId);
  const [listed, own] = [statusOf(summary), statusOf(described?.workerDeploymentVersionInfo)];
  const status = listed === 'drained' || listed === 'inactive' ? own : listed;
  const need = { running, ramping: status === 'ramping', status };
  if (need.ramping) return { reason: 'ramping', ...need };
  if (running > 0) return { reason: 'running', ...need };
  if (hasBacklog === true) return { reason: 'backlog', ...need };
  const isUnused = summary !== undefined && isReplaced(summary, summaries) && own === listed;
  return isUnused ? undefined : { reason: 'unknown', ...need };
}

/** True for a drained version, and for one that never got tasks and is older than the current one. */
export function isReplaced(summary: VersionSummary, summaries: readonly VersionSummary[]): boolean {
  if (statusOf(summary) !== 'inactive') return statusOf(summary) === 'drained';
  const current = summaries.find((other) => statusOf(other) === 'current');
  return current !== undefined && tsToMs(summary.createTime) < tsToMs(current.createTime);
}

function statusOf(version: Pick<VersionSummary, 'status'> | null | undefined): NeededVersion['status'] {
  return STATUS_NAMES[version?.status ?? 0] ?? 'unknown';
}
