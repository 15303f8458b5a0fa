/**
 * The election of a cadre's leader: its events and its state. The workflow `election` records the events. The
 * client derives the same events from the workflow's history.
 *
 * 1. Terms always increase, also from run to run. Each term is offered once, so the term alone is the fencing
 *    token. Terms follow the clock, so they increase even if the election's history is lost, reset or
 *    restored.
 * 2. A term has at most one leader: the worker that runs its `lead` activity. Its announcement reports who it is.
 * 3. The state has a limited size. It contains the last {@link PAST_TERMS} terms.
 * 4. The workflow completes only if its leader was idle. The election then *sleeps* until a new run wakes it.
 *
 * `leader-requests.ts` discards results of older terms, and `workflows/election/on-leader.ts` schedules that work again.
 */
import { backoff } from '../time/backoff';
import { assertNever, isRecord } from '../values/json';
import type { Resume } from '../task/resume-input';
import { omitUndefined } from '../values/omit-undefined';

/** Default lease, in ms. A leader that does not renew its lease in this time loses the leadership. */
export const DEFAULT_LEASE = 4000;
/** The shortest and the longest lease, in ms. */
const LEASE_RANGE = [1500, 10 * 60_000] as const;
/** Time in ms before a leader repeats a renewal or an announcement that has failed. */
export const LEASE_RETRY_INTERVAL = 300;
/** Time in ms by which a renewal may be late with any lease. */
const RENEWAL_MARGIN = 1200;
/** Interval in ms at which renewals cost fewer than 25 actions per minute. */
const CHEAP_RENEWAL_INTERVAL = 2700;
const RENEWALS_PER_LONG_LEASE = 5;

/**
 * Returns the interval for renewing a lease of `lease` ms, in ms. A short lease is renewed as late as its margin allows.
 * A longer one gets a wider margin, so that its leader survives longer stalls.
 */
export function renewalInterval(lease: number): number {
  const longInterval = Math.max(CHEAP_RENEWAL_INTERVAL, lease / RENEWALS_PER_LONG_LEASE);
  return Math.min(lease - RENEWAL_MARGIN, longInterval);
}

/** Returns the number of heartbeats that a leader sends in 30 days. */
export function heartbeatsPerMonth(lease = DEFAULT_LEASE): number {
  return Math.round((30 * 24 * 60 * 60 * 1000) / renewalInterval(lease));
}

/** Heartbeat timeout of a decision on the leader's queue, in ms. It does not depend on the lease. */
export const DECISION_HEARTBEAT_TIMEOUT = 1500;
/** Longest time between two heartbeats of a decision, in ms. */
export const DECISION_HEARTBEAT_INTERVAL = 300;

/** Time in ms without a decision after which a leader lets the election sleep. */
export const IDLE_TIME = 30_000;
/** The result of the activity `lead`, and the `reason` of its term's end, if the leader had no decision to make. */
export const IDLE = 'idle';

/** Returns true if the latest term has ended because its leader was idle. */
export function hasEndedIdle({ past }: Pick<ElectionState, 'past'>): boolean {
  return past[0]?.how === 'steppedDown' && past[0].reason === IDLE;
}

/** Returns true if the election sleeps: no term has been offered after that of an idle leader. */
export function isAsleep(state: Pick<ElectionState, 'term' | 'past'>): boolean {
  return hasEndedIdle(state) && state.past[0]?.term === state.term;
}

/** A worker registers this activity to show workflows that it has the {@link ElectionSinks}. It never runs. */
export const WAKE_ACTIVITY = 'cadreWakeElection';

export type ElectionSinks = { cadreElection: { wake(): void } };

/** Number of past terms that the election remembers. */
export const PAST_TERMS = 20;

/**
 * How a term ended.
 *
 * - `resigned`: a person asked the leader to hand over.
 * - `steppedDown`: the leader's worker was stopped, or the leader had no work (with the `reason` `idle`).
 * - `lostHeartbeat`: the leader's worker was killed, paused or disconnected.
 * - `cancelled`: the election was cancelled.
 * - `failed`: the leader could not lead.
 */
