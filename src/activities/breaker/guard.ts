/** Runs an agent's call through its circuit breaker: asks for admission first, and reports the outcome. */
import { formatReason } from '../../core/breaker/details';
import { REFUSAL_WORDS, type Refusal, isRefusal } from '../../core/breaker/refusal';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, isCadreError, isHandedBack } from '../../core/errors/failures';
import type { HandedBack } from '../../core/attempt/handed-back';
import { type KnownOutcome, type Outcome, outcomeOf } from '../../core/errors/outcome';
import type { CallingStep } from './failed-steps';
import type { Admission, LocalBreaker } from './local-breaker';
import { type BreakerPolicy, countsRetries } from './policy';
import { asNonRetryable } from '../agent-error';
import type { AttemptScope } from '../attempt/scope';
import { LATE, TIMER_MAXIMUM, within } from '../../util/waiting';

/** Breaker of one agent on one worker, with the agent's settings for it. */
export interface Guard {
  readonly key: string;
  readonly breaker: LocalBreaker;
  /** True if the step fails when the breaker refuses the call. False if it waits. */
  readonly fails: boolean;
  /** True if the step fails or goes to another agent in that case. */
  readonly leaves?: boolean;
  /** Classifies errors of the agent. Undefined: the default table applies. */
  readonly classify: ((error: unknown) => Outcome | undefined) | undefined;
  /** The settings that the user has given. Unlike the defaults, these limits also apply while content arrives. */
  readonly policy?: BreakerPolicy | undefined;
  /** Returns the breaker with another key, and the same settings of the agent. */
  readonly withKey?: (key: string) => Promise<Guard>;
}

/** Attempt that makes the call. */
export interface GuardedAttempt {
  /** Identifies the step, over all its attempts. */
  readonly stepKey: string;
  kept(): HandedBack;
  abort(reason: Error): void;
  onStoreWait?(listener: () => void): () => void;
  readProgress?(): ContentProgress;
}

/** The progress of the models' answers in an attempt. Times are in ms. */
export interface ContentProgress {
  /** Value of `performance.now()` when content last arrived. -Infinity if none has. */
  readonly contentAt: number;
  /** Time until the call times out, unless more content arrives. */
  readonly timeLeft: number;
}

/**
 * Runs `work` if the breaker admits the call. Aborts a probe that hangs. Throws:
 * - BreakerOpen if the breaker refuses the call.
 * - Paced if the provider asked for a pause.
 * - a non-retryable failure if no retry can help.
 * - any other error of `work`.
 */
export async function runGuarded<Result>(
  guard: Guard,
  scope: AttemptScope,
  attempt: GuardedAttempt,
  waited: boolean,
  work: () => Promise<Result>,
): Promise<Result> {
  const { key, breaker, fails, classify } = guard;
  const over = performance.now() + scope.timeLimit;
  const step = describeStep(guard, scope, attempt);
  const hasFailed = attempt.kept().attemptsUsed > 0 || breaker.hasFailed(step.key);
  const waitsInOutage = hasFailed && step.countsOnce && !fails;
  // A step that has waited tries again, because no probe tests a closed breaker's provider.
  const admitted = (waitsInOutage && !waited ? breaker.refuseInOutage() : undefined) ?? breaker.admit(waited);
  const answer = admitted instanceof Promise ? await admitted : admitted;
  const admission = hasFailed && answer.kind === 'refused' ? breaker.putLast(answer) : answer;
  if (admission.kind === 'refused') throw refusalError(key, admission, attempt);
  const left = over - performance.now();
  const call = new Call(scope, guard, attempt, admission, step, left);
  // The duration of such a call says nothing about the provider.
  const unwatch = attempt.onStoreWait?.(() => call.end('ignored'));
  try {
    // If the attempt was cancelled while it asked for admission, its permit goes to another call.
    scope.signal.throwIfAborted();
    const result = await (admission.probe === undefined
      ? work()
      : call.watchProbe(work(), withMargin(Math.min(left, breaker.maxProbeTime))));
    call.end('success');
    return result;
  } catch (error) {
    const outcome = call.fail(error, classify);
    if (typeof outcome === 'object') {
      throw refusalError(key, breaker.refuse('paced', outcome.paced), attempt, error);
    }
    const turnedAway = outcome === 'limited' ? breaker.afterTurnedAway() : undefined;
    if (turnedAway !== undefined) throw refusalError(key, turnedAway, attempt, error);
    const hung = error instanceof ProbeHung;
    if (hung) attempt.abort(error);
    if (admission.probe !== undefined && outcome === 'failure' && (hung || !fails)) {
      // A failed probe does not use up an attempt. Otherwise a long outage would use up all attempts of the
      // steps that probe.
      const again = await breaker.afterProbe(!hung);
      if (!fails || again.why !== 'failing') throw refusalError(key, breaker.putLast(again), attempt, error);
    } else if (outcome === 'failure' && waitsInOutage) {
      const again = await breaker.afterRetry(admission);
      if (again !== undefined) throw refusalError(key, again, attempt, error);
    }
    throw outcome === 'final' ? asNonRetryable(error) : error;
  } finally {
    unwatch?.();
    call.stop();
  }
}

