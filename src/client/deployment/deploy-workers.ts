/** Makes a version of long-running workers current, as soon as they answer on all queues of the team. */
import type { Client } from '@temporalio/client';
import { CadreError } from '../../core/errors/failures';
import { breakersQueue, leaderQueue, poolQueue, taskQueue } from '../../core/naming/names';
import { pollFor } from '../../util/waiting';
import { currentVersion } from './queue';
import { type Queue, type Version, isSameQueue, readRouting, readVersionQueues } from './versions';
import { waitForWorkers } from './wait-for-workers';

/** The parts of a team's configuration that decide which queues it uses. */
export interface TeamLayout {
  readonly cadre: string;
  /** Undefined if the configuration is unknown. The pools of the current version then apply. */
  readonly pools: readonly string[] | undefined;
  /** True if the leader is elected. It then polls without a version. */
  readonly elected: boolean;
}

export interface DeployedWorkers extends Version {
  /** False if the version was already current. */
  readonly changed: boolean;
  /** Build id of the version that it has replaced. */
  readonly previous?: string;
  readonly queues: readonly string[];
}

const POLL_INTERVAL = 500;

/** The usual fix of DeploymentFailed is for functions. */
class DeploymentError extends CadreError {
  constructor(
    private readonly version: Version,
    message: string,
  ) {
    super('DeploymentFailed', message);
  }

  override get fix(): string {
    const { deployment, buildId } = this.version;
    return `Keep the old workers running. Check that \`cadre worker --deployment ${deployment} --build-id ${buildId}\` runs for every role and pool, then deploy again.`;
  }
}

/**
 * Resolves when new tasks start on `version`. Throws DeploymentFailed if its workers do not answer within `timeout` ms, or if
 * another version becomes current during the wait.
 */
export async function deployWorkers(
  client: Client,
  team: TeamLayout,
  version: Version,
  timeout: number,
): Promise<DeployedWorkers> {
  const { deployment, buildId } = version;
  const end = Date.now() + timeout;
  const { current: previous } = await readRouting(client, deployment);
  const served =
    previous === undefined ? [] : await readVersionQueues(client, { deployment, buildId: previous });
  const queues = listRequiredQueues(team, served);

  const silent = await waitForWorkers(client, version, queues, end);
  if (silent.length > 0) {
    throw new DeploymentError(
      version,
      `Expected workers of ${deployment} ${buildId} to answer on all queues within ${timeout / 1000} s, got no answer on ${formatQueues(silent)}. The current version is unchanged`,
    );
  }
  const changed = await makeCurrent(client, version, previous);
  const unrouted = await pollFor(
    () => findUnrouted(client, version, queues),
    (found) => found.length === 0,
    { interval: POLL_INTERVAL, timeLimit: ROUTING_TIME_LIMIT },
  );
  if (unrouted.length > 0) {
    throw new DeploymentError(
      version,
      `${deployment} ${buildId} was made current, but Temporal does not yet send it the work of ${formatQueues(unrouted)}`,
    );
  }
  const names = [...new Set(queues.map(({ name }) => name))].sort();
  return { ...version, changed, ...(changed && previous !== undefined ? { previous } : {}), queues: names };
}

/** Time limit in ms for a new current version to reach the queues. */
const ROUTING_TIME_LIMIT = 30_000;

/** `served`: the queues of the current version. They include those of other teams in the same deployment. */
function listRequiredQueues({ cadre, pools, elected }: TeamLayout, served: readonly Queue[]): Queue[] {
  const activityQueues = [
    taskQueue(cadre),
    ...(elected ? [] : [leaderQueue(cadre)]),
    ...(pools ?? []).map((pool) => poolQueue(cadre, pool)),
  ];
  const isConfigured = ({ name }: Queue): boolean =>
    name === leaderQueue(cadre) || (pools !== undefined && name.startsWith(poolQueue(cadre, '')));
  return [
    ...[taskQueue(cadre), breakersQueue(cadre)].map((name): Queue => ({ name, kind: 'workflow' })),
    ...activityQueues.map((name): Queue => ({ name, kind: 'activity' })),
    ...served.filter((queue) => !isConfigured(queue)),
  ].filter((queue, index, all) => all.findIndex((other) => isSameQueue(queue, other)) === index);
}

async function findUnrouted(
  client: Client,
  { deployment, buildId }: Version,
  queues: readonly Queue[],
): Promise<Queue[]> {
  const routed = await Promise.all(queues.map(({ name, kind }) => currentVersion(client, name, kind)));
  return queues.filter(
    (_queue, index) => routed[index]?.deploymentName !== deployment || routed[index].buildId !== buildId,
  );
}

/** Replaces the version `previous`. Returns false if the new one is already current. */
async function makeCurrent(client: Client, version: Version, previous: string | undefined): Promise<boolean> {
  const { deployment, buildId } = version;
  const { current, conflictToken } = await readRouting(client, deployment);
  if (current === buildId) return false;
  if (current !== previous) {
    throw new DeploymentError(
      version,
      `${deployment} ${buildId} was not made current, because the current version changed to ${current ?? 'none'} during the wait`,
    );
  }
  const { namespace, identity } = client.options;
  await client.workflowService.setWorkerDeploymentCurrentVersion({
    namespace,
    identity,
    deploymentName: deployment,
    buildId,
    conflictToken,
    // The only missing queues are those that the team no longer uses.
    ignoreMissingTaskQueues: true,
  });
  return true;
}

function formatQueues(queues: readonly Queue[]): string {
  return queues.map(({ name, kind }) => `${name} (${kind} queue)`).join(', ');
}
