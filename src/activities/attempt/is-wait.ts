import { isRefusal } from '../../core/breaker/refusal';
import { type FailureInfo, isHandedBack } from '../../core/errors/failures';
import { isQuestionFailure } from '../../core/task/questions';

/** Returns true if an attempt that ends with `failure` only waits, and does not count. */
export function isWait(failure: FailureInfo): boolean {
  return isRefusal(failure) || isHandedBack(failure) || isQuestionFailure(failure);
}
