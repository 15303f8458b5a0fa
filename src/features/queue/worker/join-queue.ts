import type { Client } from '@temporalio/client';
import { JOIN_SIGNAL, QUEUE_WORKFLOW, taskQueue } from '../../../core/naming/names';
import type { JoinRequest } from '../../../core/task/queue';
import { checkHolderActivity } from './check-holder';

/** Time limit in ms. It is shorter than the activity's, so that a failed attempt does not join later. */
const JOIN_TIME_LIMIT = 8000;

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
      if (checksHolder) await checkHolderActivity(client)(queue);
    });
}
