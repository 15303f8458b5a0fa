/**
 * One worker's copy of a shared breaker. It decides whether a call may start, and counts outcomes.
 *
 * 1. While calls succeed, nothing is sent. Failed calls, slow calls, probes and pauses are reported to the
 *    shared breaker.
 * 2. The worker decides alone only if the shared breaker does not answer. A call that has already waited is
 *    then admitted as a probe, unless the worker already runs `probes` of them.
 * 3. Clocks of workers differ, so messages contain durations instead of times.
 * 4. While the provider limits concurrent calls, each call asks the shared breaker for a slot.
 * 5. By default, a step counts as one failure per window. Its other failures are reported as retries.
 */
import {
  type BreakerReason,
  type BreakerState,
  type BreakerView,
  type ProbeEnd,
  evolveBreaker,
  newBreaker,
  exceededRate,
  viewOf,
} from '../../core/breaker/breaker';
import { chooseOutageWait, measureOutage } from '../../core/breaker/outage';
import type { RefusalCause } from '../../core/breaker/refusal';
import type { BreakerReply } from '../../core/breaker/report';
import type { BreakerSettings } from '../../core/breaker/settings';
import { EMPTY_WINDOW, type Window, currentWindow, sliceOf } from '../../core/breaker/window';
import type { KnownOutcome } from '../../core/errors/outcome';
import { omitUndefined } from '../../core/values/omit-undefined';
import { type CallingStep, FailedSteps } from './failed-steps';
import { type BreakerDependencies, FleetExchange, type SendReport } from './fleet-exchange';
import { Unreported } from './unreported';

/** Answer to a call that asks whether it may start. */
export type Admission =
  | {
      readonly kind: 'admitted';
      readonly beganAt: number;
      /**
       * Present for a probe. `own`: true if this worker admitted it, because the shared breaker did not
       * answer.
       */
      readonly probe?: { readonly permit: string; readonly own: boolean };
      /** Present while the provider limits concurrent calls. */
      readonly slot?: string;
    }
  | {
      readonly kind: 'refused';
      readonly why: RefusalCause;
      /** Wait in ms, including jitter. */
      readonly retryAfter: number;
      /** Reason why the breaker is not closed, if known. */
      readonly because?: BreakerReason;
    };

/** Maximum wait in ms of a refused call while the shared breaker has not answered yet. */
const UNCONFIRMED_MAXIMUM = 1000;
/**
 * Share by which waits are randomly extended, so that calls do not all return at once. The limits are in ms.
 */
const JITTER = 0.1;
const JITTER_MINIMUM = 100;
const JITTER_MAXIMUM = 5000;

/** Maximum age in ms of the shared breaker's last answer for a refusal with a longer wait. */
const ANSWER_AGE_MAXIMUM = 5000;
/** After this time in ms without a successful call, calls above the provider's limit use up attempts. */
const TURNED_AWAY_MAXIMUM = 10 * 60 * 1000;
/** Maximum number of calls in a window. */
const CALLS_MAXIMUM = 1000;

/** Call that waits for the answer of the shared breaker. */
interface Asker {
  /** True if the call was refused before and has waited. */
  readonly waited: boolean;
  readonly tell: (admission: Admission) => void;
}

export class LocalBreaker {
  /** Last known state of the shared breaker, with the window of this worker's calls. */
  private state: BreakerState;
  /** True if this worker's calls opened the breaker and the shared breaker has not answered yet. */
  private unconfirmed = false;
  /** True if the server reported that the shared breaker is not closed. */
  private suspected = false;
  private readonly unreported: Unreported;
  private readonly exchange: FleetExchange<Asker>;
  /** Successful calls that are not in the windows yet. All belong to one slice of the window. */
  private successes: { slice: number; calls: number; beganAt: number; endedAt: number } | undefined;
  /** True if each call must ask for a slot. */
  private limited = false;
  /** Time of the first call that the provider rejected as one too many since the last successful call. */
  private turnedAwaySince: number | undefined;
  /** Kind of state in the last answer of the shared breaker. */
  private lastKind: BreakerView['kind'] = 'closed';
  /** True if the shared breaker has not answered the last report. */
  private isAlone = false;
  /** Number of admitted calls that have not ended. */
  private underWay = 0;
  /** Number of probes among them. `state` cannot count them, because each answer replaces its permits. */
  private probesUnderWay = 0;
  private readonly failedSteps: FailedSteps;
  /** Number of all calls that have counted in a window. */
  private countedCalls = 0;
  /** Start of the outage in the last answer of the shared breaker, in which only failed steps wait. */
  private outageAt: number | undefined;

