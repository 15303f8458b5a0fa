/**
 * Turns the error of an attempt into the failure that Temporal records.
 *
 * 1. After an abort of the activity, every error counts as its consequence, because an agent may wrap the signal's reason.
 * 2. If the error is not the agent's fault, the work waits and keeps its attempts.
 * 3. A failure has the usage of the calls if that can be read, so that the task counts them.
 */
import { ApplicationFailure, CancelledFailure } from '@temporalio/common';
import { failureInfo, toApplicationFailure } from '../../core/errors/failure-info';
import { CadreError, EARLIER_ATTEMPT, isCadreError } from '../../core/errors/failures';
import { outageOf, toDeniedFailure } from '../../core/errors/store-outage';
import { FAILURES_BEFORE_START } from '../../core/saga/compensation-stack';
import { LATE, within } from '../../util/waiting';
import { isUnansweredInStop } from '../budget/answer-in-time';
import { type CallReport, NO_CALLS } from '../calls/recorded-calls';
import { markSource } from '../find-source';
import type { AttemptBasis } from './attempt-basis';
import type { AttemptRecords } from './attempt-records';
import { deferForKey, deferForStore, deferUndo } from './defer';
import { deferForOutage } from './extra-attempts';
import type { HandBack } from './hand-back';
import { isWait } from './is-wait';

/**
 * Share of the worker's lifetime. An attempt that ran for longer would probably not complete in a full
 * lifetime either.
 */
const LIFETIME_SHARE = 0.8;
/** Longest time in ms for which a slow store delays a cancellation. `cost()` later reads the calls from the store. */
const CANCELLED_REPORT_WAIT = 5000;

interface FailedAttempt extends AttemptBasis {
  readonly records: AttemptRecords;
  readonly handBack: HandBack;
}

export async function toAttemptFailure(attempt: FailedAttempt, error: unknown): Promise<unknown> {
  const { scope, start, number, heartbeat, records } = attempt;
  records.refuseWrites();
  if (scope.signal.aborted) {
    await records.madeCalls?.waitForEstimates();
    const isShutdown = scope.readCancellation()?.workerShutdown === true;
    return isShutdown ? toShutdownFailure(attempt) : toCancellation(attempt, scope.signal.reason);
  }
  // An agent that calls Temporal's `heartbeat` itself has replaced the number of this retry.
  if (start.attemptsAllowed !== undefined && number > 1) heartbeat.send();
  const wait = deferIfNotAtFault(attempt, error) ?? deferToExtraAttempt(attempt, error);
  const cause = wait ?? withEarlierAttempts(error, number);
  const report = await tryReport(attempt, error);
  // The details of a wait have the records already.
  const recorded = isWait(failureInfo(cause)) ? undefined : heartbeat.kept.recorded;
  if (recorded !== undefined) heartbeat.sendRecords();
  const calls = recorded === undefined ? report : { ...(report ?? NO_CALLS), recorded };
  return markSource(toApplicationFailure(cause, calls), cause);
}

/** Hands the attempt back, unless it recorded no progress and would need more than the worker's whole lifetime. */
function toShutdownFailure({ worker, clock, heartbeat, records, handBack }: FailedAttempt): unknown {
  const { elapsed } = clock;
  const continues = records.hasRecorded || heartbeat.hasNewCheckpoint;
  const isTooLong = worker.lifetime !== undefined && elapsed > LIFETIME_SHARE * worker.lifetime;
  if (continues || !isTooLong) return toApplicationFailure(handBack.makeStopFailure());
  const message = `The agent ran for ${(elapsed / 1000).toFixed(1)} s until its function reached the time limit, and recorded no progress`;
  return toApplicationFailure(new CadreError('OutOfTime', message));
}

/** Returns `reason` with the usage of a cancelled step or ballot, so that its task counts the calls. */
async function toCancellation(attempt: FailedAttempt, reason: unknown): Promise<unknown> {
  const { madeCalls } = attempt.records;
  if (madeCalls === undefined) return reason;
  const { isLocal, rowCalls, readCancellation } = attempt.scope;
  const isInHistory = !isLocal && rowCalls === undefined && readCancellation()?.cancelRequested === true;
  if (!isInHistory || attempt.envelope.kind !== 'act' || !(reason instanceof CancelledFailure)) {
    await madeCalls.settled();
    return reason;
  }
  const report = await within(tryReport(attempt, reason), CANCELLED_REPORT_WAIT);
  if (report === LATE || report === undefined || report.usage.length === 0) return reason;
  return new CancelledFailure(reason.message, [{ usage: report.usage }]);
}

/** Returns the failure with which the work waits, if `error` is not the agent's fault. */
function deferIfNotAtFault(attempt: FailedAttempt, error: unknown): Error | undefined {
  const { scope, envelope, start, handBack } = attempt;
  if (isUnansweredInStop(error)) return handBack.makeStopFailure();
  const { storeRetries } = attempt.stores;
  const denied = storeRetries && toDeniedFailure(error);
  // A voter and the leader's agents have no step to park, so they wait as in an outage.
  if (denied && start.ballot === undefined && ['act', 'undo'].includes(envelope.kind)) return denied;
  if (denied) scope.log.warn('A store has refused a permission, so the work waits', { error });
  const kept = handBack.keptWithResults();
  if (envelope.kind !== 'undo')
    return deferForKey(error, kept) ?? (storeRetries && deferForStore(error, kept));
  return storeRetries && deferUndo(error, kept);
}

/** Returns the failure with which the step pauses, if an extra attempt follows. */
function deferToExtraAttempt(
  { scope, envelope, limits, number, handBack }: FailedAttempt,
  error: unknown,
): Error | undefined {
  if (!limits.getsExtraAttempts?.()) return undefined;
  const pause = deferForOutage(error, number, handBack.keptWithResults());
  if (pause === undefined) return undefined;
  // The provider's message may quote a row.
  const cause = scope.rowCalls === undefined ? { error: pause } : { type: failureInfo(error).type };
  // The SDK does not log a refusal.
  const attributes = { task: scope.task, step: envelope.step, attempt: number, ...cause };
  scope.log.warn('An attempt has failed in an outage, so the step pauses', attributes);
  return pause;
}

/** Returns the usage of the calls, or no usage if it cannot be read. The failure of the attempt is more important. */
async function tryReport(
  { scope, stores, records }: FailedAttempt,
  error: unknown,
): Promise<CallReport | undefined> {
  // The next attempt reports the calls. Reading them now could exceed the time limit.
  if (stores.storeRetries !== undefined && outageOf(error) !== undefined) return undefined;
  try {
    return await records.report();
  } catch (cause) {
    scope.log.warn('The usage of the calls could not be read', { error: cause });
    return NO_CALLS;
  }
}

/**
 * Adds a cause to an error that kept this attempt from starting the agent. The cause says that earlier
 * attempts did start it, so their effects may have happened.
 */
export function withEarlierAttempts(error: unknown, attempt: number): unknown {
  if (attempt === 1 || !isCadreError(error) || !FAILURES_BEFORE_START.includes(error.type)) return error;
  const { type, message, details } = error;
  const cause = ApplicationFailure.create({
    type: EARLIER_ATTEMPT,
    message: 'An earlier attempt had started the agent',
  });
  return new CadreError(type, message, { details, cause });
}
