import type { FailureType } from './failures';
import { isRecord } from './json';

/** Failures that end when the process gets the key. */
const KEY_FAILURES: readonly unknown[] = [
  'EncryptionKeyMissing',
  'KeyServiceUnavailable',
] satisfies FailureType[];
const CAUSES_MAXIMUM = 8;

/** Returns `error` or its cause, if it reports that an encryption key is missing, wrong or cannot be fetched. */
export function keyFailureOf(error: unknown): Error | undefined {
  let one = error;
  for (let level = 0; level < CAUSES_MAXIMUM && isRecord(one); level += 1) {
    if (KEY_FAILURES.includes(one['type'])) return one as unknown as Error;
    one = one['cause'];
  }
  return undefined;
}

/** Returns true if data cannot be decrypted. Readers must report that, because waiting does not help. */
export function isUnreadable(error: unknown): boolean {
  return keyFailureOf(error) !== undefined || (isRecord(error) && error['type'] === 'DecryptionFailed');
}
