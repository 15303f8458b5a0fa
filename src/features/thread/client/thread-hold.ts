/** Reads the hold that a deletion takes on a thread. See `client/deletion-hold.ts`. */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { WORKER_TIME_LIMIT } from '../../../client/deployment/no-worker';
import { THREAD_WORKFLOW } from '../../../core/naming/names';
import { threadWorkflowId } from '../../../core/thread/turn';
import { type ThreadClient, isRunning } from './thread-client';

export const DELETION_WAIT = { interval: 250, timeLimit: WORKER_TIME_LIMIT };

/** `workflow`: the latest one with the thread's id. It is a hold, or the queue of an earlier release. */
export async function readHold(
  { temporal, cadre }: ThreadClient,
  key: string,
): Promise<{ readonly isHeld: boolean; readonly workflow: WorkflowExecutionDescription | undefined }> {
  const workflow = await temporal.workflow
    .getHandle(threadWorkflowId(cadre, key))
    .describe()
    .catch(unlessNotFound);
  return {
    workflow,
    isHeld: workflow !== undefined && isRunning(workflow) && workflow.type !== THREAD_WORKFLOW,
  };
}
