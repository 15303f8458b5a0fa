import type { Worker } from '@temporalio/worker';
import type { Breakers } from '../activities/breaker/breakers';
import { Memory } from '../activities/crdt/memory';
import { DECIDER } from '../client/deployment/queue';
import { Candidate } from './election/candidate';
import { LeaderWorker } from './election/leader-worker';
import { isBusy, stopWorker } from './stop-worker';
import { type Settled, CONCURRENCY } from './worker-options';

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
export async function leaderMembers(options: Settled): Promise<WorkerPart[]> {
  const { connection, namespace, cadre, identity, client, agents, tasks, artifacts, term } = options;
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
      concurrency: options.concurrency ?? CONCURRENCY,
      // An elected leader works for tasks of all versions.
      deployment: options.leadership === 'server' ? options.deployment : undefined,
      storeGate: options.leadership === 'server' ? options.storeGate : undefined,
    },
    options.present,
  );
  if (options.leadership === 'server') return [leaderWithoutElection(worker)];
  if (term === undefined) {
    return [
      new Candidate({
        connection,
        client,
        namespace,
        cadre,
        identity,
        poller: worker,
        lease: options.lease,
        onTerm: options.onTerm,
      }),
      worker,
    ];
  }
  worker.lead({ term, held: () => true, over: new AbortController().signal });
  return [worker];
}

/** Runs the leader's work without an election. At shutdown, unfinished work is handed to another worker. */
function leaderWithoutElection(worker: LeaderWorker): WorkerPart {
  const over = new AbortController();
  worker.lead({ held: () => !over.signal.aborted, over: over.signal });
  return {
    run: () => worker.run(),
    busy: () => worker.busy(),
    shutdown: () => {
      over.abort();
      worker.shutdown();
    },
  };
}