export type TermEnd = 'resigned' | 'steppedDown' | 'lostHeartbeat' | 'cancelled' | 'failed';

/** A term that has ended. Times are in ms since 1970. */
export interface PastTerm {
  readonly term: number;
  /** Identity of the leader's worker. Absent if no leader announced itself. */
  readonly leader?: string;
  /** Start of the leadership. */
  readonly from?: number;
  readonly to: number;
  readonly how: TermEnd;
  /** More details, if `how` is not enough. */
  readonly reason?: string;
}

/** The state of the election. */
export interface ElectionState {
  readonly version: 1;
  /** The current term, which is offered to the candidates or has a leader. */
  readonly term: number;
  /** Absent while the term has no leader. */
  readonly leader?: { readonly identity: string; readonly since: number };
  /** Lease of the next terms, in ms. Default {@link DEFAULT_LEASE}. */
  readonly lease?: number;
  /** Number of consecutive terms that failed within a second. */
  readonly quickFailures: number;
  /** Past terms, latest first. */
  readonly past: readonly PastTerm[];
}

export type ElectionEvent =
  | { readonly type: 'electionStarted'; readonly state: ElectionState }
  | { readonly type: 'termOffered'; readonly term: number }
  | {
      readonly type: 'leaderElected';
      readonly term: number;
      readonly identity: string;
      readonly lease?: number;
      readonly time: number;
    }
  | {
      readonly type: 'termEnded';
      readonly term: number;
      readonly time: number;
      readonly how: TermEnd;
      readonly reason?: string;
      /** A higher term that was used before, according to the leader. The next term must be above it. */
      readonly above?: number;
    };

/**
 * The input of an election. For a new election, it can contain the highest term and the past terms of the
 * last election, and the lease. Otherwise, it is the state of an earlier run.
 */
export type ElectionStart =
  | { readonly after?: number; readonly past?: readonly PastTerm[]; readonly lease?: number }
  | Resume<ElectionState>
  | undefined;

/**
 * Returns the initial state of a run. A new election starts above the highest known term and never below the
 * Unix time in seconds. Terms therefore increase even if the last election's history, or the whole server,
 * was lost.
 */
export function electionStart(start: unknown, now: number): ElectionState {
  if (isRecord(start) && isElectionState(start['snapshot'])) return start['snapshot'];
  const { after, past, lease } = isRecord(start) ? start : {};
  return {
    version: 1,
    term: Math.max(isTerm(after) ? after : 0, unixSeconds(now)),
    ...(isLease(lease) ? { lease } : {}),
    quickFailures: 0,
    past: Array.isArray(past) ? past.filter(isPastTerm).slice(0, PAST_TERMS) : [],
  };
}

/**
 * Returns the next term at the time `now` (ms since 1970). It is above the last term and never below the Unix
 * time in seconds. Earlier terms are therefore not reused after the election was reset or its server was
 * restored from a backup.
 */
export function nextTerm({ term }: ElectionState, now: number): number {
  return Math.max(term + 1, unixSeconds(now));
}

function unixSeconds(milliseconds: number): number {
  return Math.floor(milliseconds / 1000);
}

/** Returns the state after `event`. Events of other terms change nothing. */
export function evolveElection(state: ElectionState, event: ElectionEvent): ElectionState {
  switch (event.type) {
    case 'electionStarted':
      return event.state;
    case 'termOffered':
      return event.term > state.term ? withoutLeader({ ...state, term: event.term }) : state;
    case 'leaderElected':
      return isOpen(state, event.term) && state.leader === undefined
        ? { ...withLease(state, event.lease), leader: { identity: event.identity, since: event.time } }
        : state;
    case 'termEnded':
      return isOpen(state, event.term) ? ended(state, event) : state;
    default:
      return assertNever(event);
  }
}

