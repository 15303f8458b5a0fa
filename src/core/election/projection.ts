import {
  type ElectionEvent,
  type ElectionState,
  type TermEnd,
  IDLE,
  electionStart,
  evolveElection,
  readAnnouncement,
  readHigherTerm,
} from './election';
import { isEnvelope } from '../attempt/envelope';
import { type FailureInfo, isTermTooLow } from '../errors/failures';
import type { HistoryFact } from '../event-log/history-facts';
import { ANNOUNCE_SIGNAL, LEAD_ACTIVITY, RESIGN_UPDATE } from '../naming/names';
import { omitUndefined } from '../values/omit-undefined';
import { firstCharacters } from '../text/one-line';

/**
 * Returns how a term ended. `failure`: the failure of its activity, if there is one. `details`: the details
 * of that failure, or the activity's result.
 */
export function termEnd(
  failure: FailureInfo | undefined,
  asked: 'resign' | 'cancel' | undefined,
  details?: unknown,
): { how: TermEnd; reason?: string; above?: number } {
  if (failure?.type === 'TimedOut') return { how: 'lostHeartbeat' };
  if (failure !== undefined && failure.type !== 'Cancelled') {
    const above = isTermTooLow(failure) ? readHigherTerm(details) : undefined;
    return {
      how: 'failed',
      reason: firstCharacters(failure.message, REASON_MAXIMUM_LENGTH),
      ...omitUndefined({ above }),
    };
  }
  if (asked === 'resign') return { how: 'resigned' };
  if (asked === 'cancel' || failure !== undefined) return { how: 'cancelled' };
  return details === IDLE ? { how: 'steppedDown', reason: IDLE } : { how: 'steppedDown' };
}

const REASON_MAXIMUM_LENGTH = 200;

/** Derives an election's events and state from its history facts, which must be in order. */
export class ElectionProjection {
  private current: ElectionState = electionStart(undefined, 0);
  private asked: 'resign' | 'cancel' | undefined;

  get state(): ElectionState {
    return this.current;
  }

  /** Returns the event that `fact` adds, if there is one. */
  next(fact: HistoryFact): ElectionEvent | undefined {
    const event = this.read(fact);
    if (event !== undefined) this.current = evolveElection(this.current, event);
    return event;
  }

  private read(fact: HistoryFact): ElectionEvent | undefined {
    const { time } = fact;
    const { term } = this.current;
    const end = (failure?: FailureInfo, details?: unknown): ElectionEvent => ({
      type: 'termEnded',
      term,
      time,
      ...termEnd(failure, this.asked, details),
    });
    switch (fact.kind) {
      case 'workflowStarted':
        this.asked = undefined;
        return { type: 'electionStarted', state: electionStart(fact.input, time) };
      case 'activityScheduled':
        if (fact.activityType !== LEAD_ACTIVITY || !isEnvelope(fact.input[0])) return undefined;
        if (this.asked === 'resign') this.asked = undefined;
        return { type: 'termOffered', term: fact.input[0].term };
      case 'signalled': {
        const announcement = fact.name === ANNOUNCE_SIGNAL ? readAnnouncement(fact.input[0]) : undefined;
        return announcement && { type: 'leaderElected', ...announcement, time };
      }
      case 'updateAccepted':
        if (fact.name === RESIGN_UPDATE) this.asked ??= 'resign';
        return undefined;
      case 'cancelRequested':
        this.asked = 'cancel';
        return undefined;
      case 'activityCompleted':
        return end(undefined, fact.result);
      case 'activityFailed':
        return end(fact.failure, fact.details);
      case 'activityCancelled':
        return end({ type: 'Cancelled', message: 'Cancelled' });
      default:
        return undefined;
    }
  }
}
