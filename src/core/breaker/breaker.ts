/**
 * A circuit breaker as a pure state machine. The state is JSON. Events contain the time and the random
 * numbers.
 *
 * - `closed`: calls run and are counted.
 * - `open`: calls are refused.
 * - `halfOpen`: a few calls run as probes.
 * - `isolated`: calls are refused until a person releases the breaker.
 *
 * Rules:
 *
 * 1. After every call, the breaker opens if a rate in the window has reached its threshold and the window has
 *    at least `minimumCalls`.
 * 2. A half-open phase grants at most `probes` permits. The breaker opens or closes when all probes have
 *    reported.
 * 3. A call is not counted if it started before the breaker last closed, or ends while the breaker is not
 *    closed.
 * 4. Only the event `released` ends the isolation of a breaker.
 * 5. Failed retries that workers report separately never open the breaker. See `outage.ts`.
 *
 * The behaviour follows resilience4j, with two differences: the permit of a probe that never reports is
 * granted again, and the cooldown grows.
 */
import { assertNever, isRecord } from '../values/json';
import { BREAKER_DEFAULTS, type BreakerSettings, settingsProblems } from './settings';
import { type CountedReports, withCounted } from './counted';
import { type Limit, type Permit, currentLimit, pauseOf, queued, slotEnded, turnedAway } from './limit';
import { type FailedRetries, addFailedRetries, measureOutage, showsRecovery } from './outage';
import { type CallGroup, EMPTY_WINDOW, NO_CALLS, type Tally, type Window, addCalls, plus } from './window';
import { omitUndefined } from '../values/omit-undefined';

/** Why a breaker is not closed: the calls in its window, or a person's note. */
export type BreakerReason =
  (Tally & { readonly by: 'failures' | 'slowCalls' }) | { readonly by: 'hand'; readonly note: string };

/** Times are in ms, by the clock of the events. */
export type BreakerPhase =
  /** `since`: the last time that the breaker closed, or 0 if it was never open. */
  | { readonly kind: 'closed'; readonly since: number; readonly window: Window }
  /** `failedProbes`: number of consecutive half-open phases that failed. */
  | {
      readonly kind: 'open';
      readonly since: number;
      readonly until: number;
      readonly failedProbes: number;
      readonly why: BreakerReason;
    }
  | {
      readonly kind: 'halfOpen';
      readonly since: number;
      readonly failedProbes: number;
      readonly why: BreakerReason;
      readonly permits: readonly Permit[];
      readonly reported: Tally;
    }
  | { readonly kind: 'isolated'; readonly since: number; readonly note: string };

export interface BreakerState {
  readonly version: 1;
  readonly settings: BreakerSettings;
  readonly phase: BreakerPhase;
  /** The provider asked for no calls before this time. Absent if it did not. */
  readonly pacedUntil?: number;
  /**
   * The number of concurrent calls that the provider accepts. Absent unless it has recently rejected calls.
   */
  readonly limit?: Limit;
  /** @internal Absent unless retries have failed since the last successful call. */
  readonly retries?: FailedRetries;
  /** Number of times that failures opened the breaker, including failed probes. */
  readonly opened: number;
  /** Number of refused calls. */
  readonly refused: number;
  /** Number of all permits granted so far. */
  readonly granted: number;
  /** Error message of the last failed call. */
  readonly lastError?: string;
  /** Absent until a worker has reported calls. */
  readonly counted?: CountedReports;
}

/** The result of a probe. `ignored`: the result says nothing about the agent's health. */
export type ProbeEnd = { readonly failed: boolean; readonly slow: boolean } | 'ignored';

