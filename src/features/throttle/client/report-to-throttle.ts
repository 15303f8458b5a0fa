import { type Client, WithStartWorkflowOperation } from '@temporalio/client';
import { REPORT_UPDATE, THROTTLE_WORKFLOW, breakersQueue, throttleId } from '../../../core/naming/names';
import type { ThrottleReply, ThrottleReport } from '../core/throttle';

/** In ms. It covers the move of the workflow from a dead worker to another one. */
const REPORT_TIME_LIMIT = 5000;
const WORKFLOW_TASK_TIMEOUT = 2000;

/** Sends a report to the throttle of `key`, and starts the throttle if it does not run. Rejects if there is no answer in time. */
export function reportToThrottle(
  client: Client,
  cadre: string,
  key: string,
  report: ThrottleReport,
): Promise<ThrottleReply> {
  const start = new WithStartWorkflowOperation(THROTTLE_WORKFLOW, {
    workflowId: throttleId(cadre, key),
    taskQueue: breakersQueue(cadre),
    workflowIdConflictPolicy: 'USE_EXISTING',
    workflowIdReusePolicy: 'ALLOW_DUPLICATE',
    workflowTaskTimeout: WORKFLOW_TASK_TIMEOUT,
  });
  return client.withDeadline(Date.now() + REPORT_TIME_LIMIT, () =>
    client.workflow.executeUpdateWithStart<never, ThrottleReply, [ThrottleReport]>(REPORT_UPDATE, {
      args: [report],
      startWorkflowOperation: start as WithStartWorkflowOperation<never>,
    }),
  );
}
