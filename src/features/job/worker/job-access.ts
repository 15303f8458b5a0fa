/** Gives the steps of a turn access to the jobs of their thread. */
import { ApplicationFailure } from '@temporalio/common';
import type { JobAccess, JobContext } from '../../../activities/job-access';
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { CadreError, isCadreError } from '../../../core/errors/failures';
import { TURN_MEMO } from '../../../core/naming/names';
import { jobId } from '../../../core/thread/job';
import { isTurn, turnOfTask } from '../../../core/thread/turn-of-task';
import type { TurnPlace } from '../../../core/thread/turn-task';
import { JobList } from '../../../storage/thread/job-list';
import { TurnRecords } from '../../../storage/thread/thread-store';
import type { TurnDependencies } from '../../thread/worker/dependencies';
import { readJobs } from '../../thread/client/read-jobs';
import { cancelJob } from '../client/cancel-job';
import { startJob } from './start-job';
import { takeBackJob } from './take-back-job';

export function makeJobAccess(dependencies: Omit<TurnDependencies, 'artifacts'>): JobAccess {
  async function inThread<Result>(
    { task, artifacts }: JobContext,
    work: (client: TurnDependencies, list: JobList, key: string) => Promise<Result>,
    findKey?: (turn: string) => Promise<string | undefined>,
  ): Promise<Result> {
    const turn = turnOfTask(task) ?? task;
    const start = await new TurnRecords(artifacts, turn).start.read();
    const key = start?.kind === 'started' ? start.key : await findKey?.(turn);
    if (key === undefined)
      throw new CadreError(
        'ArtifactMissing',
        `The records of ${task} are not in this worker's artifact store`,
      );
    try {
      return await work({ ...dependencies, artifacts }, new JobList(artifacts, key), key);
    } catch (error) {
      // A tool's plain error goes to the model, but a lost answer of the server needs a retry.
      throw isCadreError(error) ? error : ApplicationFailure.fromError(error);
    }
  }

  /** A turn must take back its jobs even if a restore of the store has removed its start. */
  async function readKeyFromTask(turn: string): Promise<string | undefined> {
    const task = await dependencies.temporal.workflow.getHandle(turn).describe().catch(unlessNotFound);
    return (task?.memo?.[TURN_MEMO] as TurnPlace | undefined)?.key;
  }

  return {
    start: (context, request) =>
      isTurn(context.task)
        ? inThread(context, (client, _list, key) => startJob(client, key, context, request))
        : Promise.reject(new CadreError('CallInvalid', 'A fork is outside the thread, and starts no jobs')),
    takeBack: (context, action) =>
      inThread(
        context,
        (client, list, key) => takeBackJob(client, list, jobId(key, action), context.signal),
        readKeyFromTask,
      ),
    list: (context) =>
      inThread(context, async (client, list) => (await readJobs(client, list)).map(({ job }) => job)),
    cancel: (context, id) =>
      inThread(context, async (client, list) => {
        const found = (await readJobs(client, list)).find(({ job }) => job.id === id);
        if (found !== undefined) await cancelJob(client, list, id);
        return found?.job;
      }),
  };
}
