/** Reads the holders of queues. Needs no worker. */
import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { isNotFound } from '../../../client/connection/grpc-status';
import { runningOf } from '../../../client/listing/listed';
import type { BlockingTask } from '../../../client/task/inbox';
import type { TaskDescription } from '../../../client/task/task-description';
import { QUEUE_WORKFLOW, resumeId, taskQueue } from '../../../core/naming/names';
import { type QueueEntry, queueId } from '../../../core/task/queue';
import { isOpen } from '../../../core/event-log/state';
import { mapConcurrently } from '../../../util/map-concurrently';
import { HOLDER_MEMO, isEntry } from '../core/line';

const READ_AT_ONCE = 10;

/** Returns the task that last got its turn in the queue with this workflow id. Undefined if the key is idle. */
export async function readHolderEntry(client: Client, queue: string): Promise<QueueEntry | undefined> {
  const found = await describe(client, queue);
  const holder = found?.status.name === 'RUNNING' ? found.memo?.[HOLDER_MEMO] : undefined;
  return isEntry(holder) ? holder : undefined;
}

/** Adds the holder of the key to the description of a task that waits in its queue. */
export async function withQueueHolder(client: Client, task: TaskDescription): Promise<TaskDescription> {
  const { queue, tenant, phase } = task.state;
  if (queue?.behind === undefined || !isOpen(phase)) return task;
  const { taskQueue: cadre } = await client.workflow.getHandle(task.id).describe();
  const entry = await readHolderEntry(client, queueId(cadre, queue.key, tenant));
  const holder = entry && (await describeHolder(client, entry));
  return holder ? { ...task, queueHolder: { id: holder.workflowId, needsResume: isCutOff(holder) } } : task;
}

/** Lists the terminated tasks that hold a key. About a second behind. */
export async function listBlockingTasks(client: Client, cadre: string): Promise<BlockingTask[]> {
  const entries: QueueEntry[] = [];
  for await (const { memo } of runningOf(client, QUEUE_WORKFLOW, taskQueue(cadre))) {
    const holder = memo?.[HOLDER_MEMO];
    if (isEntry(holder)) entries.push(holder);
  }
  const holders = await mapConcurrently(entries, READ_AT_ONCE, (entry) => describeHolder(client, entry));
  return holders.flatMap((holder): BlockingTask[] => {
    if (holder === undefined || !isCutOff(holder)) return [];
    const { workflowId: id, memo, closeTime } = holder;
    const goal = typeof memo?.['goal'] === 'string' ? memo['goal'] : '';
    return [{ id, goal, since: closeTime?.getTime() ?? 0 }];
  });
}

/**
 * Returns the last task in the chain of the holder's resumes, which may not have joined yet. Undefined if the
 * server no longer has it.
 */
export async function describeHolder(
  client: Client,
  { id, runId, firstRunId = runId }: QueueEntry,
): Promise<WorkflowExecutionDescription | undefined> {
  let last = await describe(client, id);
  // The id may have been used again. The time-skipping server reports no first run.
  const first = last?.raw.workflowExecutionInfo?.firstRunId;
  if (first && first !== firstRunId) last = await describe(client, id, runId);
  for (let next = resumeId(id); last === undefined || isCutOff(last); next = resumeId(next)) {
    const resumed = await describe(client, next);
    if (resumed === undefined || (last !== undefined && resumed.startTime < last.startTime)) break;
    last = resumed;
  }
  return last;
}

export function isCutOff({ status }: WorkflowExecutionDescription): boolean {
  return status.name === 'TERMINATED' || status.name === 'TIMED_OUT';
}

async function describe(
  client: Client,
  id: string,
  runId?: string,
): Promise<WorkflowExecutionDescription | undefined> {
  try {
    return await client.workflow.getHandle(id, runId).describe();
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
