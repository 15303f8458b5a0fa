/** Reads the workflow of an election. Needs no worker. */
import { type Client, type WorkflowExecutionDescription, WorkflowNotFoundError } from '@temporalio/client';
import type { ElectionState } from '../../core/election/election';
import { ElectionProjection } from '../../core/election/projection';
import { readFacts } from '../event-log/history-reader';

/** Returns the server's description of an election, or undefined if there is none. */
export async function describeElection(
  client: Client,
  election: string,
): Promise<WorkflowExecutionDescription | undefined> {
  try {
    return await client.workflow.getHandle(election).describe();
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return undefined;
    throw error;
  }
}

/**
 * Returns the state of the election at the time of its description. Later events might not match the holder
 * in the description.
 */
export async function readElection(
  client: Client,
  { workflowId, runId, historyLength }: WorkflowExecutionDescription,
): Promise<ElectionState> {
  const projection = new ElectionProjection();
  for await (const fact of readFacts(client, workflowId, { firstRunId: runId })) {
    if (fact.runId !== runId || fact.eventId > historyLength) break;
    projection.next(fact);
  }
  return projection.state;
}
