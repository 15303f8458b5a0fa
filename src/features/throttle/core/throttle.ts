/**
 * The state of one throttle, and its answer to a worker's report. Pure. Times are in ms, by the clock of the workflow.
 *
 * 1. A report lists all claims of its worker, so a lost or repeated report does no harm. An overtaken one is ignored.
 * 2. A permit counts towards `atOnce` from its grant until its worker omits it, or has not reported for {@link LEASE}.
 * 3. A permit counts towards `perSecond` from its grant until a second after its agent starts. The delay of a message can
 *    therefore lower the rate, but never raise it.
 * 4. In the line, compensations go first, and then the steps that were refused most often. Equal claims keep the order
 *    of their arrival.
 * 5. While the step with the most refusals waits on its timer, much newer steps cannot take the last free permit.
 * 6. The lowest limits of all claims apply.
 * 7. Steps with a long wait sleep in the backlog. They are woken in order, and newer steps cannot pass them.
 * 8. Tenants take turns in the line and in the backlog. Rules 4, 5 and 7 order the steps of one tenant.
 */
import { THROTTLE_POLL_MAXIMUM } from '../../../core/breaker/refusal';
import { inputInvalid } from '../../../core/errors/failures';
import { isRecord } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import {
  BACKLOG_MAXIMUM,
  type Sleeper,
  type StepAddress,
  addSleeper,
  countRefusals,
  isSameStep,
} from './backlog';
import {
  type OfTenant,
  type Turns,
  countAhead,
  endTurn,
  estimateTurn,
  expectReturn,
  interleave,
  isSameTenant,
  updateTurns,
} from './turns';

/** Time without a report after which the permits of a worker return. */
export const LEASE = 20_000;

