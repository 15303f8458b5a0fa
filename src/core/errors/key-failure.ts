/** Recognizes the errors of data that cannot be decrypted. */
import { type CadreError, type FailureType, isCadreError } from './failures';
import { isRecord } from '../values/json';

/** Failures that end when the process gets the key. */
const KEY_FAILURES: readonly unknown[] = [
  'EncryptionKeyMissing',
  'KeyServiceUnavailable',
] satisfies FailureType[];
const CAUSES_MAXIMUM = 8;

/** Returns `error` and its causes, from the outside in. */
export function errorChain(error: unknown): Record<string, unknown>[] {
  const chain: Record<string, unknown>[] = [];
  for (let one = error; chain.length < CAUSES_MAXIMUM && isRecord(one); one = one['cause']) chain.push(one);
  return chain;
}

/** Returns true for a `CadreError` which reports that an encryption key is missing, wrong or cannot be fetched. */
export function isKeyError(error: unknown): error is CadreError {
  return isCadreError(error) && KEY_FAILURES.includes(error.type);
}

/** Returns `error` or its cause, if it has the type of a key error. It may be a failure of Temporal. */
export function keyFailureOf(error: unknown): Error | undefined {
  return errorChain(error).find((one) => KEY_FAILURES.includes(one['type'])) as Error | undefined;
}

/** Returns true if data cannot be decrypted. Readers must report that, because waiting does not help. */
export function isUnreadable(error: unknown): boolean {
  return keyFailureOf(error) !== undefined || (isRecord(error) && error['type'] === 'DecryptionFailed');
}
