/** Checks the keys that users choose for locks and breakers. */
import { inputInvalid } from '../errors/failures';

/** 1 to 200 characters, without control characters and unpaired surrogates. */
const KEY = /^[^\p{Cc}\p{Cs}]{1,200}$/u;

export function isKey(key: unknown): key is string {
  return typeof key === 'string' && KEY.test(key);
}

/** Returns `key`, or throws InputInvalid. `what` names the kind of key in the message, such as `lock`. */
export function validKey(what: string, key: unknown): string {
  if (isKey(key)) return key;
  throw inputInvalid(`the key of a ${what}`, '1 to 200 characters without control characters', key);
}
