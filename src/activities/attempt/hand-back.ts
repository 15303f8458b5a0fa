/**
 * Ends an attempt without using it up.
 *
 * 1. An attempt does not count if its worker stops, or if it waits for a budget, because the agent has not failed.
 * 2. The next attempt gets the checkpoint and the state of the records, so that it repeats no work.
 * 3. A retry or a long attempt is handed back after progress, so that the next call gets all its attempts and time.
 *    Temporal cannot reset these for an activity.
 */
import type { HandedBack } from '../../core/attempt/handed-back';
import { CALLS_PER_ATTEMPT } from '../../core/attempt/policy';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { BusyAccount } from '../budget/budgets';
import {
  deferForBudget,
  deferForBusy,
  deferForSilence,
  hasWaitedEnough,
  nextRetryDelay,
} from '../budget/waiting';
import type { AttemptBasis } from './attempt-basis';

export class HandBack {
  constructor(private readonly basis: AttemptBasis) {}

  /** Returns the progress that the next attempt gets if this attempt does not count. */
  kept(): HandedBack {
    const { start, heartbeat, number } = this.basis;
    const { held, outages } = start.handedBack ?? {};
    return { ...heartbeat.kept, attemptsUsed: number - 1, ...omitUndefined({ held, outages }) };
  }

  /** Returns {@link kept}, and the results that a store has not accepted yet. */
  keptWithResults(): HandedBack {
    const unwritten = this.basis.stores.storeRetries?.unwritten.list();
    return { ...this.kept(), ...omitUndefined({ unwritten }) };
  }

  /** Returns true if the attempt must continue on another worker. `hasRecorded`: it has recorded a call or an effect. */
  mustLeave(hasRecorded: boolean): boolean {
    const { stopping, lifetime } = this.basis.worker;
    if (stopping?.aborted !== true) return false;
    // This is the pivot of a cancelled row, or a step after it. No other worker would continue it.
    if (this.basis.scope.readCancellation()?.cancelRequested) return false;
    // Each invocation of a function might stop before the step's first call, and the step would never advance.
    return lifetime === undefined || hasRecorded;
  }

  /** Ends the attempt, because the worker is stopping. */
  leaveWorker(): never {
    return this.leave(this.makeStopFailure());
  }

  /** Ends the attempt, because the writes of its task wait for a late undo. */
  leaveBeforeWrite(): never {
    const details = { ...this.keptWithResults(), progressed: true };
    return this.leave(new CadreError('HandedBack', 'The next write waits for a late undo', { details }));
  }

  /** Ends the attempt, because another worker has taken its note, and may end it during a write. */
  leaveWithoutNote(reason: string): never {
    return this.leave(new CadreError('HandedBack', reason, { details: this.keptWithResults() }));
  }

  makeStopFailure(): CadreError {
    return new CadreError('HandedBack', 'The worker is stopping', { details: this.keptWithResults() });
  }

  /** Ends a retry or a long attempt. Call it only after progress. */
  leaveIfLimitsAreUsed(): void {
    const { start, clock, number } = this.basis;
    const { attempts, time = Infinity } = start.perCall ?? {};
    const isLong = clock.elapsed > (time * CALLS_PER_ATTEMPT) / 2;
    const isRetry = attempts && number > 1;
    if (!isLong && !isRetry) return;
    const details = { ...this.kept(), ...(attempts && { attemptsUsed: 0 }), progressed: true };
    this.leave(new CadreError('HandedBack', 'The step has made progress, and continues', { details }));
  }

  /**
   * Returns the time in ms after which a call asks its budget again. Undefined: the call fails, and the step
   * waits if it can.
   */
  waitForBudget(reached: CadreError, waited: number): number | undefined {
    const { start, controller, heartbeat } = this.basis;
    const wait = nextRetryDelay(waited, this.timeToWait, start.handedBack?.held);
    const refused = wait === undefined ? deferForBudget(reached, this.kept(), waited) : undefined;
    if (refused !== undefined) controller.end(refused);
    if (wait !== undefined) heartbeat.noteBudgetWait(wait);
    return wait;
  }

  /** Ends the attempt if a call has waited too long for a busy account. Returns that failure. */
  leaveBusyAccount({ account, waited, isSilent }: BusyAccount): Error | undefined {
    if (!hasWaitedEnough(waited, this.timeToWait)) return undefined;
    const kept = this.keptWithResults();
    const isUndo = this.basis.envelope.kind === 'undo';
    const failure = isSilent
      ? deferForSilence(account, kept, waited, isUndo)
      : deferForBusy(account, kept, isUndo);
    if (failure !== undefined) this.basis.controller.end(failure);
    return failure;
  }

  /** In ms. A local activity must not wait, because it blocks the workflow task. */
  private get timeToWait(): number {
    return this.basis.scope.isLocal ? 0 : this.basis.clock.timeLeft;
  }

  /** Throws `failure`, or the failure that has ended the attempt before. */
  private leave(failure: CadreError): never {
    this.basis.controller.end(failure);
    throw this.basis.controller.endedBy;
  }
}
