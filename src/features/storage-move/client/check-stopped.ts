import type { Client } from '@temporalio/client';
import { describeQueue, isGone, workerOf } from '../../../client/deployment/queue';
import { CadreError } from '../../../core/errors/failures';
import { agentQueue, candidatesQueue, leaderQueue, taskQueue } from '../../../core/naming/names';

interface Team {
  readonly cadre: string;
  readonly agents: readonly { readonly pool?: string | undefined }[];
}

/** Throws MoveRefused if a worker of any role or pool polls for the team. */
export async function checkStopped(client: Client, { cadre, agents }: Team): Promise<void> {
  const pools = agents.map((agent) => agentQueue(cadre, agent));
  const queues = new Set([taskQueue(cadre), leaderQueue(cadre), candidatesQueue(cadre), ...pools]);
  const described = await Promise.all([
    describeQueue(client, taskQueue(cadre), 'workflow'),
    ...[...queues].map((queue) => describeQueue(client, queue, 'activity')),
  ]);
  const workers = new Set(
    described.flatMap(({ pollers }) => pollers.map(workerOf)).filter((one) => !isGone(one)),
  );
  if (workers.size === 0) return;
  throw new CadreError(
    'MoveRefused',
    `Workers of "${cadre}" still poll: ${[...workers].join(', ')}. Stop them. A worker on another machine counts for 70 s after its last poll`,
  );
}