/** `at`: in ms. `random`: from 0 to 1, for the jitter of the cooldown. */
export type BreakerEvent =
  | { readonly type: 'configured'; readonly settings: BreakerSettings }
  | {
      readonly type: 'callsEnded';
      readonly at: number;
      readonly random: number;
      readonly calls: CallGroup;
      readonly error?: string;
    }
  /** Steps that already count in the window have failed again. */
  | { readonly type: 'retriesFailed'; readonly at: number; readonly count: number }
  | { readonly type: 'paced'; readonly at: number; readonly until: number }
  /**
   * The provider rejected a call without a time to wait. `beside`: number of the worker's other calls that
   * continued.
   */
  | { readonly type: 'turnedAway'; readonly at: number; readonly beside: number }
  | { readonly type: 'probesAsked'; readonly at: number; readonly wanted: number; readonly by?: Permit['to'] }
  /**
   * The worker has only the permits in `permits`. If others were granted to it before this report, the
   * replies with them were lost.
   */
  | {
      readonly type: 'permitsHeld';
      readonly worker: string;
      readonly turn: number;
      readonly permits: readonly string[];
    }
  | {
      readonly type: 'probeEnded';
      readonly at: number;
      readonly random: number;
      readonly permit: string;
      readonly end: ProbeEnd;
      readonly error?: string;
    }
  | { readonly type: 'callsRefused'; readonly count: number }
  /** The calls in these reports of `worker` have been counted. */
  | { readonly type: 'reportCounted'; readonly worker: string; readonly turns: readonly number[] }
  | { readonly type: 'tripped'; readonly at: number; readonly random: number; readonly note: string }
  | { readonly type: 'reset'; readonly at: number }
  | { readonly type: 'isolated'; readonly at: number; readonly note: string }
  | { readonly type: 'released'; readonly at: number };

/** Returns a closed breaker without calls. */
export function newBreaker(settings: BreakerSettings = BREAKER_DEFAULTS): BreakerState {
  return { version: 1, settings, phase: closedAt(0), opened: 0, refused: 0, granted: 0 };
}

/**
 * Restores a state from JSON, or returns undefined if it is invalid. Unless `keepsPermits` returns true, a
 * half-open breaker becomes open and can be probed at once.
 */
export function restoreBreaker(value: unknown, keepsPermits?: () => boolean): BreakerState | undefined {
  if (!isBreakerState(value)) return undefined;
  const { phase } = value;
  if (phase.kind !== 'halfOpen' || keepsPermits?.()) return value;
  const { since, failedProbes, why } = phase;
  return { ...value, phase: { kind: 'open', since, until: since, failedProbes, why } };
}

const KINDS: readonly unknown[] = ['closed', 'open', 'halfOpen', 'isolated'] satisfies BreakerPhase['kind'][];

function isBreakerState(value: unknown): value is BreakerState {
  return (
    isRecord(value) &&
    value['version'] === 1 &&
    isRecord(value['phase']) &&
    KINDS.includes(value['phase']['kind']) &&
    ['opened', 'refused', 'granted'].every((count) => Number.isSafeInteger(value[count])) &&
    isRecord(value['settings']) &&
    settingsProblems(value['settings'] as unknown as BreakerSettings).length === 0
  );
}

/** Returns the state after `event`. */
export function evolveBreaker(state: BreakerState, event: BreakerEvent): BreakerState {
  switch (event.type) {
    case 'configured':
      return configured(state, event.settings);
    case 'callsEnded':
      return callsEnded(withoutRecovered(state, event.calls), event);
    case 'retriesFailed':
      return retriesFailed(state, event);
    case 'paced':
      return { ...state, pacedUntil: Math.max(event.until, state.pacedUntil ?? event.until) };
    case 'turnedAway':
      return withLimit(state, event);
    case 'probesAsked':
      return probesAsked(withoutLatePermits(state, event.at), event);
    case 'permitsHeld':
      return permitsHeld(state, event);
    case 'probeEnded':
      return probeEnded(withoutLatePermits(state, event.at), event);
    case 'callsRefused':
      return { ...state, refused: state.refused + event.count };
    case 'reportCounted':
      return { ...state, counted: withCounted(state.counted, event.worker, event.turns) };
    case 'tripped':
      return state.phase.kind === 'isolated'
        ? state
        : opened(state, event, 0, { by: 'hand', note: event.note });
    case 'reset':
      return state.phase.kind === 'isolated' ? state : closed(unpaced(state), event.at);
    case 'isolated':
      return isolated(state, event);
    case 'released':
      return state.phase.kind === 'isolated' ? closed(state, event.at) : state;
    default:
      return assertNever(event);
  }
}

