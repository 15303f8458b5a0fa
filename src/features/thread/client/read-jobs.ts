/** Reads the state of a thread's jobs from their tasks, or from the thread's records once their histories have expired. */
import type { WorkflowExecutionDescription } from '@temporalio/client';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { undoStatusOf } from '../../../client/task/undo-status';
import { NEEDS_ATTENTION, resumeId } from '../../../core/naming/names';
import type { JobRecord, Notice, ThreadJob } from '../../../core/thread/job';
import { isOpenJob } from '../../../core/thread/job-status';
import { readLimitsOf } from '../../../storage/records/read-limits';
import { JobList } from '../../../storage/thread/job-list';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { type ThreadClient, isRunning } from './thread-client';
import type { ThreadQueue } from './thread-queue';

const READS_AT_ONCE = 8;
/** Number of a thread's last failed or terminated jobs whose resumes a quick read looks for. */
const RESUMABLE_CHECKED = 2;

interface LatestTask {
  readonly task: string;
  /** Undefined if the task has not started or has expired. */
  readonly found: WorkflowExecutionDescription | undefined;
  readonly reported: Notice['status'] | undefined;
}

export interface JobState {
  readonly job: ThreadJob;
  /** True if the task has ended, and the thread still lacks its notice. */
  readonly isNoticeDue: boolean;
}

/** Returns the jobs, oldest first. A terminated job cannot wake its thread, so this does. */
export async function listJobs(
  client: ThreadClient,
  queue: ThreadQueue,
  read: typeof readJobs,
): Promise<JobState[]> {
  const states = await read(client, new JobList(client.artifacts, queue.key));
  if (states.some(({ isNoticeDue }) => isNoticeDue)) await queue.wakeUnlessWaiting();
  return states;
}

export async function readJobs(client: ThreadClient, list: JobList): Promise<JobState[]> {
  return mapConcurrently(await list.read(), READS_AT_ONCE, (record) => readJob(client, list, record));
}

/**
 * Like {@link readJobs}, but asks Temporal only about jobs whose end the thread has not stored. So it misses a direct undo
 * of an ended job, and it sees the resume of an older job only when that has ended.
 */
export async function readJobsQuickly(client: ThreadClient, list: JobList): Promise<JobState[]> {
  const jobs = await mapConcurrently(
    await list.read(),
    readLimitsOf(client.artifacts).atOnce,
    async (record) => ({
      record,
      end: await readStoredEnd(list, record.id),
    }),
  );
  const resumable = jobs.filter(({ end }) => isResumable(end?.status)).slice(-RESUMABLE_CHECKED);
  return mapConcurrently(jobs, READS_AT_ONCE, async (one) => {
    const { record, end } = one;
    const isResumed =
      end !== undefined &&
      resumable.includes(one) &&
      (await client.temporal.workflow.getHandle(resumeId(end.task)).describe().catch(unlessNotFound));
    if (end === undefined || isResumed) return readJob(client, list, record);
    const { id, name, turn, at } = record;
    return { job: { id, name, turn, at, ...end }, isNoticeDue: false };
  });
}

/** Returns undefined if the job or its undo may still run. */
async function readStoredEnd(
  list: JobList,
  job: string,
): Promise<Pick<ThreadJob, 'task' | 'status'> | undefined> {
  const readFrom = async (task: string): ReturnType<typeof readStoredEnd> => {
    const { status } = (await list.reported(task).read()) ?? {};
    return status && ((isResumable(status) && (await readFrom(resumeId(task)))) || { task, status });
  };
  const [end, isTakenBack, isUndone] = await Promise.all([
    readFrom(job),
    list.takenBack(job).read(),
    list.undone(job).read(),
  ]);
  if (!isTakenBack) return end;
  return isUndone && { task: end?.task ?? job, status: 'undone' };
}

function isResumable(status: ThreadJob['status'] | undefined): boolean {
  return status === 'failed' || status === 'terminated';
}

/** Returns the last resume of `job`, or its first task. */
export async function findLatestTask(
  { temporal }: ThreadClient,
  list: JobList,
  job: string,
): Promise<LatestTask> {
  const read = async (task: string): Promise<LatestTask> => {
    const [found, reported] = await Promise.all([
      temporal.workflow.getHandle(task).describe().catch(unlessNotFound),
      list.reported(task).read(),
    ]);
    return { task, found, reported: reported?.status };
  };
  let last = await read(job);
  while (last.found === undefined || !isRunning(last.found)) {
    const next = await read(resumeId(last.task));
    if ((next.found ?? next.reported) === undefined) break;
    last = next;
  }
  return last;
}

async function readJob(
  client: ThreadClient,
  list: JobList,
  { id, name, turn, at }: JobRecord,
): Promise<JobState> {
  const [{ task, found, reported }, isTakenBack = false] = await Promise.all([
    findLatestTask(client, list, id),
    list.takenBack(id).read(),
  ]);
  const readStatus = async (): Promise<ThreadJob['status']> => {
    if (found && isRunning(found)) return found.memo?.[NEEDS_ATTENTION] ? 'waiting' : 'running';
    if (isTakenBack && (await list.undone(id).read())) return 'undone';
    if (found) return statusOfEnded(found);
    // Only its turn can still start the task.
    return reported ?? ((await new TurnRecords(client.artifacts, turn).isOpen()) ? 'running' : 'failed');
  };
  const job = { id, name, turn, at, task, status: await readStatus() };
  const hasEnded = found !== undefined && !isOpenJob(job) && job.status !== 'undone' && !undoStatusOf(found);
  return { job, isNoticeDue: hasEnded && reported === undefined && !isTakenBack };
}

function statusOfEnded(task: WorkflowExecutionDescription): ThreadJob['status'] {
  const { name } = task.status;
  if (undoStatusOf(task) === 'done') return 'undone';
  if (name === 'COMPLETED') return 'completed';
  if (name === 'CANCELLED') return 'cancelled';
  return name === 'FAILED' ? 'failed' : 'terminated';
}
