import { omitUndefined } from '../../core/values/omit-undefined';
import { jobOfTask } from '../../core/thread/job';
import { threadKey } from '../../core/thread/turn';
import { turnOfTask } from '../../core/thread/turn-of-task';
import { JobList } from '../../storage/thread/job-list';
import { Transcript, TurnRecords } from '../../storage/thread/thread-store';
import type { TaskSource } from '../task/task-source';

/** Reads the thread of a turn or a job from the store. Returns no fields for other tasks, and after an erasure. */
export async function readThreadOfTask(
  { temporal, artifacts }: TaskSource,
  cadre: string,
  id: string,
): Promise<{ readonly thread?: string; readonly owner?: string }> {
  const job = jobOfTask(id);
  const turn = job ? (await new JobList(artifacts, job.key).entry(1).read())?.turn : id;
  const original = turn && turnOfTask(turn);
  const thread = original && (await new TurnRecords(artifacts, original).message.read())?.thread;
  if (!thread) return {};
  const key = threadKey(temporal.options.namespace, cadre, thread);
  return omitUndefined({ thread, owner: await new Transcript(artifacts, key).owner.read() });
}
