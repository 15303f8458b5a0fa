import { ApplicationFailure, ApplicationFailureCategory } from '@temporalio/common';
import { Context } from '@temporalio/activity';
import type { Envelope } from '../../core/attempt/envelope';
import { failureInfo, toApplicationFailure } from '../../core/errors/failure-info';
import type { LockRequest, Locks } from '../../core/saga/lock';

/** Activity that locks a key for a saga. */
export type LockActivity = (envelope: Envelope, request: LockRequest) => Promise<LockRequest>;

/**
 * Makes the activity `lock`. A retry succeeds if an earlier attempt has locked the key. Fails with LockHeld
 * or InputInvalid.
 */
export function lockActivity(locks: Locks): LockActivity {
  return async ({ root }, { key, waits }) => {
    const workflowId = Context.current().info.workflowExecution?.workflowId ?? '';
    try {
      await locks.acquire(key, { workflowId, root });
      return { key };
    } catch (error) {
      const { type, message } = failureInfo(error);
      if (!waits || type !== 'LockHeld') throw toApplicationFailure(error);
      throw ApplicationFailure.create({ type, message, category: ApplicationFailureCategory.BENIGN });
    }
  };
}
