/** Recognises the failures of Cadre's own stores, which never count against an agent. */
import { ApplicationFailure } from '@temporalio/common';
import { CadreError, type FailureType } from './failures';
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

/** Returns the failure of a store that `error` or one of its causes reports: an outage or a refused permission. */
export function storeFailureOf(error: unknown): StoreOutage | undefined {
  const cause = errorChain(error).find(({ type }) => Object.hasOwn(STORES, String(type)));
  return cause && { store: STORES[cause['type'] as keyof typeof STORES], cause: cause as unknown as Error };
}

/** Returns the outage that `error` or one of its causes reports. A refused permission is no outage. */
export function outageOf(error: unknown): StoreOutage | undefined {
  const failure = storeFailureOf(error);
  return failure === undefined || isDenied(failure) ? undefined : failure;
}

/** Returns the error of a store that has refused a permission. Its cause tells it from an outage. */
export function accessDenied(type: FailureType, message: string, cause?: unknown): CadreError {
  return new CadreError(type, message, { cause: new CadreError('AccessDenied', message, { cause }) });
}

/** Returns the failure that parks the work, if a store has refused a permission. Only a person can grant it. */
export function toDeniedFailure(error: unknown): ApplicationFailure | undefined {
  const failure = storeFailureOf(error);
  if (failure === undefined || !isDenied(failure)) return undefined;
  const { type, message } = failure.cause as CadreError;
  const cause = ApplicationFailure.nonRetryable(message, 'AccessDenied' satisfies FailureType);
  return ApplicationFailure.create({
    type,
    message,
    nonRetryable: true,
    details: [{ needsPerson: true }],
    cause,
  });
}

function isDenied({ cause }: StoreOutage): boolean {
  return errorChain(cause).some(({ type }) => type === ('AccessDenied' satisfies FailureType));
}