  constructor(
    private readonly settings: BreakerSettings,
    tell: SendReport,
    private readonly dependencies: BreakerDependencies,
    /** Called when the shared breaker reports a new kind of state. */
    private readonly changed: (view: BreakerView) => void = () => undefined,
  ) {
    this.state = newBreaker(settings);
    this.failedSteps = new FailedSteps(settings.window);
    this.unreported = new Unreported(settings, dependencies.id, dependencies.now);
    this.exchange = new FleetExchange(this.unreported, tell, dependencies, {
      beforeReport: () => this.settle(),
      answered: (askers, reply) => {
        this.isAlone = false;
        this.hear(reply.view);
        this.answer(askers, reply);
      },
      unanswered: (askers) => {
        this.unconfirmed = false;
        this.isAlone = true;
        this.answerAlone(askers);
      },
    });
  }

  /** Maximum duration of a probe in ms. After that, another call gets its permit. */
  get maxProbeTime(): number {
    return this.settings.maxProbeTime;
  }

  /**
   * Decides whether a call may start now. `waited`: the call was refused before and has waited, so the shared
   * breaker decides.
   */
  admit(waited: boolean): Admission | Promise<Admission> {
    const at = this.dependencies.now();
    if (waited || this.suspected) return this.ask(waited);
    const { phase, pacedUntil = at } = this.state;
    const isWaiting = phase.kind !== 'closed' || pacedUntil > at;
    if (isWaiting && this.dependencies.skipsTime) return this.ask(false);
    if (phase.kind === 'closed') {
      if (pacedUntil > at) return this.refuse('paced', pacedUntil - at);
      if (this.isAboutToOpen(phase.window, at)) return this.refuse('failing', this.minimumWait());
      return this.limited ? this.ask(false) : this.admitted(at);
    }
    const { kind } = phase;
    const { retryAfter } = viewOf(this.state, at);
    if (this.unconfirmed) return this.refuse(kind, Math.min(retryAfter, this.minimumWait()));
    // A person may have closed the breaker by now, and the call should not wait for hours.
    const old = retryAfter > ANSWER_AGE_MAXIMUM && at - this.exchange.endedAt > ANSWER_AGE_MAXIMUM;
    return retryAfter > 0 && !old ? this.refuse(kind, retryAfter) : this.ask(false);
  }

  /**
   * True if the breaker would open if the calls under way end like the earlier ones. The next call then waits
   * for their outcomes.
   */
  private isAboutToOpen(window: Window, at: number): boolean {
    if (window.failures === 0 && window.slow === 0) return false;
    const { settings } = this.state;
    const present = currentWindow(window, settings.window, at);
    return (
      present.calls + this.underWay >= settings.minimumCalls && exceededRate(present, settings) !== undefined
    );
  }

  private admitted(
    beganAt: number,
    probe?: { permit: string; own: boolean },
  ): Admission & { kind: 'admitted' } {
    this.underWay += 1;
    if (probe !== undefined) this.probesUnderWay += 1;
    if (probe?.own === false) this.unreported.holdPermit(probe.permit);
    return { kind: 'admitted', beganAt, ...omitUndefined({ probe }) };
  }

  private admittedTo(slot: string, beganAt: number): Admission & { kind: 'admitted' } {
    this.unreported.holdPermit(slot);
    return { ...this.admitted(beganAt), slot };
  }