/** Closes the breaker and discards its last error and its failed retries. */
function closed({ lastError: _over, retries: _retries, ...state }: BreakerState, at: number): BreakerState {
  return { ...state, phase: closedAt(at) };
}

function closedAt(since: number): BreakerPhase {
  return { kind: 'closed', since, window: EMPTY_WINDOW };
}

/** Applies new settings. If the window's size changes, the calls that fit are kept. */
function configured(state: BreakerState, settings: BreakerSettings): BreakerState {
  const { phase } = state;
  if (phase.kind !== 'closed') return { ...state, settings };
  const { groups } = phase.window;
  const now = groups.at(-1)?.endedAt ?? 0;
  const window = groups.reduce((sum, group) => addCalls(sum, group, settings.window, now), EMPTY_WINDOW);
  return { ...state, settings, phase: { ...phase, window } };
}

/** Isolates the breaker, or replaces the note of an isolated one. */
function isolated(state: BreakerState, { at, note }: BreakerEvent & { type: 'isolated' }): BreakerState {
  const { phase } = state;
  if (phase.kind !== 'isolated') return { ...state, phase: { kind: 'isolated', since: at, note } };
  return phase.note === note ? state : { ...state, phase: { ...phase, note } };
}

function callsEnded(state: BreakerState, event: BreakerEvent & { type: 'callsEnded' }): BreakerState {
  const { phase, settings } = state;
  const { at, calls, error } = event;
  if (phase.kind !== 'closed' || calls.beganAt < phase.since) return state;
  const window = addCalls(phase.window, calls, settings.window, at);
  const next: BreakerState = {
    ...state,
    phase: { ...phase, window },
    ...omitUndefined({ lastError: error }),
  };
  const by = window.calls < settings.minimumCalls ? undefined : exceededRate(window, settings);
  if (by === undefined) return next;
  const { calls: count, failures, slow } = window;
  return opened({ ...next, opened: next.opened + 1 }, event, 0, { by, calls: count, failures, slow });
}

function withoutRecovered(state: BreakerState, calls: CallGroup): BreakerState {
  const { retries, ...recovered } = state;
  return retries !== undefined && showsRecovery(retries, calls) ? recovered : state;
}

function retriesFailed(state: BreakerState, event: BreakerEvent & { type: 'retriesFailed' }): BreakerState {
  const { phase, retries, settings } = state;
  if (phase.kind !== 'closed') return state;
  return { ...state, retries: addFailedRetries(retries, event, phase.window, settings) };
}

/** Returns which rate has reached its threshold, or undefined if neither has. */
export function exceededRate(tally: Tally, settings: BreakerSettings): 'failures' | 'slowCalls' | undefined {
  // Divide instead of multiplying. 0.1 * 30 is slightly more than 3, so 3 of 30 calls would not reach a rate
  // of 0.1.
  if (tally.failures / tally.calls >= settings.failureRate) return 'failures';
  return tally.slow / tally.calls >= settings.slowCallRate ? 'slowCalls' : undefined;
}

function opened(
  state: BreakerState,
  { at, random }: { at: number; random: number },
  failedProbes: number,
  why: BreakerReason,
): BreakerState {
  const until = at + cooldownAfter(state.settings, failedProbes, random);
  return { ...state, phase: { kind: 'open', since: at, until, failedProbes, why } };
}

/** Maximum jitter, as a fraction of the cooldown. */
const COOLDOWN_JITTER = 0.1;

/** Returns the cooldown in ms after this number of consecutive failed half-open phases. */
export function cooldownAfter(
  { cooldown, cooldownMax }: BreakerSettings,
  failedProbes: number,
  random: number,
): number {
  return Math.min(cooldownMax, cooldown * 2 ** failedProbes * (1 + COOLDOWN_JITTER * random));
}

