import { type NativeConnection, Worker, type WorkerOptions } from '@temporalio/worker';
import {
  type LeaderActivitiesOptions,
  type LeaderTerm,
  createLeaderActivities,
} from '../../activities/election';
import { DECISION_HEARTBEAT_INTERVAL } from '../../core/election/election';
import { leaderQueue } from '../../core/naming/names';
import { type Deployment, PROBE_ACTIVITIES, versioned } from '../deployment';
import { isBusy, stopWorker } from '../stop-worker';
import type { StoreGate } from '../outages/store-gate';
import { GatedSlots } from './gated-slots';
import { createInstrumented } from '../telemetry/instrument';

/** The term in which this process leads. Only its {@link LeaderWorker} changes it. */
export interface PresentTerm {
  term: LeaderTerm | undefined;
}

export interface LeaderWorkerOptions extends Omit<LeaderActivitiesOptions, 'term'> {
  readonly connection: NativeConnection;
  readonly namespace: string;
  readonly identity: string;
  /** Undefined for a leader of tasks of all versions. */
  readonly deployment: Deployment | undefined;
  /** Maximum number of activities at once. */
  readonly concurrency: number;
  /** Time in ms that running work has to finish after {@link LeaderWorker.shutdown}. */
  readonly grace: number;
  /** Present if other workers can take the leader's work. */
  readonly storeGate?: StoreGate | undefined;
}

/** Switches the worker for the leader's queue on ({@link lead}) and off ({@link leave}). */
export interface LeaderQueuePoller {
  lead(term: LeaderTerm): void;
  leave(): void;
  /** True while a decision runs. */
  busy?(): boolean;
}

/**
 * The Temporal worker that runs the leader's activities. Its last poll can stay open for up to a minute after
 * the term. If that poll still receives a task, the worker hands it back at once.
 */
export class LeaderWorker implements LeaderQueuePoller {
  private constructor(
    private readonly worker: Worker,
    private readonly slots: GatedSlots,
    private readonly present: PresentTerm,
  ) {}

  /** Throws ConfigInvalid if two agents have the same name, or an error of Temporal. */
  static async create(
    { concurrency, storeGate, ...options }: LeaderWorkerOptions,
    present: PresentTerm,
  ): Promise<LeaderWorker> {
    const slots = new GatedSlots(concurrency, storeGate);
    const worker = await createInstrumented(
      Worker,
      workerOptions(options, slots, () => present.term),
    );
    return new LeaderWorker(worker, slots, present);
  }

  lead(term: LeaderTerm): void {
    this.present.term = term;
    this.slots.open();
  }

  leave(): void {
    this.slots.close();
    this.present.term = undefined;
  }

  run(): Promise<void> {
    return this.worker.run();
  }

  busy(): boolean {
    return isBusy(this.worker);
  }

  shutdown(): void {
    this.slots.close();
    stopWorker(this.worker);
  }
}

function workerOptions(
  { connection, namespace, identity, deployment, grace, ...work }: Omit<LeaderWorkerOptions, 'concurrency'>,
  slots: GatedSlots,
  term: () => LeaderTerm | undefined,
): WorkerOptions {
  const unused = { type: 'fixed-size', numSlots: 1 } as const;
  return {
    connection,
    namespace,
    identity,
    taskQueue: leaderQueue(work.cadre),
    ...versioned(deployment),
    activities: { ...createLeaderActivities({ ...work, term }), ...PROBE_ACTIVITIES },
    tuner: {
      activityTaskSlotSupplier: slots,
      workflowTaskSlotSupplier: { type: 'fixed-size', numSlots: 2 },
      localActivityTaskSlotSupplier: unused,
      nexusTaskSlotSupplier: unused,
    },
    // A frozen leader can receive one task per open poll, and that task is delayed until it times out. So use
    // a single poll.
    activityTaskPollerBehavior: { type: 'simple-maximum', maximum: 1 },
    maxHeartbeatThrottleInterval: DECISION_HEARTBEAT_INTERVAL,
    shutdownGraceTime: grace,
  };
}
