/** Starts a job. The thread lists and watches it first, so no job runs without its thread knowing. */
import { WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import type { JobContext, JobRequest } from '../../../activities/job-access';
import { startTaskWorkflow } from '../../../client/task/start-workflow';
import { CadreError } from '../../../core/errors/failures';
import { TASK_WORKFLOW, taskQueue } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { fairnessOf, readScope } from '../../../core/task/task-scope';
import { type TaskInput, makeGoal, parseTaskInput } from '../../../core/task/input';
import { type JobRecord, jobId } from '../../../core/thread/job';
import { isOpenJob } from '../../../core/thread/job-status';
import { JobList } from '../../../storage/thread/job-list';
import type { ThreadClient } from '../../thread/client/thread-client';
import { ThreadQueue } from '../../thread/client/thread-queue';
import type { TurnDependencies } from '../../thread/worker/dependencies';
import { readJobsQuickly } from '../../thread/client/read-jobs';
import { takeBackJob } from './take-back-job';

const OPEN_JOBS_MAXIMUM = 10;

/** Returns the id of the job. Throws CallInvalid at the limit of open jobs, and the errors of an invalid task. */
export async function startJob(
  client: TurnDependencies,
  key: string,
  context: JobContext,
  request: JobRequest,
): Promise<string> {
  const { name } = request;
  const id = jobId(key, context.idempotencyKey);
  const list = new JobList(client.artifacts, key);
  const input = makeJobInput(context, request);
  const scope = readScope(context.parent);
  await addJob(client, list, {
    id,
    name,
    turn: context.task,
    at: Date.now(),
    ...scope,
  });
  await new ThreadQueue(client, key).wake();
  if (await list.takenBack(id).read()) return id;
  await startTaskWorkflow(client.temporal, TASK_WORKFLOW, {
    workflowId: id,
    taskQueue: taskQueue(client.cadre),
    args: [input],
    memo: { goal: input.goal },
    staticSummary: input.goal,
    ...fairnessOf(scope),
  }).catch((error: unknown) => {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
  });
  // The compensation may have overtaken this attempt, and found no task.
  if (await list.takenBack(id).read()) await takeBackJob(client, list, id);
  return id;
}

/** Concurrent starts compete for the next number, so they cannot exceed the limit together. */
async function addJob(client: ThreadClient, list: JobList, record: JobRecord): Promise<void> {
  for (;;) {
    const jobs = (await readJobsQuickly(client, list)).map(({ job }) => job);
    if (jobs.some(({ id }) => id === record.id)) return;
    if (jobs.filter(isOpenJob).length >= OPEN_JOBS_MAXIMUM)
      throw new CadreError(
        'CallInvalid',
        `The job did not start, because the thread has reached its limit of ${OPEN_JOBS_MAXIMUM} open jobs. Wait until one has ended, or cancel one`,
      );
    if ((await list.entry(jobs.length + 1).write(record)).id === record.id) return;
  }
}

function makeJobInput(
  context: JobContext,
  { kind, name, input, trusted, gatedAgents, ...options }: JobRequest,
): TaskInput {
  // The job outlives the time limit of its turn.
  const { until: _until, ...parent } = context.parent;
  const untrusted = trusted
    ? undefined
    : (context.inputFrom[0] ?? (trusted === false ? context.step : undefined));
  const plan = {
    steps: [{ id: name, agent: name, instruction: '', input, ...options }],
    result: name,
    sharesKnowledge: true,
  };
  return parseTaskInput({
    goal: makeGoal(name, input),
    generatedGoal: true,
    parent: { ...parent, ...omitUndefined({ untrusted, gatedAgents }) },
    ...(kind === 'task' ? { task: name, input } : { plan }),
  });
}
