/**
 * The claim of one attempt, from its request for a permit to its end. Times are in ms, by a monotonic clock.
 *
 * 1. The agent never runs without a permit. If the throttle does not answer, the step waits.
 * 2. The lease counts from the sending of a report, so the attempt is aborted before the throttle reuses its permit.
 */
import type { ThrottlePermit, ThrottledAttempt } from '../../../activities/throttle';
import {
  BUSY_WORDS,
  type Refusal,
  isWakeable,
  throttleRefusal,
  waitsFor,
  whyWaiting,
} from '../../../core/breaker/refusal';
import { CadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { type Claim, LEASE, type ThrottleReply } from '../core/throttle';

/** Longest wait in line of a step, and of a compensation. Neither waits for more than `SHARE` of its time limit. */
const STEP_PATIENCE = 2000;
const UNDO_PATIENCE = 60_000;
const SHARE = 0.25;
/** Further wait for an answer, and the pause of a step that got none. */
const ANSWER_TIME = 5000;
/** Time before the end of the lease in which an aborted agent can end its call. */
const ABORT_TIME = 2000;

export class AttemptClaim implements ThrottlePermit {
  lost: Error | undefined;
  /** Resolves when the attempt may run. Rejects with the failure that makes it wait, or with its cancellation. */
  readonly admitted: Promise<void>;
  readonly askedAt = performance.now();
  isWaiting = true;
  /** True if the throttle had no room for the last report that failed. */
  isThrottleBusy = false;
  private beganAt: number | undefined;
  private endedAt: number | undefined;
  private calledAt: number | undefined;
  private validUntil = 0;
  private readonly patience: number;
  private readonly timers = new Map<'admission' | 'lease' | 'abort', NodeJS.Timeout>();
  private settle!: { resolve(): void; reject(error: unknown): void };

  /** `changed` is called if the throttle needs a new report. */
  constructor(
    private readonly key: string,
    private readonly fields: Pick<
      Claim,
      'id' | 'atOnce' | 'perSecond' | 'undoes' | 'throttled' | 'address' | 'tenant'
    >,
    private readonly attempt: ThrottledAttempt,
    private readonly changed: () => void,
  ) {
    const share = Math.max(0, SHARE * attempt.timeLeft);
    this.patience = Math.min(share, fields.undoes ? UNDO_PATIENCE : STEP_PATIENCE);
    this.admitted = new Promise((resolve, reject) => (this.settle = { resolve, reject }));
    this.after('admission', this.patience + Math.min(share, ANSWER_TIME), () =>
      this.leave(this.refusal('unanswered', ANSWER_TIME)),
    );
    attempt.context.signal.addEventListener('abort', this.aborted);
  }

  toReport(now: number): Claim {
    return {
      ...this.fields,
      ...omitUndefined({
        patience: this.isWaiting ? Math.max(0, Math.floor(this.askedAt + this.patience - now)) : undefined,
        calledAgo: this.calledAt === undefined ? undefined : Math.floor(now - this.calledAt),
        ended: this.endedAt === undefined ? undefined : (true as const),
        ran: this.beganAt === undefined ? undefined : Math.floor((this.endedAt ?? now) - this.beganAt),
      }),
    };
  }

  /** Takes the reply to a report with this claim. */
  answered({ granted, refused }: ThrottleReply, sentAt: number): void {
    if (this.endedAt !== undefined) return;
    const { [this.fields.id]: retryAfter } = refused;
    const { [this.fields.id]: wait } = granted;
    if (retryAfter !== undefined) return this.leave(this.refusal('throttled', retryAfter));
    if (wait === undefined) return;
    this.validUntil = sentAt + LEASE - ABORT_TIME;
    this.after('lease', this.validUntil - performance.now(), () => this.lose());
    if (this.isWaiting) this.after('admission', wait, () => this.settle.resolve());
    this.isWaiting = false;
  }

  begin(): void {
    // After a freeze, the timer may not have fired yet.
    if (performance.now() >= this.validUntil) this.lose();
    if (this.lost !== undefined) throw this.lost;
    this.beganAt = performance.now();
  }

  reportStart(): void {
    if (this.fields.perSecond === undefined || this.calledAt !== undefined) return;
    this.calledAt = performance.now();
    this.changed();
  }

  release(): void {
    if (this.endedAt !== undefined) return;
    this.endedAt = performance.now();
    this.calledAt ??= this.endedAt;
    for (const timer of this.timers.values()) clearTimeout(timer);
    this.attempt.context.signal.removeEventListener('abort', this.aborted);
    this.changed();
  }

  /** An agent that ignores its signal may still be in its call, but must not keep the permit for ever. */
  private readonly aborted = (): void => {
    if (this.beganAt !== undefined) this.after('abort', LEASE, () => this.release());
    else {
      this.validUntil = 0;
      this.leave(this.attempt.context.signal.reason);
    }
  };

  private leave(error: unknown): void {
    this.release();
    this.settle.reject(error);
  }

  private lose(): void {
    this.lost ??= this.refusal('unanswered', ANSWER_TIME);
    this.attempt.abort(this.lost);
  }

  private refusal(why: 'throttled' | 'unanswered', retryAfter: number): CadreError {
    const kept = this.attempt.kept();
    const began = this.beganAt !== undefined || kept.attemptsUsed > 0 ? { began: true as const } : {};
    const details: Refusal = {
      ...throttleRefusal(this.key, why === 'throttled'),
      retryAfter,
      ...kept,
      ...began,
      throttled: (this.fields.throttled ?? 0) + 1,
    };
    const cause = why === 'unanswered' && this.isThrottleBusy ? BUSY_WORDS : whyWaiting(details);
    const reason = `waits for ${waitsFor(details)}: ${cause}`;
    if (this.fields.undoes) {
      // A compensation has no timer, so it starts again at once. The task's log has no event for that.
      const message = `The compensation ${reason}`;
      this.attempt.context.log.warn(message);
      return new CadreError('HandedBack', message, { details: kept });
    }
    const when = isWakeable(details) ? 'within' : 'in';
    return new CadreError('Paced', `The step ${reason}; next try ${when} ${Math.ceil(retryAfter / 1000)} s`, {
      details,
    });
  }

  private after(name: 'admission' | 'lease' | 'abort', ms: number, work: () => void): void {
    clearTimeout(this.timers.get(name));
    this.timers.set(name, setTimeout(work, Math.max(0, ms)));
  }
}