/** Returns true if `term` is the current term and has not ended. */
function isOpen(state: ElectionState, term: number): boolean {
  return term === state.term && state.past[0]?.term !== term;
}

function ended(state: ElectionState, event: ElectionEvent & { type: 'termEnded' }): ElectionState {
  const { term, time, how, reason, above = 0 } = event;
  const { leader } = state;
  const past: PastTerm = {
    term,
    ...(leader === undefined ? {} : { leader: leader.identity, from: leader.since }),
    to: time,
    how,
    ...omitUndefined({ reason }),
  };
  const quick = how === 'failed' && (leader === undefined || time - leader.since < QUICK);
  return withoutLeader({
    ...state,
    term: Math.max(term, above),
    quickFailures: quick ? state.quickFailures + 1 : 0,
    past: [past, ...state.past].slice(0, PAST_TERMS),
  });
}

/** A pause follows a term that fails within this time, in ms. */
const QUICK = 1000;
const PAUSE_MINIMUM = 100;
const PAUSE_MAXIMUM = 5000;

/** Returns the wait before the next term is offered, in ms. It prevents a hot loop if terms fail at once. */
export function pauseBeforeTerm({ quickFailures }: ElectionState): number {
  return backoff(quickFailures, PAUSE_MINIMUM, PAUSE_MAXIMUM);
}

function withoutLeader({ leader: _leader, ...rest }: ElectionState): ElectionState {
  return rest;
}

/** Uses the current leader's lease for the next terms. */
function withLease({ lease: _before, ...state }: ElectionState, lease: number | undefined): ElectionState {
  return lease === undefined ? state : { ...state, lease };
}

/** The details of a `TermTooLow` failure. */
export interface HigherTerm {
  /** The highest term that is known to have been used. */
  readonly above: number;
}

/** Returns the term in the details of a `TermTooLow` failure, or undefined if there is no valid one. */
export function readHigherTerm(details: unknown): number | undefined {
  const above = isRecord(details) ? details['above'] : undefined;
  return isTerm(above) && above < Number.MAX_SAFE_INTEGER ? above : undefined;
}

function isTerm(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

/** Returns true if `value` is a valid lease in ms. */
export function isLease(value: unknown): value is number {
  return typeof value === 'number' && value >= LEASE_RANGE[0] && value <= LEASE_RANGE[1];
}

function isPastTerm(value: unknown): value is PastTerm {
  return isRecord(value) && isTerm(value['term']) && isTerm(value['to']) && typeof value['how'] === 'string';
}

function isElectionState(value: unknown): value is ElectionState {
  return (
    isRecord(value) &&
    value['version'] === 1 &&
    isTerm(value['term']) &&
    isTerm(value['quickFailures']) &&
    Array.isArray(value['past'])
  );
}

/** A leader's announcement to the election. */
export interface Announcement {
  readonly term: number;
  /** Identity of the leader's worker. */
  readonly identity: string;
  /** The leader's configured lease, in ms. */
  readonly lease?: number;
}

/** A request to the leader to hand over. Without `term`, it is for any leader. */
export interface Resignation {
  /** The term whose leader must hand over. */
  readonly term?: number;
  /**
   * The request expires at this time, in ms since 1970. The server keeps a request until a worker can process
   * it.
   */
  readonly until?: number;
}

/** Returns `value` as an announcement, or undefined if it is invalid. */
export function readAnnouncement(value: unknown): Announcement | undefined {
  if (!isRecord(value)) return undefined;
  const { term, identity, lease } = value;
  if (!isTerm(term) || typeof identity !== 'string') return undefined;
  return {
    term,
    identity: identity.slice(0, IDENTITY_MAXIMUM_LENGTH),
    ...(isLease(lease) ? { lease } : {}),
  };
}

const IDENTITY_MAXIMUM_LENGTH = 200;
