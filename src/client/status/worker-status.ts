import type { Client } from '@temporalio/client';
import { breakersQueue, candidatesQueue, leaderQueue, poolQueue, taskQueue } from '../../core/naming/names';
import { isServerless } from '../deployment/awake';
import { describeQueue, workerOf } from '../deployment/queue';
import { compareBy } from '../compare-by';

export interface WorkersStatus {
  /** Present if the workers are functions, which Temporal invokes when there is work. */
  readonly functions?: true;
  /**
   * Workers that polled a queue of the cadre in the last 70 s, sorted by identity. The leader does not poll
   * the queue of candidates.
   */
  readonly workers: readonly WorkerStatus[];
  /** Queues with work that waits for a worker. The server's counts may be late or incomplete. */
  readonly waiting: readonly { readonly queue: string; readonly what: QueueUse; readonly backlog: number }[];
}

export interface WorkerStatus {
  readonly identity: string;
  /** Kinds of work that the worker polls for, and names of the pools that it serves. */
  readonly serves: readonly string[];
  /** Milliseconds since its last poll. */
  readonly age: number;
}

/**
 * Purpose of a queue. `breakers` is for the workflows of breakers, `leader` for the leader's work, and `pool`
 * for the agents of a pool.
 */
export type QueueUse = 'workflows' | 'agents' | 'breakers' | 'candidates' | 'leader' | 'pool';

export async function readWorkers(
  client: Client,
  cadre: string,
  pools: readonly string[],
): Promise<WorkersStatus> {
  const queues: readonly Queue[] = [
    { queue: taskQueue(cadre), what: 'workflows', kind: 'workflow' },
    { queue: taskQueue(cadre), what: 'agents', kind: 'activity' },
    { queue: candidatesQueue(cadre), what: 'candidates', kind: 'activity' },
    { queue: breakersQueue(cadre), what: 'breakers', kind: 'workflow' },
    { queue: leaderQueue(cadre), what: 'leader', kind: 'activity' },
    ...pools.map((pool): Queue => ({ queue: poolQueue(cadre, pool), what: 'pool', kind: 'activity', pool })),
  ];
  const [functions, ...described] = await Promise.all([
    isServerless(client, cadre),
    ...queues.map(async (one) => ({ ...one, ...(await describeQueue(client, one.queue, one.kind)) })),
  ]);
  const workers = new Map<string, WorkerStatus>();
  for (const { what, pool, pollers } of described) {
    for (const { age, ...poller } of pollers) {
      const identity = workerOf(poller);
      const before = workers.get(identity) ?? { identity, serves: [], age };
      const serves = [...new Set([...before.serves, pool === undefined ? what : `pool ${pool}`])];
      workers.set(identity, { identity, serves, age: Math.min(before.age, age) });
    }
  }
  return {
    ...(functions ? { functions } : {}),
    workers: [...workers.values()].sort(compareBy(({ identity }) => identity)),
    waiting: described.flatMap(({ queue, what, backlog = 0 }) =>
      backlog > 0 ? [{ queue, what, backlog }] : [],
    ),
  };
}

interface Queue {
  readonly queue: string;
  readonly what: QueueUse;
  readonly kind: 'workflow' | 'activity';
  readonly pool?: string;
}