  /** Records the outcome of an admitted call. */
  record(
    admission: Admission & { kind: 'admitted' },
    outcome: KnownOutcome | 'success',
    error?: string,
    mayBeSlow = true,
    step?: CallingStep,
  ): void {
    this.underWay -= 1;
    const at = this.dependencies.now();
    const slow = mayBeSlow && at - admission.beganAt > this.settings.slowCallDuration;
    const paced = typeof outcome === 'object';
    const counts = outcome === 'success' || outcome === 'failure';
    const failed = outcome === 'failure';
    if (failed && error !== undefined) this.unreported.addError(error);
    if (paced) this.pace(at, outcome.paced);
    if (outcome === 'success') this.turnedAwaySince = undefined;
    if (outcome === 'limited') this.turnAway(at);
    if (admission.slot !== undefined) {
      const end = outcome === 'success' ? { failed: false, slow: false } : 'ignored';
      this.unreported.endPermit(admission.slot, end);
    }
    const position = { at, calls: this.countedCalls };
    const isRetry =
      failed && step !== undefined && !this.failedSteps.add(step, position, this.state.phase.since);
    if (admission.probe !== undefined) {
      this.probesUnderWay -= 1;
      this.endProbe(admission.probe, counts ? { failed, slow } : 'ignored', at);
    } else if (isRetry) this.countRetry(at);
    else if (counts) this.count(admission.beganAt, at, failed, slow);
    if (outcome === 'success' && this.outageAt !== undefined) {
      this.outageAt = undefined;
      this.unreported.isUrgent = true;
    }
    this.exchange.reportUrgent();
  }

  /** Returns true if a call of the step `key` has failed on this worker. */
  hasFailed(key: string): boolean {
    return this.failedSteps.has(key);
  }

  /** Returns the refusal for a step that has failed, if an outage began before the time `before`. */
  refuseInOutage(before = Infinity): (Admission & { kind: 'refused' }) | undefined {
    const { exchange, settings } = this;
    const at = this.dependencies.now();
    const reported = at - exchange.endedAt > ANSWER_AGE_MAXIMUM ? undefined : this.outageAt;
    const outageAt = reported ?? (this.isAlone ? this.findOwnOutage(at) : undefined);
    if (outageAt === undefined || outageAt > before) return undefined;
    return this.refuse('open', chooseOutageWait(at - outageAt, settings));
  }

  /** Returns the refusal for a retry that has failed in an outage, once the shared breaker has received its outcome. */
  async afterRetry({
    beganAt,
  }: Admission & { kind: 'admitted' }): Promise<(Admission & { kind: 'refused' }) | undefined> {
    await this.exchange.delivered();
    return this.refuseInOutage(beganAt);
  }

  /** Extends the wait of a step that has failed beyond the jitter of the other steps, so that one of those probes. */
  putLast(refusal: Admission & { kind: 'refused' }): Admission & { kind: 'refused' } {
    if (refusal.why !== 'open' || this.state.phase.kind === 'closed') return refusal;
    const { retryAfter } = refusal;
    // Until the shared breaker has answered, no step waits for the cooldown.
    const longest = this.unconfirmed ? retryAfter : Math.max(retryAfter, this.settings.cooldown);
    return { ...refusal, retryAfter: retryAfter + measureJitter(longest) };
  }

  /**
   * Returns the refusal for a failed probe, whose step then waits. The cause is `failing` if the breaker is
   * closed. `hear`: waits until the shared breaker has received the outcome or does not answer.
   */
  async afterProbe(hear = true): Promise<Admission & { kind: 'refused' }> {
    if (hear) await this.exchange.delivered();
    const { kind, retryAfter } = viewOf(this.state, this.dependencies.now());
    return this.refuse(kind === 'closed' ? 'failing' : kind, Math.max(retryAfter, this.minimumWait()));
  }

  /** Resolves when no report is under way. */
  settled(): Promise<void> {
    return this.exchange.settled();
  }

  /**
   * Called if the server reports that the shared breaker is not closed. The next call then asks the shared
   * breaker.
   */
  suspect(): void {
    this.suspected ||= this.state.phase.kind === 'closed';
  }

