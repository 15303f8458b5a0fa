/**
 * Queues a turn for each end of a thread's jobs.
 *
 * 1. The id of the turn follows from the id of the ended task, so a repetition adds no second notice.
 * 2. A notice never makes the first claim of a thread, so it cannot revive a deleted one.
 * 3. A full queue also takes notices. The limit of open jobs bounds their number.
 */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { undoStatusOf } from '../../../client/task/undo-status';
import { resumeId } from '../../../core/naming/names';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { scopeOf } from '../../../core/task/task-scope';
import { type JobRecord, jobOfTask } from '../../../core/thread/job';
import { hashOf } from '../../../core/thread/turn';
import { AnswerIds, deriveAnswerId } from '../../../storage/thread/answer-ids';
import { JobList } from '../../../storage/thread/job-list';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import { DELETED } from '../../../storage/records/write-unless-deleted';
import { claimTurn } from '../client/queue-turn';
import { isRunning } from '../client/thread-client';
import { ThreadQueue } from '../client/thread-queue';
import type { TurnDependencies } from './dependencies';
import { keepJobUsage } from '../client/job-usage';
import { type JobEnd, readNotice } from './read-notice';

const READS_AT_ONCE = 16;
/** Time in ms for which a listed job may lack its task, even if its turn has ended. */
const START_WAIT = 60_000;

/** Lets the thread of a job's task check its jobs, unless it is deleted. */
export async function wakeThreadOf(task: string, dependencies: TurnDependencies): Promise<void> {
  const { key, job = '' } = jobOfTask(task) ?? {};
  if (key === undefined) return;
  const jobs = await new JobList(dependencies.artifacts, key).read();
  if (jobs.some(({ id }) => id === job)) await new ThreadQueue(dependencies, key).wake({ isEnding: true });
}

export class NoticeDelivery {
  private readonly list: JobList;

  constructor(
    private readonly queue: ThreadQueue,
    private readonly dependencies: TurnDependencies,
  ) {
    this.list = new JobList(dependencies.artifacts, queue.key);
  }

  /** Returns true if further notices may come. */
  async deliver(): Promise<boolean> {
    const jobs = await this.list.read();
    const tasks = await mapConcurrently(jobs, READS_AT_ONCE, ({ id }) => this.findUnreported(id));
    let isWatching = false;
    for (const [index, job] of jobs.entries()) if (await this.follow(job, tasks[index])) isWatching = true;
    return isWatching;
  }

  /** Returns `task` or its first resume without a notice, which may not exist. Undefined if none can follow. */
  private async findUnreported(task: string): Promise<string | undefined> {
    const { status } = (await this.list.reported(task).read()) ?? {};
    if (status === undefined) return task;
    return status === 'failed' || status === 'terminated' ? this.findUnreported(resumeId(task)) : undefined;
  }

  /** Reports the ends from `task` on. Returns true if the job must be checked again. */
  private async follow(job: JobRecord, task: string | undefined): Promise<boolean> {
    if (task === undefined || (await this.list.takenBack(job.id).read())) return false;
    const { temporal, artifacts } = this.dependencies;
    const found = await temporal.workflow.getHandle(task).describe().catch(unlessNotFound);
    if (found === undefined)
      return (
        task === job.id && (Date.now() - job.at < START_WAIT || new TurnRecords(artifacts, job.turn).isOpen())
      );
    if (undoStatusOf(found)) return false;
    if (isRunning(found)) return true;
    const outcome = await this.report(job, task, await readNotice(this.dependencies, job, task));
    return outcome === 'queued' ? this.follow(job, await this.findUnreported(task)) : outcome === 'held';
  }

  private async report(job: JobRecord, task: string, end: JobEnd): Promise<'queued' | 'held' | 'dropped'> {
    const { queue, list } = this;
    const { artifacts } = this.dependencies;
    const queued = await queue.finishImport();
    const { last, isHeld, turns } = queued;
    if (isHeld) return 'held';
    const origin = new TurnRecords(artifacts, job.turn);
    const [start, sent, isTakenBack] = await Promise.all([
      origin.start.read(),
      origin.message.read(),
      list.takenBack(job.id).read(),
    ]);
    if (last === undefined || start?.kind !== 'started' || sent === undefined || isTakenBack)
      return 'dropped';

    // No id of a user's message leads to this turn.
    const turn = `turn-${hashOf(['notice', task])}`;
    const isQueued = await queue.write(queued, async ({ store, claims, register }) => {
      const records = new TurnRecords(store, turn);
      if (!turns.includes(turn) && (await records.isOpen())) {
        const { thread = '', answers } = sent;
        await register({ thread, turn });
        // An app that chooses the ids of answers may store them in a column for UUIDs.
        const answerId = sent.answerId === undefined ? undefined : deriveAnswerId(turn);
        if (answerId !== undefined) await new AnswerIds(store, queue.key).reserve(answerId, turn);
        await records.message.write({
          id: turn,
          ...end,
          files: [],
          thread,
          at: Date.now(),
          ...omitUndefined({ answers, answerId }),
        });
        if (!(await claimTurn(claims, queued, { turn, agent: start.agent, ...scopeOf(job) }))) return false;
      }
      const jobs = new JobList(store, queue.key);
      await keepJobUsage(this.dependencies, jobs, task);
      await jobs.reported(task).write({ status: end.notice.status });
      return true;
    });
    if (isQueued === DELETED) return 'dropped';
    return isQueued ? 'queued' : this.report(job, task, end);
  }
}
