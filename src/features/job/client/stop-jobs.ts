import { unlessNotFound } from '../../../client/connection/grpc-status';
import { undoStatusOf } from '../../../client/task/undo-status';
import { isOpenJob } from '../../../core/thread/job-status';
import { JobList } from '../../../storage/thread/job-list';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { pollUntil } from '../../../util/waiting';
import { type ThreadClient, isRunning } from '../../thread/client/thread-client';
import { findLatestTask, readJobs } from '../../thread/client/read-jobs';

export const END_WAIT = { interval: 250, timeLimit: 60_000 };

/**
 * Cancels the open jobs of a thread without notices, and the turns of earlier notices. Waits up to a minute for each end.
 * Does nothing if one of the unfinished `turns` is the user's, because the deletion is then refused.
 */
export async function stopJobs(client: ThreadClient, key: string, turns: readonly string[]): Promise<void> {
  const { temporal, artifacts } = client;
  for (const turn of turns) if (!(await new TurnRecords(artifacts, turn).message.read())?.notice) return;
  const list = new JobList(client.artifacts, key);
  const open = (await readJobs(client, list)).filter(({ job, isNoticeDue }) => isOpenJob(job) || isNoticeDue);
  await Promise.all(
    open.map(async ({ job: { id } }) => {
      await list.takenBack(id).write(true);
      await pollUntil(async () => !(await cancelJob(client, list, id)), END_WAIT);
    }),
  );
  for (const turn of turns) {
    const records = new TurnRecords(artifacts, turn);
    const task = temporal.workflow.getHandle(turn);
    await pollUntil(async () => {
      await task.cancel().catch(unlessNotFound);
      const found = await task.describe().catch(unlessNotFound);
      return !(found && isRunning(found)) && !(await records.isOpen());
    }, END_WAIT);
  }
}

/** Requests the cancellation, unless the job is being undone. Returns false if no task of the job runs. */
export async function cancelJob(client: ThreadClient, list: JobList, job: string): Promise<boolean> {
  const { task, found } = await findLatestTask(client, list, job);
  if (found === undefined || !isRunning(found)) return false;
  if (!undoStatusOf(found)) await client.temporal.workflow.getHandle(task).cancel().catch(unlessNotFound);
  return true;
}