  /** Refuses a call for `wait` ms plus a random time. */
  refuse(why: RefusalCause, wanted: number): Admission & { kind: 'refused' } {
    this.unreported.addRefusal();
    // A worker that decides alone can double its cooldown many times in a second. The shared breaker may close sooner.
    const isGuess = this.isAlone && why === 'open';
    const wait = isGuess ? Math.min(wanted, 2 * this.settings.cooldown) : wanted;
    const { phase } = this.state;
    const because = phase.kind === 'open' || phase.kind === 'halfOpen' ? { because: phase.why } : {};
    return {
      kind: 'refused',
      why,
      retryAfter: wait + measureJitter(wait) * this.dependencies.random(),
      ...(why === 'paced' ? {} : because),
    };
  }

  /**
   * Returns the refusal for a call that the provider rejected as one too many. Undefined if no call has
   * succeeded for too long.
   */
  afterTurnedAway(): (Admission & { kind: 'refused' }) | undefined {
    const at = this.dependencies.now();
    if (at - (this.turnedAwaySince ?? at) >= TURNED_AWAY_MAXIMUM) return undefined;
    return this.refuse('paced', this.minimumWait());
  }

  private turnAway(at: number): void {
    this.limited = true;
    this.turnedAwaySince ??= at;
    this.unreported.addTurnedAway(this.underWay);
  }

  private pace(at: number, wait: number): void {
    this.state = evolveBreaker(this.state, { type: 'paced', at, until: at + wait });
    this.unreported.addPause(at + wait);
  }

  private endProbe({ permit, own }: { permit: string; own: boolean }, end: ProbeEnd, at: number): void {
    if (own) {
      const random = this.dependencies.random();
      this.state = evolveBreaker(this.state, { type: 'probeEnded', at, random, permit, end });
    } else {
      this.unreported.endPermit(permit, end);
    }
  }

  private count(beganAt: number, at: number, failed: boolean, slow: boolean): void {
    const { phase } = this.state;
    if (phase.kind !== 'closed' || beganAt < phase.since) return;
    this.countedCalls += 1;
    if (!failed && !slow && phase.window.failures === 0 && phase.window.slow === 0) {
      return this.countSuccess(beganAt, at);
    }
    this.settle();
    const calls = { calls: 1, failures: failed ? 1 : 0, slow: slow ? 1 : 0, beganAt, endedAt: at };
    const random = this.dependencies.random();
    this.state = evolveBreaker(this.state, { type: 'callsEnded', at, random, calls });
    this.unreported.addCalls(calls);
    this.unconfirmed = this.state.phase.kind === 'open';
    // A successful call can open the breaker, too, if it completes `minimumCalls`.
    if (failed || slow || this.unconfirmed) this.unreported.isUrgent = true;
  }

  private countRetry(at: number): void {
    this.settle();
    this.state = evolveBreaker(this.state, { type: 'retriesFailed', at, count: 1 });
    this.unreported.addFailedRetry();
  }

  /** Returns the start of the outage that this worker's calls show. */
  private findOwnOutage(at: number): number | undefined {
    this.settle();
    const { retries } = this.state;
    return measureOutage(retries, at) === undefined ? undefined : retries?.outageAt;
  }

  /**
   * Counts a successful call while there are no failures. Such calls cannot open the breaker, so they are
   * added to the windows in groups.
   */
  private countSuccess(beganAt: number, at: number): void {
    const { successes } = this;
    const slice = this.sliceOf(at);
    if (successes === undefined || successes.slice !== slice || successes.calls === CALLS_MAXIMUM) {
      this.settle();
      this.successes = { slice, calls: 1, beganAt, endedAt: at };
    } else {
      successes.calls += 1;
      successes.beganAt = Math.min(successes.beganAt, beganAt);
      successes.endedAt = at;
    }
  }

  private sliceOf(at: number): number {
    const { window } = this.settings;
    return 'seconds' in window ? sliceOf(at, window.seconds) : 0;
  }

  /** Adds the successful calls to the windows. */
  private settle(): void {
    const { successes } = this;
    if (successes === undefined) return;
    this.successes = undefined;
    const at = this.dependencies.now();
    const { slice: _slice, ...times } = successes;
    const calls = { ...times, failures: 0, slow: 0 };
    this.state = evolveBreaker(this.state, { type: 'callsEnded', at, random: 0, calls });
    this.unreported.addCalls(calls);
  }

