import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { describeElection, readElection } from '../../client/election/leader';
import type { ElectionStart } from '../../core/election/election';
import { ELECTION_WORKFLOW, electionId, taskQueue } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';

/**
 * Starts the cadre's election if it is not running, with a lease of `lease` ms and terms above those of the
 * last election. Resolves to true if it started one. Rejects with the SDK's error if the server cannot be
 * reached.
 */
export async function ensureElection(client: Client, cadre: string, lease?: number): Promise<boolean> {
  const workflowId = electionId(cadre);
  const last = await describeElection(client, workflowId);
  if (last?.status.name === 'RUNNING') return false;
  const ended = last === undefined ? undefined : await readElection(client, last);
  const start: ElectionStart = {
    ...(ended === undefined ? {} : { after: ended.term, past: ended.past }),
    ...omitUndefined({ lease }),
  };
  try {
    await client.workflow.start(ELECTION_WORKFLOW, {
      workflowId,
      taskQueue: taskQueue(cadre),
      args: [start],
      workflowIdReusePolicy: 'ALLOW_DUPLICATE',
      workflowIdConflictPolicy: 'FAIL',
      // If the worker that ran the election is gone, a failover waits this long. Temporal's default is 10 s.
      workflowTaskTimeout: WORKFLOW_TASK_TIMEOUT,
      staticSummary: `elects the leader of ${cadre}`,
    });
    return true;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
    throw error;
  }
}

const WORKFLOW_TASK_TIMEOUT = 2000;
