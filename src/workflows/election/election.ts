import {
  ActivityCancellationType,
  CancellationScope,
  allHandlersFinished,
  condition,
  continueAsNew,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  sleep,
  workflowInfo,
} from '@temporalio/workflow';
import {
  type Announcement,
  type ElectionEvent,
  type ElectionStart,
  type ElectionState,
  type Resignation,
  DEFAULT_LEASE,
  electionStart,
  evolveElection,
  isAsleep,
  nextTerm,
  pauseBeforeTerm,
  readAnnouncement,
} from '../../core/election/election';
import { announceSignal, leaderQuery, resignUpdate } from '../messages';
import { electionDetails } from '../../core/election/details';
import { termEnd } from '../../core/election/projection';
import type { Envelope } from '../../core/attempt/envelope';
import { toApplicationFailure, failureDetails, failureInfo } from '../../core/errors/failure-info';
import { CadreError, type FailureInfo } from '../../core/errors/failures';
import { LEAD_ACTIVITY, candidatesQueue } from '../../core/naming/names';
import type { Resume } from '../../core/task/resume-input';
import { taskRoot } from '../../core/event-log/start-events';
import { patched } from '../patches';
import { isHistoryLong } from '../history-bound';

/**
 * Grants the leadership of a cadre, one term after the other, until a leader is idle. A term is an activity
 * on the candidates' queue: the worker that runs the activity is the leader until it ends. Start one election per
 * cadre, with the workflow id `<cadre>.election`.
 */
export async function election(start?: ElectionStart): Promise<never> {
  const run = new ElectionRun(start, workflowInfo().startTime.getTime());
  setHandler(announceSignal, (announcement) => run.announce(announcement));
  setHandler(resignUpdate, (resignation?: Resignation) => run.resign(resignation), {
    validator: (resignation?: Resignation) => run.requireLeader(resignation),
    description: 'Asks the leader to resign',
  });
  setHandler(leaderQuery, () => run.state, {
    description: 'The leader, its term, and how earlier terms ended',
  });
  // The released type has no result, and neither has an election that sleeps.
  return run.execute() as Promise<never>;
}

type LeadActivities = { lead(envelope: Envelope): Promise<unknown> };

/**
 * One run of an election. Offers a term, waits until it has ended, then offers the next.
 * `core/election/election.ts` defines the events. The workers do the leader's work.
 *
 * 1. No term is offered twice: the number increases before each offer, and a term's activity is never
 *    retried.
 * 2. A run ends only between terms, so a stable leader adds nothing to its history.
 */
class ElectionRun {
  private current: ElectionState;
  private term: CancellationScope | undefined;
  private asked: 'resign' | 'cancel' | undefined;

  /** `startTime`: start of this run, in ms since 1970. */
  constructor(start: unknown, startTime: number) {
    this.current = electionStart(start, startTime);
  }

  get state(): ElectionState {
    return this.current;
  }

  /**
   * Offers terms until a leader is idle, or the election is cancelled. Continues as new before the history
   * grows long.
   */
  async execute(): Promise<void> {
    CancellationScope.current().cancelRequested.catch(() => (this.asked = 'cancel'));
    for (;;) {
      await this.holdTerm();
      if (isAsleep(this.current) && patched('election-sleeps')) return;
      if (this.asked === 'cancel') await CancellationScope.current().cancelRequested;
      this.asked = undefined;
      const pause = pauseBeforeTerm(this.current);
      if (pause > 0) await sleep(pause, { summary: 'a term failed at once' });
      if (isHistoryLong('election')) await this.continueAsNew();
    }
  }

  /** Records a new leader. Ignores a late or malformed announcement. */
  announce(candidate: unknown): void {
    const announcement = readAnnouncement(candidate);
    if (announcement !== undefined) {
      this.record({ type: 'leaderElected', ...announcement, time: Date.now() });
    }
  }

  /**
   * Throws NoLeader if there is no leader, if the term that the request names is over, or if the request has
   * expired.
   */
  requireLeader(resignation?: Resignation): Announcement {
    const { term, leader } = this.current;
    const { term: meant = term, until = Infinity } = resignation ?? {};
    const refusal = (message: string): unknown => toApplicationFailure(new CadreError('NoLeader', message));
    if (leader === undefined) throw refusal(`There is no leader: no worker has taken term ${term}`);
    if (meant !== term) throw refusal(`Term ${meant} is over`);
    if (Date.now() > until) throw refusal('The request to resign has expired');
    return { term, identity: leader.identity };
  }

  resign(resignation?: Resignation): Announcement {
    const asked = this.requireLeader(resignation);
    this.asked ??= 'resign';
    this.term?.cancel();
    return asked;
  }

  private async holdTerm(): Promise<void> {
    const term = this.nextTerm();
    this.record({ type: 'termOffered', term });
    const { workflowId, firstExecutionRunId, taskQueue } = workflowInfo();
    const { lead } = proxyActivities<LeadActivities>({
      activityId: `term-${term}`,
      taskQueue: candidatesQueue(taskQueue),
      startToCloseTimeout: '3650 days',
      heartbeatTimeout: this.current.lease ?? DEFAULT_LEASE,
      retry: { maximumAttempts: 1 },
      cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
      summary: `term ${term}`,
    });
    const root = taskRoot(workflowId, firstExecutionRunId);
    const scope = (this.term = new CancellationScope());
    try {
      const result = await scope.run(() =>
        lead({ root, step: LEAD_ACTIVITY, kind: 'lead', term, version: 1 }),
      );
      this.end(term, undefined, result);
    } catch (error) {
      this.end(term, failureInfo(error), failureDetails(error));
    }
  }

  /**
   * Returns the number of the next term, which follows the clock. Earlier versions increased it by one. Using
   * the clock costs a patch marker (two events per run), so it is used only if the term would fall behind the
   * clock.
   */
  private nextTerm(): number {
    const successor = this.current.term + 1;
    const next = nextTerm(this.current, Date.now());
    return next > successor && patched('terms-follow-clock') ? next : successor;
  }

  private end(term: number, failure: FailureInfo | undefined, details: unknown): void {
    const end = termEnd(failure, this.asked, details);
    this.record({ type: 'termEnded', term, time: Date.now(), ...end });
  }

  private async continueAsNew(): Promise<never> {
    await condition(allHandlersFinished);
    const { workflowId, runId } = workflowInfo();
    const resume: Resume<ElectionState> = {
      snapshot: this.current,
      origin: { kind: 'continuedAsNew', workflowId, runId },
      overrides: {},
    };
    return continueAsNew<(start: ElectionStart) => Promise<never>>(resume);
  }

  private record(event: ElectionEvent): void {
    this.current = evolveElection(this.current, event);
    setCurrentDetails(electionDetails(this.current));
  }
}
