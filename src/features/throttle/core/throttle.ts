/**
 * The state of one throttle, and its answer to a worker's report. Pure. Times are in ms, by the clock of the workflow.
 *
 * 1. A report lists all claims of its worker, so a lost or repeated report does no harm. An overtaken one is ignored.
 * 2. A permit counts towards `atOnce` from its grant until its worker omits it, or has not reported for {@link LEASE}.
 * 3. A permit counts towards `perSecond` from its grant until a second after its call. The delay of a message can
 *    therefore lower the rate, but never raise it.
 * 4. In the line, compensations go first, and then the steps that were refused most often. Equal claims keep the order
 *    of their arrival.
 * 5. While the step with the most refusals waits on its timer, much newer steps cannot take the last free permit.
 * 6. The lowest limits of all claims apply.
 */
import { inputInvalid } from '../../../core/failures';
import { isRecord } from '../../../core/json';
import { omitUndefined } from '../../../core/omit-undefined';

/** Time without a report after which the permits of a worker return. */
export const LEASE = 20_000;

/** The request of one attempt for a permit. */
export interface Claim {
  readonly id: string;
  readonly atOnce?: number;
  readonly perSecond?: number;
  /** Present for a compensation, which cannot wait outside its attempt. */
  readonly undoes?: true;
  /** Number of times that the step was refused before. Default 0. */
  readonly throttled?: number;
  /** Time for which the attempt can still wait. Absent if it has its permit. */
  readonly patience?: number;
  /** Time since the attempt has made its call. Absent if the call may be yet to come. */
  readonly calledAgo?: number;
  readonly ended?: true;
  /** Time for which the agent has run. Absent before its start. */
  readonly ran?: number;
}

export interface ThrottleReport {
  readonly worker: string;
  /** Increases with each report of the worker. */
  readonly turn: number;
  readonly claims: readonly Claim[];
}

/** Decisions by the id of the claim. A claim without a decision stays in line. */
export interface ThrottleReply {
  /** Time after which the attempt may start. */
  readonly granted: Readonly<Record<string, number>>;
  /** Time after which the step should ask again. */
  readonly refused: Readonly<Record<string, number>>;
}

interface Entry extends Pick<Claim, 'id' | 'atOnce' | 'perSecond' | 'undoes' | 'throttled'> {
  readonly worker: string;
  /** Latest start that the attempt can wait for. */
  readonly until: number;
  /** Present if the claim has a permit. */
  readonly startAt?: number;
  /** Present if its call is in `calls`, or has been. */
  readonly called?: true;
  /** From the last report. */
  readonly ran?: number;
}

export interface ThrottleState {
  /** The last report of each worker. */
  readonly workers: Readonly<Record<string, { readonly turn: number; readonly at: number }>>;
  readonly entries: readonly Entry[];
  /** Times of recent calls, oldest first. */
  readonly calls: readonly number[];
  /** Average time for which an agent runs. Workers measure it, so that a slow moment of the server does not delay later steps. */
  readonly duration: number;
  /** Time at which the next refused step should ask again. */
  readonly next: number;
  /** The step on a timer that was refused most often, and the time until which the throttle expects it back. */
  readonly oldest?: { readonly throttled: number; readonly until: number } | undefined;
}

export const IDLE_THROTTLE: ThrottleState = { workers: {}, entries: [], calls: [], duration: 200, next: 0 };

/** Weight of the latest attempt in the average. */
const WEIGHT = 0.3;
/** Refused steps return a little faster than permits become free, so that none stays unused. */
const EAGERNESS = 0.8;
const SPACING_MINIMUM = 20;
/** The line holds the steps whose turn comes within this time. At least one, unless permits are rarer than `LINE_CLOSED`. */
const LINE = 1000;
const LINE_CLOSED = 4000;
const RETRY_MINIMUM = 500;
const RETRY_MAXIMUM = 30_000;
/** A kept permit is unused until the oldest step returns. So none is kept for a step with at most this many refusals. */
const REFUSALS_BEFORE_KEEPING = 4;
/** A step is much newer than one that has over this many times its refusals, plus `REFUSALS_BEFORE_KEEPING`. */
const MUCH_NEWER_FACTOR = 2;
/** Time by which the oldest step may return late. */
const LATENESS = 5000;

