/** Time limits for the answers of budget accounts. */
import { isDaily } from '../../core/budget/account';
import { CadreError, isCadreError } from '../../core/errors/failures';
import { orAborted } from '../../core/time/or-aborted';
import { LATE, within } from '../../util/waiting';
import { storeIsLate } from './slow-requests';
import { isRecord } from '../../core/values/json';

/** Time in ms after which an attempt fails with NoWorker because an account does not answer. */
const ANSWER_TIME_LIMIT = 30_000;
/** Maximum time in ms that a call, or a stopping worker, waits until the accounts have received the latest costs. */
export const SETTLING_MAXIMUM = 2000;

/** Time in ms after which a store without an answer counts as down. */
const STORE_TIME_LIMIT = 2000;

/** Reads the stored state of an account. */
export type ReadStored = (account: string) => Promise<unknown>;

/**
 * Returns the answer of an account. Throws if `signal` aborts first or the answer takes too long. A task's account
 * needs the store to open. If `readStored` fails too, this throws the outage, which uses up no attempt.
 */
export async function answerInTime<Answer>(
  account: string,
  answer: Promise<Answer>,
  signal: AbortSignal,
  readStored?: ReadStored,
  isStopping?: () => boolean,
): Promise<Answer> {
  const first = await within(orAborted(answer, signal), ANSWER_TIME_LIMIT, { ref: false });
  if (first !== LATE) return first;
  const reading = isDaily(account) ? undefined : readStored?.(account);
  if (reading !== undefined && (await within(orAborted(reading, signal), STORE_TIME_LIMIT)) === LATE)
    throw storeIsLate();
  const aboutStore = isDaily(account) ? '' : ' Those workers must also be able to read the artifact store.';
  throw new CadreError(
    'NoWorker',
    `The budget "${account}" does not answer. Check that workers run workflows and are not overloaded, and that the budget's workflow is not failing.${aboutStore}`,
    isStopping?.() ? { details: { isStopping: true } } : {},
  );
}

/** True if an account has not answered a stopping worker, which may have been the last one to run workflows. */
export function isUnansweredInStop(error: unknown): boolean {
  if (!isCadreError(error) || error.type !== 'NoWorker') return false;
  return isRecord(error.details) && error.details['isStopping'] === true;
}

/** Waits up to 2 s for `settling`. Returns false if it takes longer. */
export async function settlesSoon(settling: Promise<unknown>): Promise<boolean> {
  return (await within(settling, SETTLING_MAXIMUM, { ref: false })) !== LATE;
}
