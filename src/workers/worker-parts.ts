import type { Worker } from '@temporalio/worker';
import type { Breakers } from '../activities/breaker/breakers';
import { Memory } from '../activities/crdt/memory';
import { DECIDER } from '../client/deployment/queue';
import { Candidate } from './election/candidate';
import { LeaderWorker } from './election/leader-worker';
import { isBusy, stopWorker } from './stop-worker';
import { type Settled, CONCURRENCY, resolveStopTimes } from './worker-options';
import { omitUndefined } from '../core/values/omit-undefined';
import { IDLE_TIME } from '../core/election/election';
import { pollUntil } from '../util/waiting';

/** Interval in ms in which a stopping worker checks whether its work has ended. */
const IDLE_CHECK_INTERVAL = 50;

/**
 * A part of the worker that runs until it is stopped or done: a Temporal worker, a candidate for leader, or
 * the first sweep.
 */
export interface WorkerPart {
  run(): Promise<void>;
  shutdown(): void;
  /** True while a task is running. */
  busy?(): boolean;
}

export function watching(breakers: Breakers): WorkerPart {
  return { run: () => Promise.resolve(breakers.watch()), shutdown: () => breakers.stop() };
}

export function stoppable(worker: Worker): WorkerPart {
  return { run: () => worker.run(), shutdown: () => stopWorker(worker), busy: () => isBusy(worker) };
}

/** Returns the worker for the leader's queue, and the candidate that activates it if it wins an election. */
export async function leaderMembers(options: Settled, identity: string): Promise<WorkerPart[]> {
  const { connection, namespace, cadre, client, agents, tasks, artifacts, term } = options;
  const worker = await LeaderWorker.create(
    {
      connection,
      namespace,
      cadre,
      identity: options.leadership === 'server' ? `${identity}${DECIDER}` : identity,
      agents,
      tasks,
      artifacts,
      queueStatus: options.queueStatus,
      breakers: options.breakers,
      budgets: options.budgets,
      memory: new Memory(options.replicas),
      streams: options.streams,
      stopping: options.stopping,
      ...resolveStopTimes(options),
      concurrency: options.concurrency ?? CONCURRENCY,
      // An elected leader works for tasks of all versions.
      deployment: options.leadership === 'server' ? options.deployment : undefined,
      storeGate: options.leadership === 'server' ? options.storeGate : undefined,
    },
    options.present,
  );
  if (options.leadership === 'server' || term !== undefined) {
    const fixed = options.leadership === 'server' ? {} : omitUndefined({ term });
    worker.lead({ ...fixed, held: () => true, over: new AbortController().signal });
    return [worker];
  }
  const { lease, onTerm, logTerm } = options;
  const candidate = new Candidate({
    connection,
    client,
    namespace,
    cadre,
    identity,
    poller: worker,
    lease,
    onTerm: onTerm === undefined ? logTerm : (changed, change) => onTerm(changed, change === 'began'),
    idleTime: options.letsElectionSleep ? IDLE_TIME : undefined,
  });
  // A stopping leader keeps its term, because the next one would repeat its open calls.
  return [stopAfter(candidate, [worker]), worker];
}

/** Returns `part`, which keeps running in a stop until the work of `others` has ended. */
export function stopAfter(part: WorkerPart, others: readonly WorkerPart[]): WorkerPart {
  const isBusyElsewhere = (): boolean => others.some((other) => other.busy?.() === true);
  const stop = async (): Promise<void> => {
    await pollUntil(() => !isBusyElsewhere(), { interval: IDLE_CHECK_INTERVAL });
    part.shutdown();
  };
  return { run: () => part.run(), shutdown: () => void stop(), busy: () => part.busy?.() === true };
}
