import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { readFacts } from '../../../client/event-log/history-reader';
import { LEAVE_SIGNAL } from '../../../core/naming/names';
import { heartbeatTimeoutOf } from '../../../core/attempt/policy';
import { TaskProjection } from '../../../core/event-log/projection';
import type { CheckHolder } from '../../../core/task/queue';
import { needsResume } from '../../../core/saga/saga-resume';
import { stepState } from '../../../core/event-log/state';
import { describeHolder, isCutOff, readHolderEntry } from '../client/holders';

/** Statuses of a task that will not leave its queue any more, and cannot be resumed as its holder. */
const ENDED: readonly string[] = ['COMPLETED', 'FAILED', 'CANCELLED'];

/** Makes the activity that removes a holder that has ended without leaving, unless it must be resumed. */
export function checkHolderActivity(client: Client): CheckHolder {
  return async (queue) => {
    const entry = await readHolderEntry(client, queue);
    if (entry === undefined) return undefined;
    const holder = await describeHolder(client, entry);
    if (holder !== undefined && !ENDED.includes(holder.status.name)) {
      const wait = isCutOff(holder) ? await readReleaseDelay(client, holder) : undefined;
      if (wait === undefined || wait > 0) return wait;
    }
    await client.workflow.getHandle(queue).signal(LEAVE_SIGNAL, entry);
    return undefined;
  };
}

/** Returns the time in ms until a terminated holder frees its key, or undefined if it must be resumed. */
async function readReleaseDelay(
  client: Client,
  { workflowId, runId, closeTime }: WorkflowExecutionDescription,
): Promise<number | undefined> {
  const projection = new TaskProjection();
  for await (const fact of readFacts(client, workflowId, { firstRunId: runId }))
    Array.from(projection.next(fact));
  // The key and a lock are no effects to undo. A state without a key could not be decoded.
  const { queue, options: _options, ...state } = projection.state;
  if (queue === undefined || needsResume(state)) return undefined;
  const running = (state.plan?.steps ?? []).filter(({ id }) =>
    ['scheduled', 'voting'].includes(stepState(state, id).kind),
  );
  if (running.length === 0) return 0;
  if (running.some(({ map }) => map !== undefined)) return undefined;
  // An attempt is aborted at its next check, or at its heartbeat timeout if it cannot reach Temporal.
  const heartbeat = Math.max(0, ...Object.values(state.policies).map((policy) => heartbeatTimeoutOf(policy)));
  return (closeTime?.getTime() ?? 0) + heartbeat - Date.now();
}
