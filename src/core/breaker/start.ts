/** The input and the memo of a breaker's workflow. */
import { inputInvalid } from '../errors/failures';
import { isRecord } from '../values/json';
import { isKey, validKey } from '../naming/key';
import { BREAKER_MEMO } from '../naming/names';
import type { Resume } from '../task/resume-input';
import { type BreakerPhase, type BreakerState, newBreaker, restoreBreaker } from './breaker';

/** A breaker and its key. */
export interface KeyedBreaker {
  readonly key: string;
  readonly state: BreakerState;
}

/** Input of the workflow: a key, or the state of an earlier run. */
export type BreakerStart = { readonly key: string } | Resume<KeyedBreaker>;

/** The memo of a breaker's workflow. */
export interface BreakerMemo {
  readonly key: string;
  readonly kind: BreakerPhase['kind'];
}

/** Returns the initial state of a run. Throws InputInvalid. */
export function breakerStart(start: unknown, isPatched: () => boolean = () => true): KeyedBreaker {
  const snapshot = isRecord(start) && isRecord(start['snapshot']) ? start['snapshot'] : undefined;
  const key = validKey('breaker', (snapshot ?? (isRecord(start) ? start : {}))['key']);
  if (snapshot === undefined) return { key, state: newBreaker() };
  // Runs of earlier releases passed no permits on.
  const keepsPermits = (): boolean => isRecord(start) && start['keepsPermits'] === true && isPatched();
  const state = restoreBreaker(snapshot['state'], keepsPermits);
  if (state !== undefined) return { key, state };
  throw inputInvalid('`snapshot.state`', "a breaker's state", snapshot['state']);
}

export function breakerMemo({ key, state }: KeyedBreaker): { [BREAKER_MEMO]: BreakerMemo } {
  return { [BREAKER_MEMO]: { key, kind: state.phase.kind } };
}

/** Returns a breaker's data from a memo, or undefined if the memo does not belong to a breaker. */
export function readBreakerMemo(memo: unknown): BreakerMemo | undefined {
  const said = isRecord(memo) ? memo[BREAKER_MEMO] : undefined;
  return isRecord(said) && isKey(said['key']) && typeof said['kind'] === 'string'
    ? { key: said['key'], kind: said['kind'] as BreakerMemo['kind'] }
    : undefined;
}
