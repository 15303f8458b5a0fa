/** Recognises the failures of Cadre's own stores, which never count against an agent. */
import type { FailureType } from './failures';
import { errorChain } from './key-failure';

/** Names of the stores, by the failure that reports their outage. They are also the `breaker` of a refusal. */
export const STORES = {
  ArtifactsUnavailable: 'artifact store',
  LedgerUnavailable: 'effect ledger',
} as const satisfies Partial<Record<FailureType, string>>;

/** Failures that mean that stored data is missing or damaged. */
export const DAMAGED: readonly unknown[] = ['ArtifactMissing', 'DecryptionFailed'] satisfies FailureType[];

export interface StoreOutage {
  readonly store: (typeof STORES)[keyof typeof STORES];
  readonly cause: Error;
}

/** Returns the outage that `error` or one of its causes reports. */
export function outageOf(error: unknown): StoreOutage | undefined {
  const cause = errorChain(error).find(({ type }) => Object.hasOwn(STORES, String(type)));
  return cause && { store: STORES[cause['type'] as keyof typeof STORES], cause: cause as unknown as Error };
}
