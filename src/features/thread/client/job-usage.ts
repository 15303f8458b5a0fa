/** The model calls of a thread's jobs. A resume starts with the usage before it, so only the latest task counts. */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { lastState } from '../../../client/task/last-state';
import { knownUsage } from '../../../client/task/task-cost';
import { usageByAgent } from '../../../core/budget/cost';
import { resumeId } from '../../../core/naming/names';
import type { ThreadState } from '../../../core/thread/records';
import { JobList } from '../../../storage/thread/job-list';
import { mapConcurrently } from '../../../util/map-concurrently';
import type { ThreadClient } from './thread-client';
import { findLatestTask } from './read-jobs';

type Usage = ThreadState['usage'];

const READS_AT_ONCE = 8;

/** Returns the usage of each job by agent. A running job counts with its ended steps. */
export async function readJobUsage(client: ThreadClient, key: string): Promise<Usage[]> {
  const list = new JobList(client.artifacts, key);
  return mapConcurrently(await list.read(), READS_AT_ONCE, async ({ id }) => {
    const { task } = await findLatestTask(client, list, id);
    // An expired undo has left only its usage.
    const kept = (await list.usage(resumeId(task)).read()) ?? (await list.usage(task).read());
    return kept ?? (await readFromHistory(client, task)) ?? {};
  });
}

/** Stores the usage of an ended task, because the thread outlives its history. */
export async function keepJobUsage(client: ThreadClient, list: JobList, task: string): Promise<void> {
  const usage = await readFromHistory(client, task);
  if (usage !== undefined) await list.usage(task).write(usage);
}

async function readFromHistory(
  { temporal, artifacts }: ThreadClient,
  task: string,
): Promise<Usage | undefined> {
  const state = await lastState(temporal, task).catch(unlessNotFound);
  return state && Object.fromEntries(usageByAgent((await knownUsage({ state }, artifacts)).state));
}
