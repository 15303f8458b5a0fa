import type { Client } from '@temporalio/client';
import { isNotFound } from '../../client/connection/grpc-status';
import { readFacts, readRun } from '../../client/event-log/history-reader';
import { ElectionProjection } from '../../core/election/projection';

/**
 * Returns the highest term of the election's earlier runs if a reset replaced them with the run `execution`.
 * Returns undefined if this run was not made by a reset, or if the server no longer has the earlier runs.
 * Rejects with the SDK's error if the server cannot be reached.
 */
export async function termBeforeReset(
  client: Client,
  execution: { readonly workflowId: string; readonly runId: string },
): Promise<number | undefined> {
  const { workflowId, runId } = execution;
  let replaced: string | undefined;
  for await (const event of readRun(client, execution)) {
    // A reset copies the first event, which keeps the id of its original run.
    if (event.workflowExecutionStartedEventAttributes?.originalExecutionRunId === runId) return undefined;
    replaced = event.workflowTaskFailedEventAttributes?.baseRunId || replaced;
  }
  if (replaced === undefined) return undefined;
  const before = new ElectionProjection();
  try {
    for await (const fact of readFacts(client, workflowId, { firstRunId: replaced })) before.next(fact);
  } catch (error) {
    if (!isNotFound(error)) throw error;
  }
  return before.state.term;
}
