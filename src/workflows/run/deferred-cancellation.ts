import { CancellationScope, condition } from '@temporalio/workflow';
import { CANCELLED } from '../../core/engine/step-failure';
import { failureInfo } from '../../core/errors/failure-info';
import { mustComplete } from '../../core/event-log/state';
import type { TaskRecord } from '../event-log/task-record';

/**
 * Runs `work` in a scope that a cancellation does not reach while the pivot may have taken effect. Timers and
 * passes continue meanwhile. If the pivot fails, the cancellation takes effect.
 */
export function withDeferredCancellation(task: TaskRecord, work: () => Promise<void>): Promise<void> {
  const outer = CancellationScope.current();
  const shield = new CancellationScope({ cancellable: false });
  const inner = new CancellationScope({ cancellable: true, parent: shield });
  const mayCancel = (): boolean => !mustComplete(task.state);
  outer.cancelRequested.catch(async () => {
    if (!mayCancel()) await shield.run(() => condition(mayCancel));
    inner.cancel();
  });
  if (outer.consideredCancelled && mayCancel()) inner.cancel();
  // The steps may end before the condition is checked again.
  return inner.run(work).catch(async (error: unknown) => {
    if (outer.consideredCancelled && failureInfo(error).type === CANCELLED.type) await outer.cancelRequested;
    throw error;
  });
}
