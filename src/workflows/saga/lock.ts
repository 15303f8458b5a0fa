import {
  CancellationScope,
  condition,
  makeContinueAsNewFunc,
  setCurrentDetails,
  setHandler,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import { toApplicationFailure } from '../../core/errors/failure-info';
import {
  type LockStart,
  type LockState,
  isReleasedBy,
  lockDetails,
  lockMemo,
  lockState,
} from '../../core/saga/lock';
import { HOLDER } from '../../core/naming/names';
import { holderQuery, releaseSignal } from '../messages';

/**
 * Holds a key until its holder releases it. The workflow id contains the key, so only one lock per key can
 * run. A cancellation does not end the lock, because a cancelled holder still runs its compensations.
 * Terminating it frees the key. Fails as InputInvalid if the input is not valid for a lock.
 */
export async function lock(start: LockStart): Promise<void> {
  const held = begin(start);
  let released = false;
  setHandler(releaseSignal, (release) => {
    released ||= isReleasedBy(held, release);
  });
  setHandler(holderQuery, () => held, {
    description: 'The holder of the lock, and since when it has been held',
  });
  setCurrentDetails(lockDetails(held));
  // A lock that a person started has no memo, which clients read. Setting it costs an event, so it is set
  // only if missing.
  if (workflowInfo().memo?.[HOLDER] === undefined) upsertMemo(lockMemo(held));
  await CancellationScope.nonCancellable(() =>
    condition(() => released || workflowInfo().continueAsNewSuggested),
  );
  if (!released) await makeContinueAsNewFunc<typeof lock>({ memo: lockMemo(held) })(held);
}

function begin(start: unknown): LockState {
  try {
    return lockState(start, workflowInfo().startTime.getTime());
  } catch (error) {
    throw toApplicationFailure(error);
  }
}
