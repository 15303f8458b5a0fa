import { unlessNotFound } from '../../../client/connection/grpc-status';
import { undoStatusOf } from '../../../client/task/undo-status';
import { isOpenJob } from '../../../core/thread/job-status';
import { JobList } from '../../../storage/thread/job-list';
import { pollUntil } from '../../../util/waiting';
import { type ThreadClient, isRunning } from '../../thread/client/thread-client';
import { findLatestTask, readJobs } from './read-jobs';

export const END_WAIT = { interval: 250, timeLimit: 60_000 };

/** Cancels the open jobs of a thread without notices, and waits up to a minute for their ends. */
export async function stopJobs(client: ThreadClient, key: string): Promise<void> {
  const list = new JobList(client.artifacts, key);
  const open = (await readJobs(client, list)).filter(({ job, isNoticeDue }) => isOpenJob(job) || isNoticeDue);
  await Promise.all(
    open.map(async ({ job: { id } }) => {
      await list.takenBack(id).write(true);
      await pollUntil(async () => !(await cancelJob(client, list, id)), END_WAIT);
    }),
  );
}

/** Requests the cancellation, unless the job is being undone. Returns false if no task of the job runs. */
export async function cancelJob(client: ThreadClient, list: JobList, job: string): Promise<boolean> {
  const { task, found } = await findLatestTask(client, list, job);
  if (found === undefined || !isRunning(found)) return false;
  if (!undoStatusOf(found)) await client.temporal.workflow.getHandle(task).cancel().catch(unlessNotFound);
  return true;
}
