/** Ends an attempt without using it up, if the cause is an encryption key or one of Cadre's stores. */
import { MISSING_KEY, type Refusal } from '../../core/breaker/refusal';
import { failureInfo } from '../../core/errors/failure-info';
import { CadreError, type FailureType } from '../../core/errors/failures';
import type { HandedBack } from '../../core/attempt/handed-back';
import { keyFailureOf } from '../../core/errors/key-failure';
import { DAMAGED, outageOf, storeFailureOf } from '../../core/errors/store-outage';
import { telemetry } from '../telemetry/telemetry';

/** Time in ms until the next try, which may reach another worker. */
const RETRY_AFTER = 10_000;
/** Each round adds events to the history, and a task that is being undone cannot continue as new. */
const UNDO_ROUNDS = 30;

/** Returns the failure with which a step waits for an encryption key. Undefined if `error` has another cause. */
export function deferForKey(error: unknown, kept: HandedBack): CadreError | undefined {
  const cause = keyFailureOf(error);
  return cause && waitFor(MISSING_KEY, cause, kept);
}

/**
 * Returns the failure with which a step waits for a store, or is parked because its data is missing or damaged.
 * Undefined if `error` has another cause.
 */
export function deferForStore(error: unknown, kept: HandedBack): CadreError | undefined {
  const outage = storeFailureOf(error);
  if (outage !== undefined) {
    telemetry.metrics?.storeFailed(outage.store);
    return waitFor(outage.store, outage.cause, kept);
  }
  const { type, message } = failureInfo(error);
  if (!DAMAGED.includes(type)) return undefined;
  return new CadreError(type as FailureType, message, { details: { needsPerson: true }, cause: error });
}

/**
 * Returns the failure that makes a compensation start again after it has waited for a store. Undefined if `error`
 * has another cause, or if the compensation has waited too often.
 */
export function deferUndo(error: unknown, kept: HandedBack): CadreError | undefined {
  const outage = outageOf(error);
  const { outages = 0 } = kept;
  if (outage === undefined || outages >= UNDO_ROUNDS) return undefined;
  const details: HandedBack = { ...kept, outages: outages + 1 };
  return new CadreError('HandedBack', outage.cause.message, { details, cause: outage.cause });
}

function waitFor(breaker: string, cause: Error, kept: HandedBack): CadreError {
  const details: Refusal = { breaker, why: 'paced', retryAfter: RETRY_AFTER, ...kept, began: true };
  return new CadreError('Paced', `${cause.message}; next try in ${RETRY_AFTER / 1000} s`, { details, cause });
}
