import { proxyActivities } from '@temporalio/workflow';
import { SWEEP_WORKFLOW } from '../../core/naming/names';

/**
 * Resumes terminated tasks and releases stale locks, as each worker does when it starts. Run it on a
 * schedule.
 */
export async function sweep(): Promise<void> {
  const { [SWEEP_WORKFLOW]: look } = proxyActivities<Record<typeof SWEEP_WORKFLOW, () => Promise<void>>>({
    startToCloseTimeout: '5 minutes',
    retry: { maximumAttempts: 3 },
  });
  await look();
}
