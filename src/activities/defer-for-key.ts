import { MISSING_KEY, type Refusal } from '../core/breaker/refusal';
import { CadreError } from '../core/failures';
import type { HandedBack } from '../core/handed-back';
import { keyFailureOf } from '../core/key-failure';

/** Time in ms until the next try, which may reach a worker that has the key. */
const RETRY_AFTER = 10_000;

/**
 * Returns the failure with which a step waits for an encryption key, without using up an attempt. Returns
 * undefined if `error` has another cause.
 */
export function deferForKey(error: unknown, kept: HandedBack): CadreError | undefined {
  const cause = keyFailureOf(error);
  if (cause === undefined) return undefined;
  const details: Refusal = {
    breaker: MISSING_KEY,
    why: 'paced',
    retryAfter: RETRY_AFTER,
    ...kept,
    began: true,
  };
  return new CadreError('Paced', `${cause.message}; next try in ${RETRY_AFTER / 1000} s`, { details, cause });
}
