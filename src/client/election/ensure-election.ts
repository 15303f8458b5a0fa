import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import type { ElectionStart, ElectionState } from '../../core/election/election';
import { ELECTION_WORKFLOW, electionId, taskQueue } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { describeElection, readElection } from './read-election';

/**
 * Starts the cadre's election if it is not running, with a lease of `lease` ms. Resolves to true if it started one.
 * `letsSleep` decides whether an election that sleeps is left alone. Rejects with the SDK's errors.
 */
export async function ensureElection(
  client: Client,
  cadre: string,
  lease?: number,
  letsSleep?: () => Promise<boolean>,
): Promise<boolean> {
  const last = await describeElection(client, electionId(cadre));
  if (last?.status.name === 'RUNNING') return false;
  if (last?.status.name === 'COMPLETED' && (await letsSleep?.())) return false;
  const ended = last === undefined ? undefined : await readElection(client, last);
  return startElection(client, cadre, ended, lease);
}

/** Starts the cadre's election if it sleeps, with the lease of its last leader. Rejects with the SDK's errors. */
export async function wakeElection(client: Client, cadre: string): Promise<void> {
  const last = await describeElection(client, electionId(cadre));
  if (last?.status.name !== 'COMPLETED') return;
  const ended = await readElection(client, last);
  await startElection(client, cadre, ended, ended.lease);
}

/** Starts a run whose terms are above those of `ended`. Resolves to false if another one has just started. */
async function startElection(
  client: Client,
  cadre: string,
  ended: ElectionState | undefined,
  lease: number | undefined,
): Promise<boolean> {
  const start: ElectionStart = {
    ...(ended === undefined ? {} : { after: ended.term, past: ended.past }),
    ...omitUndefined({ lease }),
  };
  try {
    await client.workflow.start(ELECTION_WORKFLOW, {
      workflowId: electionId(cadre),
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