/** Returns the state after `report`, and the reply. `random` returns a number from 0 to 1. */
export function answerReport(
  before: ThrottleState,
  report: ThrottleReport,
  now: number,
  random: () => number,
): [ThrottleState, ThrottleReply] {
  const { worker, turn } = report;
  if (turn <= (before.workers[worker]?.turn ?? -1)) return [before, { granted: {}, refused: {} }];
  const [state, refused] = refuse(grant(record(before, report, now), now), worker, now, random);
  const granted = state.entries.flatMap(({ id, worker: of, startAt }): [string, number][] =>
    of === worker && startAt !== undefined ? [[id, Math.max(0, startAt - now)]] : [],
  );
  return [state, { granted: Object.fromEntries(granted), refused }];
}

/** Replaces the claims of the report's worker, and removes those of silent workers. */
function record(state: ThrottleState, { worker, turn, claims }: ThrottleReport, now: number): ThrottleState {
  const alive = Object.entries(state.workers).filter(([, { at }]) => now < at + LEASE);
  const workers = { ...Object.fromEntries(alive), [worker]: { turn, at: now } };
  const byId = new Map(claims.map((claim) => [claim.id, claim]));
  const known = new Set(state.entries.flatMap((entry) => (entry.worker === worker ? [entry.id] : [])));
  const added = claims
    .filter(({ id, ended }) => !known.has(id) && !ended)
    .map(
      ({ id, atOnce, perSecond, undoes, throttled }): Entry => ({
        id,
        worker,
        until: now,
        ...omitUndefined({ atOnce, perSecond, undoes, throttled }),
      }),
    );
  const entries: Entry[] = [];
  const calls = [...state.calls];
  let { duration } = state;
  for (const entry of [...state.entries, ...added]) {
    const claim = entry.worker === worker ? byId.get(entry.id) : undefined;
    const stays = entry.worker === worker ? claim !== undefined && !claim.ended : entry.worker in workers;
    const { patience, calledAgo, ended, ran } = claim ?? {};
    // A permit that only the worker knows of counts again: after a freeze, a termination or a replay with other rules.
    const holdsPermit = claim !== undefined && patience === undefined && !ended;
    const { startAt = holdsPermit ? now : undefined, called, perSecond } = entry;
    const hasCalled = startAt !== undefined && (calledAgo !== undefined || !stays);
    if (hasCalled && !called && perSecond !== undefined) calls.push(now - (calledAgo ?? 0));
    if (ended && ran !== undefined) duration += WEIGHT * (ran - duration);
    const until = patience === undefined ? entry.until : now + patience;
    if (stays)
      entries.push({
        ...entry,
        until,
        ...omitUndefined({ startAt, ran }),
        ...(hasCalled ? { called: true } : {}),
      });
  }
  const next = state.entries.length === 0 ? 0 : state.next;
  const oldest = now < (state.oldest?.until ?? 0) ? state.oldest : undefined;
  return { workers, entries, calls: calls.sort((a, b) => a - b), duration, next, oldest };
}

function grant(state: ThrottleState, now: number): ThrottleState {
  const { atOnce, perSecond } = limitsOf(state);
  const calls = state.calls.filter((at) => perSecond === Infinity || now < at + windowOf(perSecond));
  const entries = [...state.entries];
  let free = atOnce - entries.filter(hasPermit).length;
  let { oldest } = state;
  for (const entry of lineOf(state)) {
    const { undoes, throttled = 0 } = entry;
    const isMuchNewer =
      !undoes && (oldest?.throttled ?? 0) > MUCH_NEWER_FACTOR * throttled + REFUSALS_BEFORE_KEEPING;
    const isLastPermit = free === 1 || perSecond < 1;
    if (free <= 0 || (isMuchNewer && isLastPermit)) break;
    const startAt = earliestStart({ entries, calls }, perSecond, now);
    if (startAt === undefined) break;
    if (startAt > entry.until) continue;
    entries[entries.indexOf(entry)] = { ...entry, startAt };
    free -= 1;
    if (throttled >= (oldest?.throttled ?? 0)) oldest = undefined;
  }
  return { ...state, entries, calls, oldest };
}

