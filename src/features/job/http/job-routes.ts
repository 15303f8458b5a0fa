/**
 * The connection on which a page follows the jobs of its chat.
 *
 * 1. The stream of an answer tells the page when to open it, so a page without jobs makes no request.
 * 2. It ends when no job is open and all notices have their answers.
 * 3. Each event has a whole state, so a reconnect needs no cursor.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { CadreClient } from '../../../assembly/cadre-client';
import type { ThreadJob } from '../../../core/thread/job';
import { isOpenJob } from '../../../core/thread/job-status';
import { TurnRecords } from '../../../storage/thread/thread-store';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { Reader } from '../../thread/http/answer-stream';
import { answerApproval } from '../../thread/http/approvals';
import type { Continuation } from '../../thread/http/continue-answer';
import { type ChunkSource, JOBS_SIGNAL } from '../../thread/http/event-stream';
import { Refusal } from '../../thread/http/refusal';
import type { ChatJob, JobEvent } from '../../thread/transport/job-feed';
import { JobProgress } from './job-progress';

export interface JobReader extends Reader {
  readonly client: CadreClient;
}

interface Activity {
  readonly jobs: readonly ThreadJob[];
  /** The unfinished turns that a notice has started. */
  readonly notices: readonly string[];
  /** Number of jobs whose notice is still to come. */
  readonly pending: number;
  /** Present if a notice's turn runs now. */
  readonly running: string | undefined;
  /** True if a job is open, or its notice has no answer yet. */
  readonly isBusy: boolean;
}

/** Range of the interval in ms between two reads. It grows while nothing changes. */
const POLL_INTERVALS = [500, 3000] as const;
/** Number of last messages in which the page may lack a notice. */
const RECENT_MESSAGES = 50;
const READS_AT_ONCE = 16;

export async function* streamJobs(reader: JobReader, signal: AbortSignal): AsyncGenerator<JobEvent[]> {
  const progress = new Map<string, JobProgress>();
  const describe = async ({ id, name, task, status }: ThreadJob): Promise<ChatJob> => {
    const own = progress.get(task) ?? new JobProgress(reader.client.task(task), signal);
    progress.set(task, own);
    const approvals = status === 'waiting' && reader.approver ? await own.readApprovals(reader.approver) : [];
    return { id, name, status: status as ChatJob['status'], parts: await own.readParts(), approvals };
  };
  const sent = { state: '', jobs: '' };
  for (let wait: number = POLL_INTERVALS[0]; ; wait = Math.min(1.2 * wait, POLL_INTERVALS[1])) {
    const state = await readState(reader);
    const jobs = await Promise.all(state.jobs.filter(isOpenJob).map(describe));
    const now = { state: JSON.stringify(state), jobs: JSON.stringify(jobs) };
    if (now.state !== sent.state) yield [await readNotices(reader, state)];
    if (now.jobs !== sent.jobs) yield [{ type: 'jobs', jobs }];
    if (!state.isBusy) return yield [{ type: 'finish' }];
    if (now.state !== sent.state || now.jobs !== sent.jobs) wait = POLL_INTERVALS[0];
    Object.assign(sent, now);
    await delay(wait, undefined, { signal });
  }
}

/** Adds the signal to open the connection to the stream of an answer, if the thread needs it. */
export function withJobSignal(
  reader: JobReader,
  source: ChunkSource,
  cause: 'resume' | 'edit' | 'other',
): ChunkSource {
  async function check(turn: unknown): Promise<(typeof JOBS_SIGNAL)[]> {
    const { jobs, isBusy } = await readState(reader);
    // A short job may have its answer already, and an edit has removed notices from the page.
    return isBusy || jobs.some((job) => job.turn === turn || cause === 'edit') ? [JOBS_SIGNAL] : [];
  }
  return async function* (signal) {
    let turn: unknown;
    if (cause === 'resume') yield await check(undefined);
    for await (const chunks of source(signal)) {
      turn ??= Reflect.get(chunks[0] ?? {}, 'messageId');
      yield chunks.some(({ type }) => type === 'finish') ? [...(await check(turn)), ...chunks] : chunks;
    }
  };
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

/** Reads in the order in which an end travels, so that no notice is missed between two reads. */
async function readState({ thread, client: { artifacts } }: JobReader): Promise<Activity> {
  const states = await thread.readJobStates();
  const jobs = states.map(({ job }) => job);
  if (jobs.length === 0) return { jobs, notices: [], pending: 0, running: undefined, isBusy: false };
  const turns = (await thread.openTurns()).map(({ id }) => id);
  const sent = await mapConcurrently(turns, READS_AT_ONCE, (turn) =>
    new TurnRecords(artifacts, turn).message.read(),
  );
  const notices = turns.filter((_turn, index) => sent[index]?.notice !== undefined);
  const pending = states.filter(({ job, isNoticeDue }) => isNoticeDue || isOpenJob(job)).length;
  return {
    jobs,
    notices,
    pending,
    running: sent[0]?.notice && turns[0],
    isBusy: pending + notices.length > 0,
  };
}

async function readNotices({ thread, answers }: JobReader, { running }: Activity): Promise<JobEvent> {
  const messages = await thread.messages({ limit: RECENT_MESSAGES, ui: true });
  const ended = messages.filter(({ notice }) => notice !== undefined).map((one) => answers.toMessage(one));
  return { type: 'notices', order: messages.map(({ id }) => id), ended, running };
}