function withoutLatePermits(state: BreakerState, at: number): BreakerState {
  const { phase, settings } = state;
  if (phase.kind !== 'halfOpen') return state;
  const permits = phase.permits.filter(({ grantedAt }) => at < grantedAt + settings.maxProbeTime);
  return permits.length === phase.permits.length ? state : { ...state, phase: { ...phase, permits } };
}

function withLimit(state: BreakerState, { at, beside }: BreakerEvent & { type: 'turnedAway' }): BreakerState {
  const limit = turnedAway(currentLimit(state.limit, at), at, beside);
  const pause = pauseOf(limit);
  const next = { ...state, limit };
  return pause === 0 ? next : evolveBreaker(next, { type: 'paced', at, until: at + pause });
}

/** Grants slots of the limit. Slots and permits for probes share one series of ids. */
function slotsAsked(
  state: BreakerState,
  { at, wanted, by }: BreakerEvent & { type: 'probesAsked' },
): BreakerState {
  const { limit: before, ...unlimited } = state;
  const limit = currentLimit(before, at);
  if (limit === undefined) return before === undefined ? state : unlimited;
  const free = at < (state.pacedUntil ?? at) ? 0 : limit.calls - limit.slots.length;
  const granting = Math.max(0, Math.min(wanted, free));
  const slots = [...limit.slots, ...permitsFrom(state.granted, granting, at, by)];
  return {
    ...state,
    granted: state.granted + granting,
    limit: queued({ ...limit, slots }, at, wanted - granting),
  };
}

function permitsFrom(granted: number, count: number, at: number, by: Permit['to']): Permit[] {
  return Array.from({ length: count }, (_, index) => ({
    id: String(granted + index + 1),
    grantedAt: at,
    ...omitUndefined({ to: by }),
  }));
}

/** Releases the permits that were lost with a reply, so that other calls can have them. */
function permitsHeld(
  state: BreakerState,
  { worker, turn, permits: held }: BreakerEvent & { type: 'permitsHeld' },
): BreakerState {
  const { phase, limit } = state;
  const isLost = ({ id, to }: Permit): boolean =>
    to?.worker === worker && to.turn < turn && !held.includes(id);
  if (phase.kind === 'closed' && limit?.slots.some(isLost)) {
    return { ...state, limit: { ...limit, slots: limit.slots.filter((slot) => !isLost(slot)) } };
  }
  if (phase.kind !== 'halfOpen') return state;
  const permits = phase.permits.filter((permit) => !isLost(permit));
  return permits.length === phase.permits.length ? state : { ...state, phase: { ...phase, permits } };
}

function probesAsked(
  state: BreakerState,
  { at, wanted, by }: BreakerEvent & { type: 'probesAsked' },
): BreakerState {
  const phase = halfOpened(state.phase, at, state.settings.probes);
  if (phase.kind === 'closed')
    return slotsAsked(state, { type: 'probesAsked', at, wanted, ...(by && { by }) });
  if (phase.kind !== 'halfOpen') return state;
  const paced = at < (state.pacedUntil ?? at);
  const free = paced ? 0 : state.settings.probes - phase.permits.length - phase.reported.calls;
  const granting = Math.max(0, Math.min(wanted, free));
  if (granting === 0) return { ...state, phase };
  const permits = permitsFrom(state.granted, granting, at, by);
  return {
    ...state,
    granted: state.granted + granting,
    phase: { ...phase, permits: [...phase.permits, ...permits] },
  };
}

function halfOpened(phase: BreakerPhase, at: number, probes: number): BreakerPhase {
  const mayBegin = phase.kind === 'open' && at >= phase.until;
  // New settings may require fewer probes than have already reported. No further report would then end the
  // phase, so start a new one.
  const undecided = phase.kind === 'halfOpen' && phase.permits.length === 0 && phase.reported.calls >= probes;
  if (!mayBegin && !undecided) return phase;
  const { failedProbes, why } = phase;
  return { kind: 'halfOpen', since: at, failedProbes, why, permits: [], reported: NO_CALLS };
}

