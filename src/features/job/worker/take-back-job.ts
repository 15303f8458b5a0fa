/** The compensation of a job's start. It succeeds only when the job has ended and has nothing left to undo. */
import { ApplicationFailure } from '@temporalio/common';
import { lastState } from '../../../client/task/last-state';
import { resumeExecution } from '../../../client/task/resume';
import { undoStatusOf } from '../../../client/task/undo-status';
import { failureInfo } from '../../../core/errors/failure-info';
import { hasSaves } from '../../../core/crdt/saving/saves';
import { pivotPassed } from '../../../core/event-log/state';
import type { JobList } from '../../../storage/thread/job-list';
import { pollUntil } from '../../../util/waiting';
import { type ThreadClient, isRunning } from '../../thread/client/thread-client';
import { undoRefused } from '../../undo/client/refusal';
import { hasStepsToUndo, startUndo } from '../../undo/client/task-undo';
import { keepJobUsage } from '../../thread/client/job-usage';
import { findLatestTask } from '../../thread/client/read-jobs';
import { cancelJob } from '../client/cancel-job';

const END_WAIT = { interval: 250, timeLimit: 60_000 };

/** Throws UndoRefused. Also fails after a minute, which frees the worker's slot until the retry. */
export async function takeBackJob(
  client: ThreadClient,
  list: JobList,
  job: string,
  signal?: AbortSignal,
): Promise<void> {
  await list.takenBack(job).write(true);
  if (!(await pollUntil(() => advanceUndo(client, list, job), { ...END_WAIT, signal })))
    throw ApplicationFailure.retryable(`The job is not undone yet. Run \`cadre show ${job}\` to see why`);
  await keepJobUsage(client, list, (await findLatestTask(client, list, job)).task);
  await list.undone(job).write(true);
}

/** Cancels, resumes or undoes the latest task. Returns true if none of that is necessary. */
async function advanceUndo(client: ThreadClient, list: JobList, job: string): Promise<boolean> {
  const { temporal, cadre } = client;
  const { task, found, reported } = await findLatestTask(client, list, job);
  if (found === undefined) {
    if (reported === 'completed') throw undoRefused(job, 'its history has expired');
    return true;
  }
  if (isRunning(found)) {
    await cancelJob(client, list, job);
    return false;
  }
  if (undoStatusOf(found) === 'done') return true;
  const state = await lastState(temporal, task);
  if (pivotPassed(state)) throw undoRefused(job, 'it has passed its pivot, the point of no return');
  if (found.status.name === 'TERMINATED' || found.status.name === 'TIMED_OUT')
    return resumeExecution(temporal, cadre, task).then(
      () => false,
      (error: unknown) => failureInfo(error).type === 'NothingToResume' || Promise.reject(error),
    );
  if (!hasStepsToUndo(state) && !hasSaves(state)) return true;
  await startUndo(temporal, found, state);
  return false;
}
