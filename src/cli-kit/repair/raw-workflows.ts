/** Reads lists and histories without decoding payloads, so the checks need no encryption key. */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { unlessNotFound } from '../../client/connection/grpc-status';
import {
  AGENT_WORKFLOW,
  BREAKER_WORKFLOW,
  BUDGET_WORKFLOW,
  ELECTION_WORKFLOW,
  LOCK_WORKFLOW,
  QUEUE_WORKFLOW,
  SWEEP_WORKFLOW,
  THROTTLE_WORKFLOW,
} from '../../core/naming/names';

export type ListedWorkflow = temporal.api.workflow.v1.IWorkflowExecutionInfo;
type HistoryEvent = temporal.api.history.v1.IHistoryEvent;

/** Workflows with the team's shared state. They run no step, and any repair may need them. */
const SHARED_STATE = [
  AGENT_WORKFLOW,
  BREAKER_WORKFLOW,
  BUDGET_WORKFLOW,
  ELECTION_WORKFLOW,
  LOCK_WORKFLOW,
  QUEUE_WORKFLOW,
  SWEEP_WORKFLOW,
  THROTTLE_WORKFLOW,
];

/** Lists the workflows of `queue` that match `condition`, latest first, except those with shared state. */
export async function* listWork(
  { workflowService, options: { namespace } }: Client,
  queue: string,
  condition: string,
  pageSize = 1000,
): AsyncGenerator<ListedWorkflow> {
  const types = SHARED_STATE.map((type) => `WorkflowType != "${type}"`);
  const query = [`TaskQueue = "${queue}"`, `(${condition})`, ...types].join(' AND ');
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const page = await workflowService.listWorkflowExecutions({ namespace, query, pageSize, nextPageToken });
    yield* page.executions;
    ({ nextPageToken } = page);
  } while (nextPageToken.length > 0);
}

/** Yields the events of the latest run of `workflowId`, and none if there is no such workflow. */
export async function* readEvents(
  { workflowService, options: { namespace } }: Client,
  workflowId: string,
  maximumPageSize: number,
): AsyncGenerator<HistoryEvent> {
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const request = { namespace, execution: { workflowId }, maximumPageSize, nextPageToken };
    const page = await workflowService.getWorkflowExecutionHistory(request).catch(unlessNotFound);
    if (page === undefined) return;
    yield* page.history?.events ?? [];
    ({ nextPageToken } = page);
  } while (nextPageToken.length > 0);
}

export function idOf({ execution }: ListedWorkflow): string {
  return execution?.workflowId ?? '';
}