/** Removes the claims of `worker` whose turn is too far away. Returns when each should ask again. */
function refuse(
  state: ThrottleState,
  worker: string,
  now: number,
  random: () => number,
): [ThrottleState, ThrottleReply['refused']] {
  const spacing = spacingOf(state);
  const room = spacing > LINE_CLOSED ? 0 : Math.ceil(LINE / spacing);
  const leaving = lineOf(state).filter(
    (entry, place) => entry.worker === worker && (entry.until <= now || (place >= room && !entry.undoes)),
  );
  const rateAllows = earliestStart(state, limitsOf(state).perSecond, now) ?? now;
  let { next, oldest } = state;
  const refused = leaving.map(({ id, undoes, throttled = 0 }): [string, number] => {
    const at = Math.max(next, rateAllows - LINE, now + RETRY_MINIMUM);
    const isTooFar = at > now + RETRY_MAXIMUM;
    const wait = Math.ceil(isTooFar ? (RETRY_MAXIMUM * (1 + random())) / 2 : at - now);
    if (!isTooFar) next = at + spacing;
    if (!undoes && throttled >= (oldest?.throttled ?? 0))
      oldest = { throttled: throttled + 1, until: now + wait + LATENESS };
    return [id, wait];
  });
  const entries = state.entries.filter((entry) => !leaving.includes(entry));
  return [{ ...state, entries, next, oldest }, Object.fromEntries(refused)];
}

/** Returns when the rate allows another call. Undefined if that depends on calls that are yet to come. */
function earliestStart(
  { entries, calls }: Pick<ThrottleState, 'entries' | 'calls'>,
  perSecond: number,
  now: number,
): number | undefined {
  if (perSecond === Infinity) return now;
  // A sliding window allows `perSecond` calls, rounded up. Each unused permit reserves one of them.
  const reserved = entries.filter((entry) => hasPermit(entry) && !entry.called).length;
  const allowed = Math.ceil(perSecond) - reserved;
  if (allowed <= 0) return undefined;
  // The latest `allowed` calls fill the window until the oldest of them leaves it.
  const oldest = calls[calls.length - allowed];
  return oldest === undefined ? now : Math.max(now, oldest + windowOf(perSecond));
}

/** Estimates the time between two permits. */
function spacingOf(state: ThrottleState): number {
  const { atOnce, perSecond } = limitsOf(state);
  const ages = state.entries.filter(hasPermit).map(({ ran = 0 }) => ran);
  // If even the youngest attempt is older than the average, attempts have become slower.
  const duration = Math.max(state.duration, ages.length === 0 ? 0 : Math.min(...ages));
  return Math.max(SPACING_MINIMUM, EAGERNESS * Math.max(duration / atOnce, 1000 / perSecond));
}

function limitsOf({ entries }: ThrottleState): { atOnce: number; perSecond: number } {
  return {
    atOnce: Math.min(...entries.map(({ atOnce = Infinity }) => atOnce)),
    perSecond: Math.min(...entries.map(({ perSecond = Infinity }) => perSecond)),
  };
}

/** Returns the length of the sliding window: a second, or the time between two calls at a lower rate. */
function windowOf(perSecond: number): number {
  return 1000 / Math.min(1, perSecond);
}

function lineOf({ entries }: ThrottleState): Entry[] {
  const line = entries.filter((entry) => !hasPermit(entry));
  const steps = line.filter(({ undoes }) => !undoes).sort((a, b) => (b.throttled ?? 0) - (a.throttled ?? 0));
  return [...line.filter(({ undoes }) => undoes), ...steps];
}

function hasPermit({ startAt }: Entry): boolean {
  return startAt !== undefined;
}

/** Throws InputInvalid unless `report` is a {@link ThrottleReport}. */
export function checkReport(report: unknown): void {
  const { worker, turn, claims } = isRecord(report) ? report : {};
  if (typeof worker === 'string' && isAmount(turn) && Array.isArray(claims) && claims.every(isClaim)) return;
  throw inputInvalid('the report', '{ worker, turn, claims }', report);
}

function isClaim(claim: unknown): boolean {
  const {
    id,
    atOnce = 1,
    perSecond = 1,
    throttled = 0,
    patience = 0,
    calledAgo = 0,
    ran = 0,
  } = isRecord(claim) ? claim : {};
  const areLimits = [atOnce, perSecond].every((limit) => isAmount(limit) && limit !== 0);
  return typeof id === 'string' && areLimits && [throttled, patience, calledAgo, ran].every(isAmount);
}

function isAmount(value: unknown): boolean {
  return typeof value === 'number' && value >= 0;
}
