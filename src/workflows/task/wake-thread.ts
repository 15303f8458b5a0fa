import { CancellationScope, proxyLocalActivities, workflowInfo } from '@temporalio/workflow';
import { jobOfTask } from '../../core/thread/job';
import type { JobTaskActivities } from '../../core/thread/turn-task';
import { inOrder } from '../local-order';
import { patched } from '../patches';
import { UNTIL_STORED } from '../until-permitted';

const activities = proxyLocalActivities<JobTaskActivities>(UNTIL_STORED);

/** Lets the thread of a background job check that job. Returns undefined for other tasks, so that they await nothing. */
export function wakeThread(): Promise<void> | undefined {
  const { workflowId, unsafe } = workflowInfo();
  // A replay may change the id, so there the marker alone decides.
  if (!(unsafe.isReplaying || jobOfTask(workflowId)) || !patched('job-wakes-thread')) return undefined;
  return CancellationScope.nonCancellable(() => inOrder(activities.cadreWakeThread(workflowId)));
}