function probeEnded(state: BreakerState, event: BreakerEvent & { type: 'probeEnded' }): BreakerState {
  const { phase, settings, limit } = state;
  const { at, permit, end, error } = event;
  if (limit?.slots.some(({ id }) => id === permit)) {
    return { ...state, limit: slotEnded(limit, at, permit, end !== 'ignored' && !end.failed) };
  }
  if (phase.kind !== 'halfOpen' || !phase.permits.some(({ id }) => id === permit)) return state;
  const permits = phase.permits.filter(({ id }) => id !== permit);
  if (end === 'ignored') return { ...state, phase: { ...phase, permits } };
  const reported = plus(phase.reported, {
    calls: 1,
    failures: end.failed ? 1 : 0,
    slow: end.slow ? 1 : 0,
  });
  const next: BreakerState = {
    ...state,
    phase: { ...phase, permits, reported },
    ...omitUndefined({ lastError: error }),
  };
  if (reported.calls < settings.probes) return next;
  const by = exceededRate(reported, settings);
  if (by === undefined) return closed(next, at);
  return opened({ ...next, opened: next.opened + 1 }, event, phase.failedProbes + 1, { by, ...reported });
}

function unpaced(state: BreakerState): BreakerState {
  const { pacedUntil: _over, limit: _limit, ...rest } = state;
  return rest;
}

/** The breaker's answer to a worker: whether calls may run, or when to ask again. */
export interface BreakerView {
  readonly kind: BreakerPhase['kind'];
  /** Time in ms after which the worker should ask again. 0 if the breaker is closed or can be probed. */
  readonly retryAfter: number;
  /** Remaining time in ms of a pause that the provider asked for. 0 if there is none. */
  readonly pacedFor: number;
  /** Present if each call needs a permit, because the provider accepts only a few calls at once. */
  readonly limited?: true;
  /** @internal Present while a closed breaker lets failed steps wait: the duration of that outage so far, in ms. */
  readonly outageFor?: number;
  /** Why the breaker is not closed. Absent if it is closed. */
  readonly why?: BreakerReason;
}

/**
 * Minimum wait in ms of a refused call while probes are running, or the cooldown if that is shorter. The wait
 * grows with the running time of the probes.
 */
const PROBING_MINIMUM = 1000;

/** Returns the breaker's answer at the time `at`. */
export function viewOf(state: BreakerState, at: number): BreakerView {
  const { phase, settings, pacedUntil = at } = withoutLatePermits(state, at);
  const view = { kind: phase.kind, retryAfter: 0, pacedFor: Math.max(0, pacedUntil - at) };
  switch (phase.kind) {
    case 'closed': {
      const limited = currentLimit(state.limit, at) === undefined ? undefined : (true as const);
      return { ...view, ...omitUndefined({ limited, outageFor: measureOutage(state.retries, at) }) };
    }
    case 'open':
      return { ...view, retryAfter: Math.max(0, phase.until - at), why: phase.why };
    case 'halfOpen': {
      const first = Math.min(...phase.permits.map(({ grantedAt }) => grantedAt));
      const out = phase.permits.length + phase.reported.calls;
      if (phase.permits.length === 0 || out < settings.probes) return { ...view, why: phase.why };
      const left = first + settings.maxProbeTime - at;
      const retryAfter = Math.min(left, Math.max(Math.min(PROBING_MINIMUM, settings.cooldown), at - first));
      return { ...view, retryAfter, why: phase.why };
    }
    case 'isolated': {
      const { cooldown, cooldownMax } = settings;
      const retryAfter = Math.min(cooldownMax, Math.max(cooldown, at - phase.since));
      return { ...view, retryAfter, why: { by: 'hand', note: phase.note } };
    }
    default:
      return assertNever(phase);
  }
}
