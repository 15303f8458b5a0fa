/** Acquires and releases the lock of a saga. */
import { ActivityFailure } from '@temporalio/common';
import {
  ActivityCancellationType,
  CancellationScope,
  getExternalWorkflowHandle,
  isCancellation,
  proxyActivities,
  workflowInfo,
} from '@temporalio/workflow';
import type { Envelope } from '../../core/attempt/envelope';
import { toApplicationFailure, failureInfo } from '../../core/errors/failure-info';
import type { FailureType } from '../../core/errors/failures';
import { validKey } from '../../core/naming/key';
import type { LockRequest } from '../../core/saga/lock';
import { lockId } from '../../core/naming/names';
import { oneLine } from '../../core/text/one-line';
import { SUMMARY_MAXIMUM_LENGTH } from '../../core/task/activity-payloads';
import { releaseSignal } from '../messages';
import { opaqueName } from '../../core/naming/opaque-names';
import { usesOpaqueIds } from '../opaque-ids';

type LockActivities = { lock(envelope: Envelope, request: LockRequest): Promise<LockRequest> };

/**
 * Resolves when this saga holds the key. Fails as LockHeld if another saga holds it and the request does not wait, and
 * as InputInvalid if the key is not valid. Retries server errors until cancelled. `envelope` must be of the kind
 * `lock`. Call {@link releaseLock} when the saga ends, even if this function has failed.
 */
export async function acquireLock(envelope: Envelope, request: LockRequest): Promise<void> {
  const { key } = request;
  const { lock } = proxyActivities<LockActivities>({
    activityId: `lock/${storedKey(checked(key))}`,
    startToCloseTimeout: '5 seconds',
    retry: { initialInterval: 100, backoffCoefficient: 2, maximumInterval: '5 seconds' },
    // An abandoned activity could acquire the lock after the saga has ended.
    cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
    summary: oneLine(`lock: ${key}`, SUMMARY_MAXIMUM_LENGTH),
  });
  try {
    await lock(envelope, request);
  } catch (error) {
    // An interrupted activity may have acquired the lock.
    if (!isRefusal(error)) await releaseLock(key, envelope.root);
    throw error;
  }
}

/**
 * Releases `key`, even after a cancellation. Never rejects, and has no effect on a lock that another saga
 * holds. If the lock cannot be reached, the next saga that wants the key takes it over, because its holder
 * has ended.
 */
export async function releaseLock(key: string, root: string): Promise<void> {
  const lock = getExternalWorkflowHandle(lockId(workflowInfo().taskQueue, storedKey(key)));
  await CancellationScope.nonCancellable(() => lock.signal(releaseSignal, { root })).catch(() => undefined);
}

function storedKey(key: string): string {
  return usesOpaqueIds() ? opaqueName(key) : key;
}

function checked(key: string): string {
  try {
    return validKey('lock', key);
  } catch (error) {
    throw toApplicationFailure(error);
  }
}

function isRefusal(error: unknown): boolean {
  if (isCancellation(error) || !(error instanceof ActivityFailure)) return false;
  return failureInfo(error).type === ('LockHeld' satisfies FailureType);
}