/** The request of one attempt for a permit. */
export interface Claim extends OfTenant {
  readonly id: string;
  readonly atOnce?: number;
  readonly perSecond?: number;
  /** Present for a compensation, which cannot wait outside its attempt. */
  readonly undoes?: true;
  /** Number of times that the step was refused before. Default 0. */
  readonly throttled?: number;
  /** Absent if no signal can wake the step, as in a batch row. */
  readonly address?: StepAddress;
  /** Time for which the attempt can still wait. Absent if it has its permit. */
  readonly patience?: number;
  /** Time since the start of the agent, or since the end of an attempt that never started it. */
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

interface Entry
  extends OfTenant,
    Pick<Claim, 'id' | 'atOnce' | 'perSecond' | 'undoes' | 'throttled' | 'address'> {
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
  /** The step on a timer that was refused most often, of the tenant whose turn comes first. `until`: it is expected back by then. */
  readonly oldest?: (OfTenant & { readonly throttled: number; readonly until: number }) | undefined;
  readonly backlog?: readonly Sleeper[];
  /** The limits at the last refusal. They apply to the backlog while there are no claims. */
  readonly limits?: Pick<Claim, 'atOnce' | 'perSecond'> | undefined;
  /** Time at which a step last went to sleep. */
  readonly sleptAt?: number | undefined;
  /** Number of woken steps in a row that did not return. As many more are woken, to get past cancelled steps quickly. */
  readonly missed?: number;
  /** Absent until the workflow has seen two tenants. */
  readonly turns?: Turns;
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
/** A step sleeps after this many refusals, even if its turn seems near. */
const REFUSALS_BEFORE_SLEEP = 3;
/** A sleeper asks again within this time, in case the throttle has lost its state. */
const SLEEP_MAXIMUM = 30 * 60_000;
/** Longest time between two checks of the backlog. Each check is a billed timer. */
const CHECK_INTERVAL = 120_000;
/** A worker that is silent for this long has missed a renewal. */
const OVERDUE = 6000;
/** A kept permit is unused until the oldest step returns. So none is kept for a step with at most this many refusals. */
const REFUSALS_BEFORE_KEEPING = 4;
/** A step is much newer than one that has over this many times its refusals, plus `REFUSALS_BEFORE_KEEPING`. */
const MUCH_NEWER_FACTOR = 2;
/** Time by which the oldest step, or a woken one, may return late. */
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
  const recorded = orderByTurns(record(before, report, now), now);
  const [after, refused] = refuse(orderByTurns(grant(recorded, now), now), worker, now, random);
  const state = orderByTurns(after, now);
  const granted = state.entries.flatMap(({ id, worker: of, startAt }): [string, number][] =>
    of === worker && startAt !== undefined ? [[id, Math.max(0, startAt - now)]] : [],
  );
  return [state, { granted: Object.fromEntries(granted), refused }];
}

/** Returns the sleepers to wake now, the state after that, and the time of the next check. */
export function wakeSleepers(
  before: ThrottleState,
  now: number,
): { state: ThrottleState; woken: Sleeper[]; checkAt: number } {
  const { backlog: all = [], entries, workers } = before;
  if (all.length === 0) return { state: before, woken: [], checkAt: Infinity };
  const heardAt = ({ worker }: Entry): number => workers[worker]?.at ?? -Infinity;
  const alive = entries.filter((entry) => now < heardAt(entry) + LEASE);
  const line = alive.filter((entry) => !hasPermit(entry));
  const isAway = (sleeper: Sleeper): boolean => !line.some(({ address }) => isSameStep(sleeper, address));
  const kept = all.filter((one) => now < (one.wokenAt ?? now) + LATENESS || !isAway(one));
  const missed = kept.length === 0 ? 0 : (before.missed ?? 0) + all.length - kept.length;
  const coming = kept.filter((one) => one.wokenAt !== undefined && isAway(one)).length;
  const { places, changesAt } = countPlaces({ ...before, entries: alive, backlog: kept }, now);
  const wanted = places > line.length ? places - line.length + missed - coming : 0;
  const woken = kept.filter((one) => one.wokenAt === undefined && isAway(one)).slice(0, Math.max(0, wanted));
  const backlog = kept.map((one) => (woken.includes(one) ? { ...one, wokenAt: now } : one));
  // The retry of a dead worker's step is refused before that worker is overdue.
  const mayBeDead = (at: number): boolean => now > at + OVERDUE || at < (before.sleptAt ?? 0);
  const times = [
    ...changesAt,
    ...backlog.map(({ wokenAt = Infinity }) => wokenAt + LATENESS),
    ...alive.map(heardAt).map((at) => (mayBeDead(at) ? at + LEASE : Infinity)),
  ];
  const checkAt = Math.min(now + CHECK_INTERVAL, ...times.filter((at) => at > now));
  return { state: { ...before, backlog, missed }, woken, checkAt };
}

/** Removes the sleepers of a workflow that has ended. */
export function removeSleepers(state: ThrottleState, workflowId: string): ThrottleState {
  const backlog = (state.backlog ?? []).filter((one) => one.workflowId !== workflowId);
  return { ...state, backlog, missed: backlog.length === 0 ? 0 : (state.missed ?? 0) + 1 };
}

/** Updates the list of waiting tenants, and sorts the backlog by it. */
function orderByTurns(state: ThrottleState, now: number): ThrottleState {
  if (state.turns === undefined) return state;
  const { backlog = [], entries } = state;
  const turns = updateTurns(state.turns, [...backlog, ...entries], now);
  return { ...state, turns, backlog: interleave(turns, backlog) };
}

/** Counts the steps that could start within about {@link LINE}. `changesAt`: times at which that changes without a report. */
function countPlaces(state: ThrottleState, now: number): { places: number; changesAt: number[] } {
  const { atOnce, perSecond } = limitsOf(state);
  const { oldest, entries, backlog: [first] = [] } = state;
  const permits = entries.filter(hasPermit);
  const rateAllows = (earliestStart(state, perSecond, now) ?? Infinity) - LINE;
  const byRate = rateAllows > now ? 0 : Math.ceil(perSecond) - permits.filter(({ called }) => !called).length;
  const free = atOnce - permits.length;
  const next = first && { ...first, throttled: countRefusals(first, now) };
  const keptUntil = oldest && next && yieldsTo(oldest, next, state.turns) ? oldest.until : 0;
  const isKept = now < keptUntil && (free <= 1 || perSecond < 1);
  const places = isKept ? 0 : Math.min(free, byRate) + Math.floor(LINE / spacingOf(state));
  return { places, changesAt: perSecond < 1 ? [rateAllows, keptUntil] : [keptUntil] };
}

/** Replaces the claims of the report's worker, and removes those of silent workers. */
function record(state: ThrottleState, { worker, turn, claims }: ThrottleReport, now: number): ThrottleState {
  const alive = Object.entries(state.workers).filter(([, { at }]) => now < at + LEASE);
  const workers = { ...Object.fromEntries(alive), [worker]: { turn, at: now } };
  const byId = new Map(claims.map((claim) => [claim.id, claim]));
  const known = new Set(state.entries.flatMap((entry) => (entry.worker === worker ? [entry.id] : [])));
  const added = claims
    .filter(({ id, ended }) => !known.has(id) && !ended)
    .map(({ id, atOnce, perSecond, undoes, address, tenant, throttled: refusals }): Entry => {
      const sleeper = findSleeper(state, address);
      const throttled = sleeper === undefined ? refusals : countRefusals(sleeper, now);
      return {
        id,
        worker,
        until: now,
        ...omitUndefined({ atOnce, perSecond, undoes, throttled, address, tenant }),
      };
    });
  const entries: Entry[] = [];
  const calls = [...state.calls];
  let { duration } = state;
  for (const entry of [...state.entries, ...added]) {
    const isReporter = entry.worker === worker;
    const claim = isReporter ? byId.get(entry.id) : undefined;
    const isClaimed = claim !== undefined && !claim.ended;
    // The entries of another worker stay until its lease expires, as after a crash.
    const stays = isReporter ? isClaimed : entry.worker in workers;
    const { patience, calledAgo, ended, ran } = claim ?? {};
    // A permit that only the worker knows of counts again: after a freeze, a termination or a replay with other rules.
    const holdsPermit = isClaimed && patience === undefined;
    const restoredAt = holdsPermit ? now : undefined;
    const { startAt = restoredAt, called, perSecond } = entry;
    // A permit that ends without a reported call may have been used, so it counts towards the rate.
    const mayBeUsed = calledAgo !== undefined || !stays;
    const hasCalled = startAt !== undefined && mayBeUsed;
    // Later reports repeat the call, but it counts once.
    const isNewCall = hasCalled && !called;
    if (isNewCall && perSecond !== undefined) calls.push(now - (calledAgo ?? 0));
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
  const isOldestExpected = now < (state.oldest?.until ?? 0);
  const oldest = isOldestExpected ? state.oldest : undefined;
  const hasSeveralTenants = (state.turns?.length ?? 0) > 1;
  // While a permit is kept for a tenant, the other steps gain nothing by asking again at once.
  const isKept = hasSeveralTenants && (oldest?.throttled ?? 0) > REFUSALS_BEFORE_KEEPING;
  const wasIdle = state.entries.length === 0 && !isKept;
  const next = wasIdle ? 0 : state.next;
  return { ...state, workers, entries, calls: calls.sort((a, b) => a - b), duration, next, oldest };
}

function grant(state: ThrottleState, now: number): ThrottleState {
  const { atOnce, perSecond } = limitsOf(state);
  const calls = state.calls.filter((at) => perSecond === Infinity || now < at + windowOf(perSecond));
  const entries = [...state.entries];
  let free = atOnce - entries.filter(hasPermit).length;
  let { oldest, turns, backlog = [], missed = 0 } = state;
  for (const entry of lineOf(state)) {
    const { undoes, throttled = 0 } = entry;
    if (isBehindBacklog(state, entry, now)) continue;
    const isLastPermit = free === 1 || perSecond < 1;
    if (free <= 0 || (!undoes && yieldsTo(oldest, entry, turns) && isLastPermit)) break;
    const startAt = earliestStart({ entries, calls }, perSecond, now);
    if (startAt === undefined) break;
    if (startAt > entry.until) continue;
    const { address, ...permit } = entry;
    entries[entries.indexOf(entry)] = { ...permit, startAt };
    backlog = backlog.filter((one) => !isSameStep(one, address));
    missed = 0;
    free -= 1;
    if (oldest && isSameTenant(turns, entry, oldest) && throttled >= oldest.throttled) oldest = undefined;
    turns = endTurn(turns, entry);
  }
  return { ...state, entries, calls, oldest, backlog, missed, turns };
}

type Ranked = Pick<Claim, 'tenant' | 'throttled'>;

/** Returns true if `step` must leave the last free permit to the oldest step. */
function yieldsTo(oldest: ThrottleState['oldest'], step: Ranked, turns: Turns): boolean {
  if (oldest === undefined) return false;
  if (isSameTenant(turns, oldest, step))
    return oldest.throttled > MUCH_NEWER_FACTOR * (step.throttled ?? 0) + REFUSALS_BEFORE_KEEPING;
  return oldest.throttled > REFUSALS_BEFORE_KEEPING && countAhead(turns, oldest) < countAhead(turns, step);
}

/** Returns true if a refused step becomes the oldest one. */
function replaces(oldest: ThrottleState['oldest'], step: Ranked, turns: Turns): boolean {
  if (oldest === undefined) return true;
  if (isSameTenant(turns, oldest, step)) return (step.throttled ?? 0) >= oldest.throttled;
  return countAhead(turns, step) < countAhead(turns, oldest);
}

function findSleeper({ backlog }: ThrottleState, address: StepAddress | undefined): Sleeper | undefined {
  return address && backlog?.find((one) => isSameStep(one, address));
}

/** Returns true if the claim must leave the permits to the backlog: to another tenant, or to older steps of the same one. */
function isBehindBacklog(state: ThrottleState, entry: Entry, now: number): boolean {
  const { backlog = [], turns } = state;
  const { undoes, address, throttled = 0 } = entry;
  const [first] = backlog;
  if (first === undefined || undoes || findSleeper(state, address)?.wokenAt !== undefined) return false;
  if (countAhead(turns, first) < countAhead(turns, entry)) return true;
  const own = backlog.find((one) => isSameTenant(turns, one, entry));
  return own !== undefined && !isSameStep(own, address) && throttled < countRefusals(own, now);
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
    (entry, place) =>
      entry.worker === worker &&
      (entry.until <= now || (place >= room && !entry.undoes) || isBehindBacklog(state, entry, now)),
  );
  const rateAllows = earliestStart(state, limitsOf(state).perSecond, now) ?? now;
  let { next, oldest, turns, limits, sleptAt, backlog = [] } = state;
  const jitter = (maximum: number): number => Math.ceil((maximum * (1 + random())) / 2);
  const refused = leaving.map((entry): [string, number] => {
    const { id, undoes, address, atOnce, perSecond, throttled = 0 } = entry;
    const tenant = omitUndefined({ tenant: entry.tenant });
    const turn = estimateTurn(turns, entry, { now, next, spacing });
    const at = Math.max(turn, rateAllows - LINE, now + RETRY_MINIMUM);
    const isTooFar = at > now + THROTTLE_POLL_MAXIMUM;
    if (address !== undefined && (isTooFar || backlog.length > 0 || throttled >= REFUSALS_BEFORE_SLEEP)) {
      const longer = addSleeper(backlog, { ...address, ...tenant }, throttled, now, turns);
      // A step that does not fit asks again before the backlog is empty, and then less often.
      if (longer === undefined)
        return [id, jitter(Math.min(SLEEP_MAXIMUM, BACKLOG_MAXIMUM * spacing * (throttled + 1)))];
      backlog = longer;
      sleptAt = now;
      limits = omitUndefined({ atOnce, perSecond });
      return [id, jitter(SLEEP_MAXIMUM)];
    }
    const wait = isTooFar ? jitter(THROTTLE_POLL_MAXIMUM) : Math.ceil(at - now);
    const until = now + wait + LATENESS;
    if (!isTooFar && at >= next) next = at + spacing;
    turns = expectReturn(turns, entry, { until, spacing, ...(!isTooFar && { at }) });
    if (!undoes && replaces(oldest, entry, turns)) oldest = { ...tenant, throttled: throttled + 1, until };
    return [id, wait];
  });
  const entries = state.entries.filter((entry) => !leaving.includes(entry));
  return [{ ...state, entries, next, oldest, turns, backlog, limits, sleptAt }, Object.fromEntries(refused)];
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

function limitsOf({ entries, limits = {} }: ThrottleState): { atOnce: number; perSecond: number } {
  const all = entries.length > 0 ? entries : [limits];
  return {
    atOnce: Math.min(...all.map(({ atOnce = Infinity }) => atOnce)),
    perSecond: Math.min(...all.map(({ perSecond = Infinity }) => perSecond)),
  };
}

/** Returns the length of the sliding window: a second, or the time between two calls at a lower rate. */
function windowOf(perSecond: number): number {
  return 1000 / Math.min(1, perSecond);
}

function lineOf({ entries, turns }: ThrottleState): Entry[] {
  const line = entries.filter((entry) => !hasPermit(entry));
  const steps = line.filter(({ undoes }) => !undoes).sort((a, b) => (b.throttled ?? 0) - (a.throttled ?? 0));
  return [...line.filter(({ undoes }) => undoes), ...interleave(turns, steps)];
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
    address,
    tenant = '',
  } = isRecord(claim) ? claim : {};
  if (typeof tenant !== 'string' || (address !== undefined && !isAddress(address))) return false;
  const areLimits = [atOnce, perSecond].every((limit) => isAmount(limit) && limit !== 0);
  return typeof id === 'string' && areLimits && [throttled, patience, calledAgo, ran].every(isAmount);
}

function isAddress(value: unknown): boolean {
  return (
    isRecord(value) && [value['workflowId'], value['step']].every((id) => typeof id === 'string' && id !== '')
  );
}

function isAmount(value: unknown): boolean {
  return typeof value === 'number' && value >= 0;
}
