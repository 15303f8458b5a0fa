/** Reads and changes the worker version on which a workflow stays. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { mapConcurrently } from '../../util/map-concurrently';
import { unlessNotFound } from '../connection/grpc-status';
import { hasFunction } from './awake';
import { livePollers } from './queue';
import type { Version } from './versions';

const { VERSIONING_BEHAVIOR_PINNED } = temporal.api.enums.v1.VersioningBehavior;
const { PINNED_OVERRIDE_BEHAVIOR_PINNED } =
  temporal.api.workflow.v1.VersioningOverride.PinnedOverrideBehavior;
const READS_AT_ONCE = 8;
const IDS_SHOWN = 3;

/** A version without workers, and the running workflows that need it. */
export interface StoppedVersion extends Version {
  readonly ids: readonly string[];
}

/** Returns undefined if the workflow has no version, or follows the current one. */
export function pinnedVersionOf({ raw }: WorkflowExecutionDescription): Version | undefined {
  const { behavior, deploymentVersion, versioningOverride } = raw.workflowExecutionInfo?.versioningInfo ?? {};
  const own = behavior === VERSIONING_BEHAVIOR_PINNED ? deploymentVersion : undefined;
  const { deploymentName, buildId } = (versioningOverride ? versioningOverride.pinned?.version : own) ?? {};
  return deploymentName && buildId ? { deployment: deploymentName, buildId } : undefined;
}

export async function pinWorkflow(
  { workflowService, options: { namespace } }: Client,
  { workflowId, runId }: WorkflowExecutionDescription,
  { deployment, buildId }: Version,
): Promise<void> {
  const version = { deploymentName: deployment, buildId };
  await workflowService.updateWorkflowExecutionOptions({
    namespace,
    workflowExecution: { workflowId, runId },
    workflowExecutionOptions: {
      versioningOverride: { pinned: { behavior: PINNED_OVERRIDE_BEHAVIOR_PINNED, version } },
    },
    updateMask: { paths: ['versioning_override'] },
  });
}

/** Returns true if a worker or a function runs the workflows of `queue` for this version. */
export async function hasWorkers(
  client: Client,
  queue: string,
  { deployment, buildId }: Version,
): Promise<boolean> {
  const pollers = await livePollers(client, queue);
  return (
    pollers.some((one) => one.deployment === deployment && one.version === buildId) ||
    hasFunction(client, { deploymentName: deployment, buildId })
  );
}

/** Returns the versions without workers on which any of the workflows `ids` still runs. */
export async function findStoppedVersions(client: Client, ids: readonly string[]): Promise<StoppedVersion[]> {
  const described = await mapConcurrently(ids, READS_AT_ONCE, (id) =>
    client.workflow.getHandle(id).describe().catch(unlessNotFound),
  );
  const groups = new Map<string, { queue: string; version: Version; ids: string[] }>();
  for (const found of described) {
    const version = found?.status.name === 'RUNNING' ? pinnedVersionOf(found) : undefined;
    if (found === undefined || version === undefined) continue;
    const key = JSON.stringify([found.taskQueue, version]);
    if (!groups.has(key)) groups.set(key, { queue: found.taskQueue, version, ids: [] });
    groups.get(key)?.ids.push(found.workflowId);
  }
  const stopped: StoppedVersion[] = [];
  for (const { queue, version, ids: own } of groups.values())
    if (!(await hasWorkers(client, queue, version))) stopped.push({ ...version, ids: own });
  return stopped;
}

export function formatStoppedVersion({ deployment, buildId, ids }: StoppedVersion): string {
  const more = ids.length > IDS_SHOWN ? ` and ${ids.length - IDS_SHOWN} more` : '';
  return `No worker runs the version ${buildId} of ${deployment}, so ${ids.slice(0, IDS_SHOWN).join(', ')}${more} can neither continue nor stop and be undone`;
}

/** Returns the command that starts a worker of a version. It must run in the code of that version. */
export function workerCommand({ deployment, buildId }: Version): string {
  return `npx --no-install cadre worker --deployment ${deployment} --build-id ${buildId}`;
}
