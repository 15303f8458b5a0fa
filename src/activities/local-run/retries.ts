/**
 * Runs the attempts of one activity as Temporal's server would: with backoff, time limits and checkpoints.
 *
 * 1. The start of an attempt is durable before the agent runs. An attempt without a recorded end was lost with
 *    its worker, and counts.
 * 2. Work that has lost an attempt runs its last attempt alone, and all attempts after the second loss.
 * 3. An attempt that is interrupted on purpose does not count, and leaves its checkpoint.
 */
import { ApplicationFailure } from '@temporalio/common';
import type { Attempts } from '../../core/engine/run-state';
import { failureDetails, failureInfo } from '../../core/errors/failure-info';
import { CadreError, isHandedBack } from '../../core/errors/failures';
import { type HandedBack, handedBackOf, hasProgressed, readHandedBack } from '../../core/attempt/handed-back';
import { isRecord } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { ResolvedPolicy, ResolvedRetry } from '../../core/attempt/policy';
import { msToNumber } from '../../core/time/sdk-time';
import { type ModelUsage, usageField } from '../../core/budget/usage';
import type { Isolation } from './isolation';
import type { RunRecord } from './run-record';
import type { AttemptInfo, Work } from './work';
import type { AttemptScope } from '../attempt/scope';

export interface ActivityCall<Result> extends Pick<AttemptInfo, 'id' | 'agent' | 'task'> {
  /** Key of the attempts in the record. */
  readonly key: string;
  readonly policy: Pick<ResolvedPolicy, 'startToClose' | 'scheduleToClose' | 'retry'>;
  /** True if the activity was scheduled before this run began. */
  readonly resumes: boolean;
  /** True if the earlier run was interrupted, but could not record that. */
  readonly wasInterrupted?: boolean | undefined;
  /** Progress that the state of the step has for its next attempt. */
  readonly handedBack?: HandedBack | undefined;
  run(scope: AttemptScope, handedBack: HandedBack): Promise<Result>;
  /** Reads the usage of the activity's calls from their records. */
  recordedUsage(): Promise<readonly ModelUsage[]>;
  /** Returns true if `error` interrupts the activity instead of failing it. */
  interrupts?(error: unknown): boolean;
  /** Gets the error of each attempt that counts. */
  onFailure?(error: unknown, attempt: number): void;
  /** Records the end of the activity. */
  ended(end: ActivityEnd<Result>): void;
}

export type ActivityEnd<Result> =
  | { readonly kind: 'completed'; readonly result: Result }
  | { readonly kind: 'failed'; readonly error: unknown }
  | { readonly kind: 'interrupted' };

/** Work with unlimited attempts must not crash workers without end. */
const LOST_MAXIMUM = 5;
/** Shortest time in ms between two recorded checkpoints of an attempt. */
const CHECKPOINT_INTERVAL = 1000;

export class Retries<Result> {
  private attempts: Attempts = { attemptsUsed: 0 };
  private checkpointTimer: NodeJS.Timeout | undefined;

  /** `skipsPauses`: retries at once, for tests. */
  constructor(
    private readonly call: ActivityCall<Result>,
    private readonly work: Work,
    private readonly log: RunRecord,
    private readonly isolation: Isolation,
    private readonly skipsPauses: boolean,
  ) {}

  /** Runs attempts until the activity ends. Rejects if the record cannot be written. */
  async execute(): Promise<void> {
    const { call, work, isolation } = this;
    const hasAttemptLeft = this.restore();
    // A lost attempt has not reported its calls, and no further attempt may follow.
    if (this.attempts.lost !== undefined)
      this.attempts = { ...this.attempts, ...usageField({ usage: await call.recordedUsage() }) };
    if (!hasAttemptLeft) return call.ended(this.failedForGood(this.workerLost()));
    for (;;) {
      const wait = this.skipsPauses ? 0 : (this.attempts.nextAt ?? 0) - Date.now();
      if (wait > 0) await work.pause(wait);
      const alone = this.isSuspect();
      if (work.isStopped || !(isolation.tryEnter(alone) || (await this.waitForTurn(alone)))) {
        return call.ended(this.interrupted());
      }
      try {
        const end = await this.attempt();
        if (end !== undefined) call.ended(end);
        // The next attempt that runs alone may crash the worker.
        if (alone) await this.log.durable();
        if (end !== undefined) return;
      } finally {
        isolation.leave();
      }
    }
  }

  /** Reads the earlier attempts. Returns false if the last allowed attempt was lost. */
  private restore(): boolean {
    const { key, resumes, handedBack, policy } = this.call;
    const recorded = this.log.attemptsOf(key);
    if (recorded?.nextAt !== undefined) this.attempts = recorded;
    else if (resumes && this.call.wasInterrupted) {
      const { since: _since, ...before } = recorded ?? this.attempts;
      this.attempts = { ...before, called: true };
    } else if (resumes) {
      const { attemptsUsed = 0, lost = 0 } = recorded ?? {};
      this.attempts = { ...recorded, attemptsUsed: attemptsUsed + 1, lost: lost + 1, called: true };
      if (isLast(policy.retry, attemptsUsed + 1) || lost + 1 >= LOST_MAXIMUM) return false;
    } else if (handedBack !== undefined) {
      // This is a new activity, so the wait before it does not count towards `scheduleToClose`.
      // Only `handedBack` knows whether the throttle has refused the step since its last permit.
      const { since: _since, throttled: _throttled, ...before } = recorded ?? {};
      this.save({ ...before, ...handedBack });
    }
    return true;
  }

