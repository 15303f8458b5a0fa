import type { Client } from '@temporalio/client';
import { JOIN_SIGNAL, LEAVE_SIGNAL, QUEUE_WORKFLOW, taskQueue } from '../../../core/names';
import type { JoinRequest } from '../../../core/task/queue';
import { describeHolder, readHolderEntry } from '../client/holders';

/** Time limit in ms. It is shorter than the activity's, so that a failed attempt does not join later. */
const JOIN_TIME_LIMIT = 8000;
/** Statuses of a task that will not leave its queue any more, and cannot be resumed as its holder. */
const ENDED: readonly string[] = ['COMPLETED', 'FAILED', 'CANCELLED'];

/** Makes the activity that adds a task to its queue, and starts the queue if the key is idle. */
export function joinQueueActivity(client: Client, cadre: string): (request: JoinRequest) => Promise<void> {
  return ({ queue, entry, checksHolder }) =>
    client.withDeadline(Date.now() + JOIN_TIME_LIMIT, async () => {
      await client.workflow.signalWithStart(QUEUE_WORKFLOW, {
        workflowId: queue,
        taskQueue: taskQueue(cadre),
        workflowIdReusePolicy: 'ALLOW_DUPLICATE',
        workflowTaskTimeout: '3s',
        signal: JOIN_SIGNAL,
        signalArgs: [entry],
      });
      if (checksHolder) await removeEndedHolder(client, queue);
    });
}

/** Removes a holder that has ended without leaving, or whose history is gone. Neither can be resumed. */
async function removeEndedHolder(client: Client, queue: string): Promise<void> {
  const entry = await readHolderEntry(client, queue);
  if (entry === undefined) return;
  const holder = await describeHolder(client, entry);
  if (holder === undefined || ENDED.includes(holder.status.name))
    await client.workflow.getHandle(queue).signal(LEAVE_SIGNAL, entry);
}
