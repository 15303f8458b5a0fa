/**
 * A candidate for leader. Polls the candidates' queue, and the leader's queue while it is the leader. The
 * server elects the leader by assigning the activity `lead`.
 *
 * 1. The candidates' queue has one slot. So a worker that is the leader, or is frozen as the leader, gets no
 *    other term.
 * 2. The leader polls for work only while it holds its lease. It stops polling before it gives the term back.
 * 3. A worker refuses a term that may have been granted before the election was reset, and a term lower than
 *    one that a task has seen. The election then continues with a higher term.
 * 4. After a term, the worker pauses its candidacy, so that it does not win the election after its own
 *    resignation.
 * 5. A leader without decisions gives its term back, and the election sleeps. That worker stays a candidate.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Context, type Info } from '@temporalio/activity';
import { type Client, isGrpcServiceError } from '@temporalio/client';
import { type NativeConnection, Worker } from '@temporalio/worker';
import { GRPC_STATUS } from '../../client/connection/grpc-status';
import { ensureElection } from '../../client/election/ensure-election';
import {
  type Announcement,
  type HigherTerm,
  IDLE,
  DEFAULT_LEASE,
  LEASE_RETRY_INTERVAL,
  renewalInterval,
} from '../../core/election/election';
import type { Envelope } from '../../core/attempt/envelope';
import { toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError } from '../../core/errors/failures';
import { ANNOUNCE_SIGNAL, LEAD_ACTIVITY, candidatesQueue, electionId } from '../../core/naming/names';
import { IdleWatch, countWaitingDecisions } from './idle-watch';
import { REPORT_TIME_LIMIT, leadAndReport } from './lead-and-report';
import type { LeaderQueuePoller } from './leader-worker';
import { stopWorker } from '../stop-worker';
import { Lease, type LeaseEnd, type Renewal } from './lease';
import { termBeforeReset } from './term-before-reset';
import { omitUndefined } from '../../core/values/omit-undefined';
import { pause } from '../../util/waiting';

export interface CandidateOptions {
  readonly connection: NativeConnection;
  readonly client: Client;
  readonly namespace: string;
  readonly cadre: string;
  readonly identity: string;
  /** Activated while this worker is the leader. */
  readonly poller: LeaderQueuePoller;
  /** Requested lease for the next terms, in ms. Default: {@link DEFAULT_LEASE}. */
  readonly lease?: number | undefined;
  /** Called when this worker starts or stops being the leader of a term. */
  readonly onTerm?: ((term: number, change: TermChange) => void) | undefined;
  /** Time in ms without a decision after which the leader lets the election sleep. Default: it never sleeps. */
  readonly idleTime?: number | undefined;
}

/** `idle`: the term has ended because no decision was wanted. */
export type TermChange = 'began' | 'ended' | typeof IDLE;

/** The reason why a leader gives its term back. `stopped`: its worker stops. */
type LeadEnd = LeaseEnd | 'stopped' | typeof IDLE;

/** Pause of a former leader before it is a candidate again, in ms. */
const CANDIDACY_PAUSE = 1000;
/** Interval in which a candidate checks that the election is running, in ms. */
const LOOK_INTERVAL = 10_000;

export class Candidate {
  private readonly stopping = new AbortController();
  private worker: Worker | undefined;
  private leading = false;
  /** False until the first check has succeeded. A worker that starts wakes the election, to show that it can lead. */
  private hasCheckedElection = false;

  constructor(private readonly options: CandidateOptions) {}

  /** Is a candidate until {@link shutdown}, then resolves. Rejects if its Temporal worker fails. */
  async run(): Promise<void> {
    const { signal } = this.stopping;
    const looking = this.keepElectionRunning();
    try {
      while (!signal.aborted) {
        this.worker = await this.createWorker().catch(() => undefined);
        const running = this.worker?.run();
        if (signal.aborted) this.stopPolling();
        await running;
        // If the election has ended with the term, start a new one at once instead of at the next check.
        if (!signal.aborted) await this.ensureElection();
        await pause(CANDIDACY_PAUSE, signal);
        // A cancelled election closes shortly after its term, so check again.
        if (!signal.aborted) void this.ensureElection();
      }
    } finally {
      this.stopping.abort();
      await looking;
    }
  }

  /** Stops polling. Resigns if this worker is the leader. */
  shutdown(): void {
    this.stopping.abort();
    if (!this.leading) this.stopPolling();
  }

  /** Stops polling for terms. */
  private stopPolling(): void {
    if (this.worker !== undefined) stopWorker(this.worker);
  }

  /** Rejects if the server cannot be reached. */
  private createWorker(): Promise<Worker> {
    const { connection, namespace, cadre, identity } = this.options;
    return Worker.create({
      connection,
      namespace,
      identity,
      taskQueue: candidatesQueue(cadre),
      activities: {
        [LEAD_ACTIVITY]: ({ term }: Envelope) => leadAndReport(this.options, () => this.lead(term)),
      },
      maxConcurrentActivityTaskExecutions: 1,
      // Time to hand a term over. If it takes longer, the term is lost and the next one starts anyway.
      shutdownGraceTime: REPORT_TIME_LIMIT,
    });
  }

