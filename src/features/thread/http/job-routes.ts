/** The background jobs of a chat, for its page. */
import type { CadreClient } from '../../../assembly/cadre-client';
import type { ThreadJob } from '../../../core/thread/job';
import { isOpenJob } from '../../../core/thread/job-status';
import { TurnRecords } from '../../../storage/thread/thread-store';
import type { JobState } from '../client/read-jobs';
import type { Reader } from './answer-stream';
import { answerApproval } from './approvals';
import type { Continuation } from './continue-answer';
import { Refusal } from './refusal';
import type { ChatJob } from '../transport/protocol';
import { JobProgress } from './job-progress';

export interface JobReader extends Reader {
  readonly client: CadreClient;
}

/** Reads the open jobs again and again for one connection. */
export class JobWatch {
  private readonly progress = new Map<string, JobProgress>();

  constructor(
    private readonly reader: JobReader,
    private readonly signal: AbortSignal,
  ) {}

  /** `pending`: the number of jobs whose notice is still to come. */
  async read(): Promise<{ readonly pending: number; readonly jobs: ChatJob[] }> {
    const states = await this.reader.thread.checkJobs();
    const open = states.map(({ job }) => job).filter(isOpenJob);
    const jobs = await Promise.all(open.map((job) => this.describe(job)));
    return { pending: states.filter(isPending).length, jobs };
  }

  private async describe({ id, name, task, status }: ThreadJob): Promise<ChatJob> {
    const { client, approver } = this.reader;
    const own = this.progress.getOrInsertComputed(
      task,
      () => new JobProgress(client.task(task), this.signal),
    );
    const approvals = status === 'waiting' && approver ? await own.readApprovals(approver) : [];
    return { id, name, status: status as ChatJob['status'], parts: await own.readParts(), approvals };
  }
}

/** Returns true if the page must watch the jobs after the answer of `turn`. */
export async function hasJobNews(reader: JobReader, turn: unknown, isEdit: boolean): Promise<boolean> {
  const states = await reader.thread.checkJobs();
  // A short job may have its answer already, and an edit has removed notices from the page.
  if (states.some((state) => isPending(state) || state.job.turn === turn || isEdit)) return true;
  return states.length > 0 && hasOpenNotice(reader);
}

/** Returns true if no notice has come after `turn`, which has ended, and none will come. */
export async function areJobsAtRest({ thread }: JobReader, turn: string): Promise<boolean> {
  const states = await thread.checkJobs();
  return states.length === 0 || (!states.some(isPending) && (await thread.readQueuedTurns()).at(-1) === turn);
}

async function hasOpenNotice({ thread, client }: JobReader): Promise<boolean> {
  const turns = (await thread.readQueuedTurns()).map(async (turn) => {
    const records = new TurnRecords(client.artifacts, turn);
    const [sent, isOpen] = await Promise.all([records.message.read(), records.isOpen()]);
    return isOpen && sent?.notice !== undefined;
  });
  return (await Promise.all(turns)).includes(true);
}

function isPending({ job, isNoticeDue }: JobState): boolean {
  return isNoticeDue || isOpenJob(job);
}

/** Does nothing unless the approval is an open one of this thread's jobs, and the user may answer it. Throws Refusal. */
export async function answerJob(
  { thread, client, approver }: JobReader,
  approval: NonNullable<Continuation['approval']>,
): Promise<undefined> {
  if (approver === undefined) throw new Refusal(403, 'You cannot approve tool calls.');
  const [task = '', hash = '', ...step] = approval.id.split(':');
  if (!(await thread.jobs()).some((job) => job.task === task))
    throw new Refusal(404, 'This chat has no such job.');
  await answerApproval(client.task(task), { hash, step: step.join(':') }, approver, approval);
}