  private isSuspect(): boolean {
    const { attemptsUsed, lost = 0 } = this.attempts;
    return lost > 1 || (lost === 1 && isLast(this.call.policy.retry, attemptsUsed + 1));
  }

  private waitForTurn(alone: boolean): Promise<boolean> {
    this.save({ ...this.attempts, nextAt: 0 });
    return this.isolation.enter(alone, this.work);
  }

  /** Runs one attempt. Returns undefined if another one follows. */
  private async attempt(): Promise<ActivityEnd<Result> | undefined> {
    const { call, work, log } = this;
    const { nextAt: _nextAt, waited, since = Date.now(), ...before } = this.attempts;
    this.attempts = { ...before, since };
    // The event that schedules the activity stands for its first attempt.
    if (call.resumes || log.attemptsOf(call.key) !== undefined) this.save(this.attempts);
    await log.durable();
    if (work.isStopped) return this.interrupted();
    const { id, agent, task, policy } = call;
    const deadline = since + (policy.scheduleToClose ?? Infinity);
    const timeout = Math.max(1, Math.min(policy.startToClose, deadline - Date.now()));
    const handedBack = { ...handedBackOf(before), ...omitUndefined({ waited }) };
    let isOver = false;
    const onHeartbeat = (details: unknown): void => (isOver ? undefined : this.keep(details));
    try {
      const result = await work.run({ id, agent, task, timeout, deadline, onHeartbeat }, (scope) =>
        call.run(scope, handedBack),
      );
      return { kind: 'completed', result };
    } catch (error) {
      return this.failed(error, deadline);
    } finally {
      isOver = true;
      clearTimeout(this.checkpointTimer);
      this.checkpointTimer = undefined;
    }
  }

  private failed(error: unknown, deadline: number): ActivityEnd<Result> | undefined {
    const { call, work } = this;
    const failure = failureInfo(error);
    this.attempts = { ...this.attempts, ...usageField(failure) };
    const isAborted = work.wasAbortedWith(error) || (work.isStopped && isHandedBack(failure));
    if (isAborted || call.interrupts?.(error)) return this.interrupted();
    if (isHandedBack(failure)) {
      // A compensation has waited for a store, or a model agent has made progress.
      const { lost: _lost, throttled: _throttled, ...rest } = this.attempts;
      const details = failureDetails(error);
      const attempts = hasProgressed(details)
        ? { ...rest, attemptsUsed: readHandedBack(details).attemptsUsed }
        : this.attempts;
      this.save({ ...attempts, nextAt: 0 });
      return undefined;
    }
    const attemptsUsed = this.attempts.attemptsUsed + 1;
    call.onFailure?.(error, attemptsUsed);
    const wait = retryDelay(error, call.policy.retry, attemptsUsed);
    if (wait !== undefined && Date.now() + wait < deadline) {
      this.save({ ...this.attempts, attemptsUsed, nextAt: Date.now() + wait });
      return undefined;
    }
    return this.failedForGood(error);
  }

  private failedForGood(error: unknown): ActivityEnd<Result> {
    // A timeout, a refusal or a lost worker does not report the calls of the attempt.
    if (this.attempts.usage !== undefined) this.save(this.attempts);
    return { kind: 'failed', error };
  }

  private interrupted(): ActivityEnd<Result> {
    // The time until the work continues does not count towards `scheduleToClose`.
    const { since: _since, nextAt = 0, ...attempts } = this.attempts;
    this.save({ ...attempts, nextAt });
    return { kind: 'interrupted' };
  }

  /** Keeps the progress in a heartbeat. */
  private keep(details: unknown): void {
    const { checkpoint, called, lastCall } = isRecord(details) ? details : {};
    this.attempts = {
      ...this.attempts,
      checkpoint,
      ...(called === true ? { called } : {}),
      ...usageField(lastCall),
    };
    if (this.checkpointTimer === undefined) this.saveCheckpoint();
  }

  private saveCheckpoint(): void {
    this.checkpointTimer = undefined;
    if (this.attempts.checkpoint === this.log.attemptsOf(this.call.key)?.checkpoint) return;
    this.save(this.attempts);
    this.checkpointTimer = setTimeout(() => this.saveCheckpoint(), CHECKPOINT_INTERVAL);
  }

  private save(attempts: Attempts): void {
    this.attempts = attempts;
    this.log.record({ attempts: { [this.call.key]: attempts } });
  }

  private workerLost(): CadreError {
    const { attemptsUsed, lost } = this.attempts;
    const during = attemptsUsed === 1 ? 'the only attempt' : `${lost} of ${attemptsUsed} attempts`;
    return new CadreError('WorkerLost', `The worker died during ${during} of the agent "${this.call.agent}"`);
  }
}

function isLast({ maximumAttempts }: ResolvedRetry, attempt: number): boolean {
  return maximumAttempts > 0 && attempt >= maximumAttempts;
}

/** Returns the time until the next attempt in ms, as Temporal's server computes it; undefined if there is none. */
function retryDelay(error: unknown, retry: ResolvedRetry, attempt: number): number | undefined {
  const { initialInterval, backoffCoefficient, maximumInterval } = retry;
  if (isLast(retry, attempt) || (error instanceof ApplicationFailure && error.nonRetryable)) return undefined;
  const asked = error instanceof ApplicationFailure ? error.nextRetryDelay : undefined;
  if (asked) return msToNumber(asked);
  return Math.min(maximumInterval, initialInterval * backoffCoefficient ** (attempt - 1));
}
