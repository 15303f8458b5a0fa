import type { Client } from '@temporalio/client';
import { describeQueue, isGone, parseIdentity, workerOf } from '../../client/deployment/queue';
import { agentQueue, breakersQueue, candidatesQueue, leaderQueue, taskQueue } from '../../core/naming/names';
import { GENERATION } from '../../core/team/generation';

export interface PooledAgent {
  readonly pool?: string | undefined;
}

/**
 * Returns the workers of other releases of Cadre that poll a queue of the team, sorted. Leaves out workers with a
 * version, and pollers whose identity is not Cadre's.
 */
export async function findOtherReleases(
  client: Client,
  cadre: string,
  agents: readonly PooledAgent[],
): Promise<string[]> {
  const pools = agents.map((agent) => agentQueue(cadre, agent));
  const ofActivities = new Set([taskQueue(cadre), leaderQueue(cadre), candidatesQueue(cadre), ...pools]);
  const described = await Promise.all([
    ...[taskQueue(cadre), breakersQueue(cadre)].map((queue) => describeQueue(client, queue, 'workflow')),
    ...[...ofActivities].map((queue) => describeQueue(client, queue, 'activity')),
  ]);
  const pollers = described.flatMap((queue) => queue.pollers);
  // A worker with a version polls the queues of an election without it.
  const versioned = new Set(pollers.filter(({ version }) => version !== undefined).map(workerOf));
  return [...new Set(pollers.map(workerOf))]
    .filter((worker) => !versioned.has(worker) && isOtherRelease(worker) && !isGone(worker))
    .sort();
}

/** Returns true for the identity of a Cadre worker with another generation. */
export function isOtherRelease(identity: string): boolean {
  const parsed = parseIdentity(identity);
  return parsed !== undefined && parsed.generation !== GENERATION;
}
