/**
 * Waits of calls that will fit into their budget once other calls have ended. A call first waits within its
 * attempt, which keeps the agent's progress. If that is not enough, the step waits without a worker and then
 * runs again from its start.
 */
import { readShortfall } from '../../core/budget/account';
import { type Refusal, busyRefusal, whyWaiting } from '../../core/breaker/refusal';
import { CadreError } from '../../core/errors/failures';
import type { HandedBack } from '../../core/attempt/handed-back';

/** First and maximum wait of a call in ms. Waits double. */
const FIRST_DELAY = 1000;
const DELAY_MAXIMUM = 5000;
/** Maximum total wait of one call within its attempt, in ms. */
const ATTEMPT_WAIT_MAXIMUM = 30_000;
/** Maximum share of the attempt's time that a call can wait. The rest is for the agent's work. */
const SHARE_OF_ATTEMPT = 0.25;
/** Waits of the step in ms: after its first attempt, and after later ones. */
const FIRST_STEP_WAIT = 30_000;
const LATER_STEP_WAIT = 60_000;
/** Maximum total wait of the step in ms. */
const STEP_WAIT_MAXIMUM = 10 * 60_000;

/**
 * Returns the time after which a call asks its budget again. Undefined if it has waited for too long in this
 * attempt. All times are in ms:
 * - `waited`: wait of the call in this attempt so far.
 * - `left`: time until the attempt times out.
 * - `held`: wait of the step before this attempt.
 */
export function nextRetryDelay(waited: number, left: number, held = 0): number | undefined {
  const wait = Math.min(DELAY_MAXIMUM, waited + FIRST_DELAY);
  const most = Math.min(ATTEMPT_WAIT_MAXIMUM, (left + waited) * SHARE_OF_ATTEMPT, STEP_WAIT_MAXIMUM - held);
  return waited + wait <= most ? wait : undefined;
}

/**
 * Returns the failure with which a step waits for its budget. The wait occupies no worker and uses up no
 * attempt. Undefined if the step has reached its maximum wait. `waited`: wait of the call in this attempt, in
 * ms.
 */
export function deferForBudget(
  reached: CadreError,
  kept: HandedBack,
  waited: number,
): CadreError | undefined {
  const before = kept.held ?? 0;
  if (before + waited >= STEP_WAIT_MAXIMUM) return undefined;
  const breaker = readShortfall(reached.details)?.account ?? '';
  const retryAfter = before === 0 ? FIRST_STEP_WAIT : LATER_STEP_WAIT;
  const held = before + waited + retryAfter;
  const details: Refusal = { breaker, why: 'setAside', retryAfter, ...kept, held, began: true };
  const message = `${reached.message}; next try in ${retryAfter / 1000} s`;
  return new CadreError('Paced', message, { details, cause: reached });
}

/** Longest wait of a call for a busy account within its attempt, and the mean wait of its step after that, in ms. */
const BUSY_WAIT_MAXIMUM = 20_000;
const BUSY_STEP_WAIT = 10_000;

/** Returns true if a call has waited too long for a busy account. See {@link nextRetryDelay} for the times. */
export function hasWaitedEnough(waited: number, left: number): boolean {
  return waited >= Math.min(BUSY_WAIT_MAXIMUM, (left + waited) * SHARE_OF_ATTEMPT);
}

/** Returns the failure with which work waits for a busy account. It uses up no attempt. */
export function deferForBusy(account: string, kept: HandedBack, isUndo: boolean): CadreError {
  const cause = busyRefusal(account);
  const message = `The budget "${account}" is busy: ${whyWaiting(cause)}`;
  // A compensation has no timer, so it starts again at once.
  if (isUndo) return new CadreError('HandedBack', message, { details: kept });
  const retryAfter = Math.round(BUSY_STEP_WAIT * (0.5 + Math.random()));
  const details: Refusal = { ...cause, retryAfter, ...kept, began: true };
  return new CadreError('Paced', `${message}; next try in ${Math.ceil(retryAfter / 1000)} s`, { details });
}

/**
 * Returns the failure with which work waits for an account that has a worker, but was silent for `waited` ms.
 * Undefined if the work has reached its maximum wait, because a lasting fault looks like overload.
 */
export function deferForSilence(
  account: string,
  kept: HandedBack,
  waited: number,
  isUndo: boolean,
): CadreError | undefined {
  const before = kept.held ?? 0;
  if (before + waited >= STEP_WAIT_MAXIMUM) return undefined;
  const held = Math.round(before + waited) + (isUndo ? 0 : BUSY_STEP_WAIT);
  return deferForBusy(account, { ...kept, held }, isUndo);
}