function describeStep({ policy }: Guard, scope: AttemptScope, { stepKey }: GuardedAttempt): CallingStep {
  return {
    key: stepKey,
    countsOnce: !countsRetries(policy),
    retriedAfter: scope.attempt > 1 ? scope.scheduledAt - scope.firstScheduledAt : undefined,
  };
}

/**
 * Share of its time limit by which a probe ends early, and the maximum in ms. The worker can then report that
 * the probe hung. If the server ended the attempt instead, the attempt would count.
 */
const MARGIN = 0.1;
const MARGIN_MAXIMUM = 1000;

function withMargin(limit: number): number {
  return limit - Math.min(MARGIN_MAXIMUM, MARGIN * limit);
}

class ProbeHung extends Error {
  override readonly name = 'ProbeHung';
}

/** Call that the breaker admitted. It is counted once: when it ends or when its time is over. */
class Call {
  private ended = false;
  private timer: NodeJS.Timeout | undefined;
  private readonly began = performance.now();

  constructor(
    private readonly scope: AttemptScope,
    private readonly guard: Guard,
    private readonly attempt: GuardedAttempt,
    private readonly admission: Admission & { kind: 'admitted' },
    private readonly step: CallingStep,
    /** Time limit in ms. */
    limit: number,
  ) {
    this.startTimer(limit);
  }

  /** Counts a hanging call before more calls hang. Content may have extended its time limit. */
  private startTimer(limit: number): void {
    if (limit > TIMER_MAXIMUM) return;
    this.timer = setTimeout(() => {
      const left = this.attempt.readProgress?.().timeLeft ?? 0;
      if (left > 0 && this.hasContentSince(this.began)) this.startTimer(left);
      else this.end('failure', 'Timed out');
    }, limit);
  }

  private hasContentSince(time: number): boolean {
    return (this.attempt.readProgress?.().contentAt ?? -Infinity) >= time;
  }

  /** Returns the result of `work`. Throws ProbeHung if it hangs after `limit` ms, and leaves `work` running. */
  async watchProbe<Result>(work: Promise<Result>, limit: number): Promise<Result> {
    const result = await within(work, limit);
    if (result !== LATE) return result;
    const isAnswering = this.hasContentSince(this.began + limit / 2);
    if (!isAnswering || this.guard.policy?.maxProbeTime !== undefined)
      throw new ProbeHung(`The probe took longer than ${Math.round(limit)} ms`);
    // The permit expires now, so the probe cannot wait for the end of the answer to report its outcome.
    this.end('success');
    return work;
  }

  end(outcome: KnownOutcome | 'success', error?: string): void {
    if (this.ended) return;
    this.ended = true;
    const { breaker, policy } = this.guard;
    const hasSlowLimit = (policy?.slowCallDuration ?? policy?.slowCallRate) !== undefined;
    const mayBeSlow = hasSlowLimit || !this.hasContentSince(this.began);
    breaker.record(this.admission, outcome, error, mayBeSlow, this.step);
  }

  fail(error: unknown, classify: Guard['classify']): KnownOutcome {
    const { aborted } = this.scope.signal;
    const timedOut = this.scope.readCancellation()?.timedOut === true;
    const outcome = aborted ? (timedOut ? 'failure' : 'ignored') : classifyError(error, classify);
    this.end(outcome, timedOut ? 'Timed out' : failureInfo(error).message);
    return outcome;
  }

  stop(): void {
    clearTimeout(this.timer);
  }
}

/** Classifies an error. If the agent's `classify` throws, the default table applies. */
function classifyError(error: unknown, classify: Guard['classify']): KnownOutcome {
  // A hand-back, or a refusal by a budget or by the breaker of a model, says nothing about this breaker's provider.
  if (isCadreError(error) && (isRefusal(error) || isHandedBack(error))) return 'ignored';
  try {
    return classify?.(error) ?? outcomeOf(error, Date.now());
  } catch {
    return outcomeOf(error, Date.now());
  }
}

function refusalError(
  breaker: string,
  { why, retryAfter, because }: Admission & { kind: 'refused' },
  attempt: GuardedAttempt,
  cause?: unknown,
): CadreError {
  const kept = attempt.kept();
  const began = cause !== undefined || kept.attemptsUsed > 0 ? { began: true as const } : {};
  const details: Refusal = { breaker, why, retryAfter: Math.ceil(retryAfter), ...kept, ...began };
  const reason = because === undefined ? '' : ` (${formatReason(because)})`;
  const message = `The breaker "${breaker}" refuses the call: ${REFUSAL_WORDS[why]}${reason}; next try in ${formatWait(retryAfter)}`;
  return new CadreError(why === 'paced' ? 'Paced' : 'BreakerOpen', message, { details, cause });
}

function formatWait(milliseconds: number): string {
  const seconds = Math.ceil(milliseconds / 1000);
  return seconds < 120 ? `${seconds} s` : `${Math.ceil(seconds / 60)} min`;
}

/** Marks a refusal that came after the agent had started, so the step may have had an effect. */
export function withBegan({ type, message, details, cause }: CadreError): CadreError {
  return new CadreError(type, message, { details: { ...(details as object), began: true }, cause });
}
