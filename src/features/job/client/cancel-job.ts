import { unlessNotFound } from '../../../client/connection/grpc-status';
import { undoStatusOf } from '../../../client/task/undo-status';
import type { JobList } from '../../../storage/thread/job-list';
import { type ThreadClient, isRunning } from '../../thread/client/thread-client';
import { findLatestTask } from '../../thread/client/read-jobs';

/** Requests the cancellation, unless the job is being undone. Returns false if no task of the job runs. */
export async function cancelJob(client: ThreadClient, list: JobList, job: string): Promise<boolean> {
  const { task, found } = await findLatestTask(client, list, job);
  if (found === undefined || !isRunning(found)) return false;
  if (!undoStatusOf(found)) await client.temporal.workflow.getHandle(task).cancel().catch(unlessNotFound);
  return true;
}