  /**
   * Is the leader for one term. Resolves when the term is handed over, or given back as idle. Rejects if the lease is lost or the
   * term cannot be used.
   */
  private async lead(term: number): Promise<typeof IDLE | undefined> {
    const { info, log } = Context.current();
    const duration = info.heartbeatTimeoutMs ?? DEFAULT_LEASE;
    const lease = new Lease({
      renew: (timeout) => this.renew(info.taskToken, timeout),
      duration,
      interval: renewalInterval(duration),
      retryInterval: LEASE_RETRY_INTERVAL,
    });
    let end: LeadEnd | undefined;
    this.leading = true;
    try {
      const [earlier = 0] = await Promise.all([this.termBeforeReset(info), lease.begin()]);
      if (earlier >= term) {
        throw termTooLow(`Term ${earlier} was used before the election was reset`, earlier);
      }
      end = await (lease.held() ? this.leadWhile(lease, term) : lease.end('lost'));
      if (end === 'lost') throw new Error(`The lease of term ${term} was lost`);
      log.debug('Handed over', { term, end });
      return end === IDLE ? IDLE : undefined;
    } finally {
      lease.release();
      this.leading = false;
      // An idle leader needs no pause, and the next decision must not wait for one.
      if (end !== IDLE || this.stopping.signal.aborted) this.stopPolling();
    }
  }

  private async leadWhile(lease: Lease, term: number): Promise<LeadEnd> {
    const { poller, onTerm, idleTime } = this.options;
    const over = new AbortController();
    let giveBack: (higher: number) => void = () => undefined;
    const surpassed = new Promise<never>((_resolve, reject) => {
      giveBack = (higher) => reject(termTooLow(`A task has seen the higher term ${higher}`, higher));
    });
    const idleWatch = new IdleWatch(this.options);
    // Each decision checks the lease at its start and at its end.
    const held = (): boolean => {
      idleWatch.noteDecision();
      return lease.held();
    };
    let end: LeadEnd | undefined;
    try {
      poller.lead({ term, held, over: over.signal, surpassed: giveBack });
      onTerm?.(term, 'began');
      void this.announce(lease, term);
      const ends: Promise<LeadEnd>[] = [lease.ended, this.stopped(over.signal), surpassed];
      if (idleTime !== undefined) ends.push(idleWatch.waitUntilIdle(idleTime, over.signal));
      end = await Promise.race(ends);
      return end;
    } finally {
      poller.leave();
      over.abort();
      onTerm?.(term, end === IDLE ? IDLE : 'ended');
    }
  }

  private async termBeforeReset({ workflowExecution }: Info): Promise<number | undefined> {
    return workflowExecution && termBeforeReset(this.options.client, workflowExecution);
  }

  /** Resolves when this candidate is stopped. Removes its listener when `over` aborts. */
  private stopped(over: AbortSignal): Promise<'stopped'> {
    const { signal } = this.stopping;
    return new Promise((resolve) => {
      const stop = (): void => resolve('stopped');
      if (signal.aborted) stop();
      else signal.addEventListener('abort', stop, { once: true, signal: over });
    });
  }

  /** Renews the lease. The SDK's own heartbeats do not report whether they arrived. */
  private async renew(taskToken: Uint8Array, timeout: number): Promise<Renewal> {
    const { client, namespace, identity } = this.options;
    try {
      const { cancelRequested } = await client.withDeadline(Date.now() + timeout, () =>
        client.workflowService.recordActivityTaskHeartbeat({ namespace, taskToken, identity }),
      );
      return cancelRequested ? 'handOver' : 'held';
    } catch (error) {
      if (isGrpcServiceError(error) && error.code === GRPC_STATUS.notFound) return 'gone';
      throw error;
    }
  }

  /**
   * Announces the new leader to the election, and retries while the lease is held. The term is valid without
   * it.
   */
  private async announce(lease: Lease, term: number): Promise<void> {
    const { client, cadre, identity, lease: wanted } = this.options;
    const announcement: Announcement = {
      term,
      identity,
      ...omitUndefined({ lease: wanted }),
    };
    while (lease.held()) {
      try {
        await client.workflow.getHandle(electionId(cadre)).signal(ANNOUNCE_SIGNAL, announcement);
        return;
      } catch {
        await delay(LEASE_RETRY_INTERVAL);
      }
    }
  }

  private async keepElectionRunning(): Promise<void> {
    const { signal } = this.stopping;
    while (!signal.aborted) {
      await this.ensureElection();
      await pause(LOOK_INTERVAL * (0.5 + Math.random() / 2), signal);
    }
  }

  /** Starts the election if it is not running and may not sleep. Never rejects: the next check retries. */
  private async ensureElection(): Promise<void> {
    const { client, cadre, lease } = this.options;
    try {
      await ensureElection(client, cadre, lease, () => this.letsElectionSleep());
      this.hasCheckedElection = true;
    } catch {
      // The server cannot be reached, or limits the rate of requests.
    }
  }

  /** A decision may wait although nothing has woken the election: its task's worker has died, or is of 0.6.0. */
  private async letsElectionSleep(): Promise<boolean> {
    const { client, cadre, idleTime } = this.options;
    if (idleTime === undefined || !this.hasCheckedElection) return false;
    return (await countWaitingDecisions(client, cadre)) === 0;
  }
}

/** Returns the failure that ends a term and makes the next term higher than `above`. */
function termTooLow(message: string, above: number): unknown {
  const details: HigherTerm = { above };
  return toApplicationFailure(new CadreError('TermTooLow', message, { details }));
}
