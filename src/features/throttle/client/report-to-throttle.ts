import type { Client, WorkflowStartOptions } from '@temporalio/client';
import { sendSharedUpdate } from '../../../client/connection/shared-update';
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
  const start: WorkflowStartOptions = {
    workflowId: throttleId(cadre, key),
    taskQueue: breakersQueue(cadre),
    workflowIdReusePolicy: 'ALLOW_DUPLICATE',
    workflowTaskTimeout: WORKFLOW_TASK_TIMEOUT,
  };
  const by = Date.now() + REPORT_TIME_LIMIT;
  return sendSharedUpdate(client, {
    workflowType: THROTTLE_WORKFLOW,
    start,
    name: REPORT_UPDATE,
    message: report,
    by,
  });
}
