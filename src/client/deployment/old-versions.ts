/** Decides which workers can stop after a deployment. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import {
  type Version,
  countPinned,
  readRouting,
  readVersionQueues,
  readVersions,
  versionSummaries,
} from './versions';

export interface NeededVersion extends Version {
  /** Number of running workflows that only this version can continue. */
  readonly running: number;
  /** Ids of some of the team's tasks among them. */
  readonly tasks: readonly string[];
  /** True if Temporal sends it a share of the new tasks. */
  readonly ramping: boolean;
}

export interface OldVersions {
  readonly canStop: Version[];
  readonly mustStay: NeededVersion[];
}

/** Time in ms for a task that started just before the deployment to appear in Temporal's lists. */
const LIST_DELAY = 5000;
const DRAINING =
  temporal.api.enums.v1.WorkerDeploymentVersionStatus.WORKER_DEPLOYMENT_VERSION_STATUS_DRAINING;

/** Returns the versions other than `current` that have workers or tasks, or were replaced recently. */
export async function readOldVersions(client: Client, cadre: string, current: Version): Promise<OldVersions> {
  const { deployment } = current;
  const routing = await readRouting(client, deployment);
  const draining = (await versionSummaries(client, deployment))
    .filter(({ status }) => status === DRAINING)
    .map(({ deploymentVersion }) => ({ deployment, buildId: deploymentVersion?.buildId ?? '', tasks: [] }));
  await delay(Math.max(0, Math.min(LIST_DELAY, routing.changedAt + LIST_DELAY - Date.now())));
  const candidates = [...(await readVersions(client, cadre)), ...draining];

  const old: OldVersions = { canStop: [], mustStay: [] };
  const seen = [current];
  // One at a time, because the whole namespace shares the rate limit for counting workflows.
  for (const { tasks, ...candidate } of candidates) {
    const version = { deployment: candidate.deployment, buildId: candidate.buildId };
    if (seen.some((one) => one.deployment === version.deployment && one.buildId === version.buildId))
      continue;
    seen.push(version);
    // A workflow that waits for its first task may be missing in the count.
    const hasBacklog = (await readVersionQueues(client, version, { stats: true })).some(
      ({ backlog }) => backlog > 0,
    );
    const running = await countPinned(client, version);
    const ramping = version.deployment === deployment && version.buildId === routing.ramping;
    if (running > 0 || hasBacklog || ramping) old.mustStay.push({ ...version, running, tasks, ramping });
    else old.canStop.push(version);
  }
  return old;
}
