/** Describes the end of a job's task, for programs and for models. */
import { lastState } from '../../../client/task/last-state';
import type { TaskSource } from '../../../client/task/task-source';
import { isTrusted } from '../../../core/task/find-authors';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { type TaskState, planStep, resultOf } from '../../../core/event-log/state';
import type { JobRecord, Notice } from '../../../core/thread/job';
import { truncateBytes } from '../../../models/tools/cut-bytes';
import { unlessMissing } from '../../../storage/copies/find-copy';
import { load } from '../../../storage/stored-values';
import { markImitation, untrusted } from '../../../util/untrusted';
import { addReportLine } from '../../../core/delegation/report-line';
import { collectReports } from '../../../core/delegation/collect-reports';
import { listWorkOfCall } from '../../../core/delegation/work-sources';
import { readAccount } from '../../../storage/calls/read-account';
import { listWorkOfTask } from '../../../core/delegation/task-work';
import { wording } from '../../../util/wording';

const RESULT_MAXIMUM_BYTES = 64 * 1024;
const ENDS: Record<Notice['status'], string> = {
  completed: 'has completed',
  failed: 'has failed',
  cancelled: 'was cancelled',
  terminated: 'was terminated',
};

export interface JobEnd {
  readonly notice: Notice;
  /** The notice as a model reads it. */
  readonly text: string;
}

/** `task`: the job or one of its resumes. It must have ended. */
export async function readNotice(
  { temporal, artifacts }: TaskSource,
  job: JobRecord,
  task: string,
): Promise<JobEnd> {
  const state = await lastState(temporal, task);
  const notice = await toNotice(artifacts, job, state);
  const step = planStep(state, state.plan?.result ?? '');
  const trusted = step !== undefined && isTrusted(state, step, notice.status === 'failed');
  const reports = step && notice.status === 'completed' ? collectReports(state, step) : undefined;
  const work = notice.status === 'completed' ? step && listWorkOfCall(state, step) : listWorkOfTask(state);
  const account = work && (await readAccount(work, artifacts));
  return { notice, text: addReportLine(formatNotice(notice, trusted), reports, account) };
}

async function toNotice(
  artifacts: ArtifactStore,
  { id: job, name }: JobRecord,
  state: TaskState,
): Promise<Notice> {
  const { phase } = state;
  if ('failure' in phase) {
    const { type, message } = phase.failure;
    return { job, name, status: 'failed', failure: { type, message } };
  }
  if (phase.kind !== 'completed')
    return { job, name, status: phase.kind === 'cancelled' ? 'cancelled' : 'terminated' };
  const { outputs, result: step = '' } = resultOf(state);
  // A lost result must not block the thread.
  const result = outputs[step] && (await load(artifacts, outputs[step]).catch(unlessMissing));
  if (result === undefined) return { job, name, status: 'completed' };
  const text = toText(result);
  const short = truncateBytes(text, RESULT_MAXIMUM_BYTES);
  return { job, name, status: 'completed', result: short === text ? result : short };
}

/** The first line has no text from the job. */
function formatNotice({ job, name, status, result, failure }: Notice, trusted: boolean): string {
  const heading = wording(
    `[Notice, not from the user: the background job ${name} (${job}) ${ENDS[status]}. Tell the user.]`,
    { job: name, status },
  );
  if (failure === undefined && result === undefined) return heading;
  const text = failure ? `${failure.type}: ${failure.message}` : toText(result);
  const origin = `job ${name}`;
  return `${heading}\n${trusted ? markImitation(origin, text) : untrusted(origin, text)}`;
}

function toText(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