  /** Returns the minimum wait of a refused call in ms. */
  private minimumWait(): number {
    return Math.min(UNCONFIRMED_MAXIMUM, this.settings.cooldown);
  }

  private ask(waited: boolean): Promise<Admission> {
    return new Promise((tell) => this.exchange.ask({ waited, tell }));
  }

  private hear(view: BreakerView): void {
    this.adopt(view);
    if (view.kind === this.lastKind) return;
    this.lastKind = view.kind;
    this.changed(view);
  }

  /** Adopts the state that the shared breaker reported. */
  private adopt(view: BreakerView): void {
    this.settle();
    this.limited = view.limited === true || this.unreported.turnedAway;
    this.suspected = false;
    const at = this.dependencies.now();
    this.outageAt = view.outageFor === undefined ? undefined : at - view.outageFor;
    const { phase, pacedUntil: _before, ...state } = this.state;
    // The answer does not include a pause that began while the report was under way.
    const pacedUntil = Math.max(at + view.pacedFor, this.unreported.pausedUntil ?? at);
    // It does not include calls that opened the local breaker in the meantime, either.
    const early = view.kind === 'closed' && this.unconfirmed && this.unreported.hasCalls;
    const stays = early || (view.kind === 'closed' && phase.kind === 'closed');
    this.state = {
      ...state,
      ...(pacedUntil > at ? { pacedUntil } : {}),
      phase: stays ? phase : findPhase(view, at),
    };
    if (!early) this.unconfirmed = false;
  }

  private answer(askers: readonly Asker[], { view, permits, waits }: BreakerReply): void {
    const beganAt = this.dependencies.now();
    const { kind, retryAfter, pacedFor } = view;
    for (const [index, { tell }] of askers.entries()) {
      const permit = permits[index];
      const wait = waits?.[index - permits.length];
      if (permit !== undefined && kind === 'closed') tell(this.admittedTo(permit, beganAt));
      else if (wait !== undefined) tell(this.refuse('paced', Math.max(wait, pacedFor, this.minimumWait())));
      else if (permit !== undefined) tell(this.admitted(beganAt, { permit, own: false }));
      else if (kind !== 'closed') tell(this.refuse(kind, Math.max(retryAfter, pacedFor, this.minimumWait())));
      else if (pacedFor > 0) tell(this.refuse('paced', pacedFor));
      else tell(this.admitted(beganAt));
    }
  }

  /**
   * Answers calls from this worker's own state, because the shared breaker does not answer. The cooldown
   * counts as over for a call that has waited.
   */
  private answerAlone(askers: readonly Asker[]): void {
    const now = this.dependencies.now();
    this.suspected = false;
    for (const { waited, tell } of askers) {
      const { phase, granted } = this.state;
      const at = waited && phase.kind === 'open' ? Math.max(now, phase.until) : now;
      const wanted = this.probesUnderWay < this.settings.probes ? 1 : 0;
      this.state = evolveBreaker(this.state, { type: 'probesAsked', at, wanted });
      const { kind, retryAfter, pacedFor } = viewOf(this.state, at);
      if (this.state.granted > granted) {
        const probe = { permit: String(this.state.granted), own: true };
        tell(this.admitted(now, probe));
      } else if (kind !== 'closed')
        tell(this.refuse(kind, Math.max(retryAfter, pacedFor, this.minimumWait())));
      else if (pacedFor > 0 && !waited) tell(this.refuse('paced', pacedFor));
      else tell(this.admitted(now));
    }
  }
}

/** Returns the longest random extension of a wait, in ms. */
function measureJitter(wait: number): number {
  return Math.min(JITTER_MAXIMUM, Math.max(JITTER_MINIMUM, JITTER * wait));
}

/** Returns the phase that the shared breaker reported, starting now. */
function findPhase({ kind, retryAfter, why }: BreakerView, at: number): BreakerState['phase'] {
  if (kind === 'closed') return { kind, since: at, window: EMPTY_WINDOW };
  if (kind === 'isolated') return { kind, since: at, note: why?.by === 'hand' ? why.note : '' };
  const reason = why ?? { by: 'hand', note: '' };
  return { kind: 'open', since: at, until: at + retryAfter, failedProbes: 0, why: reason };
}
