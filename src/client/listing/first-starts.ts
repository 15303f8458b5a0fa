/**
 * Finds the start time of workflows that have continued as new. The server lists the start of each run, but
 * not which run was the first.
 */
import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import { isNotFound } from '../connection/grpc-status';
import { mapConcurrently } from '../../util/map-concurrently';
import { listed } from './listed';

type Run = Pick<WorkflowExecutionInfo, 'workflowId' | 'runId' | 'startTime'>;

const IDS_PER_QUERY = 100;
const CALLS_AT_ONCE = 10;

/**
 * Returns the start of the first run in ms since 1970, by the id of the last run. Omits workflows that have
 * only one run, or whose earlier runs are past their retention.
 */
export async function firstStarts(client: Client, runs: readonly Run[]): Promise<Map<string, number>> {
  const earlier = new Map<string, Map<string, number>>();
  for (let from = 0; from < runs.length; from += IDS_PER_QUERY) {
    const ids = runs.slice(from, from + IDS_PER_QUERY).map(({ workflowId }) => JSON.stringify(workflowId));
    const query = `WorkflowId IN (${ids.join(', ')}) AND ExecutionStatus = "ContinuedAsNew"`;
    for await (const { workflowId, runId, startTime } of listed(client, { query })) {
      earlier.set(workflowId, (earlier.get(workflowId) ?? new Map()).set(runId, startTime.getTime()));
    }
  }
  const starts = new Map<string, number>();
  const continued = runs.filter(({ workflowId }) => earlier.has(workflowId));
  await mapConcurrently(continued, CALLS_AT_ONCE, async ({ workflowId, runId }) => {
    const first = await firstRunOf(client, workflowId, runId);
    // An older task may have had the same id.
    const start = first === undefined ? undefined : earlier.get(workflowId)?.get(first);
    if (start !== undefined) starts.set(runId, start);
  });
  return starts;
}

async function firstRunOf(client: Client, workflowId: string, runId: string): Promise<string | undefined> {
  try {
    // A handle would also decode the memo, which may be unreadable.
    const { workflowExecutionInfo } = await client.workflowService.describeWorkflowExecution({
      namespace: client.options.namespace,
      execution: { workflowId, runId },
    });
    return workflowExecutionInfo?.firstRunId ?? undefined;
  } catch (error) {
    // The workflow was deleted after it was listed.
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
