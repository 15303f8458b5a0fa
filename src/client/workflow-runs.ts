/** Finds the workflow runs of a team. It decodes no memos, so an unreadable one cannot hide a run. */
import type { Client } from '@temporalio/client';
import type { temporal } from '@temporalio/proto';
import { unlessNotFound } from './connection/grpc-status';

export interface Run {
  readonly id: string;
  readonly runId: string;
  /** Absent if the server does not report it. */
  readonly firstRunId?: string;
  readonly type: string;
  readonly queue: string;
  readonly startedAt: number;
  /** Absent while the run is open. */
  readonly endedAt?: number;
  /** True if Cadre's client started it. */
  readonly hasGoal: boolean;
}

/** Returns the latest run with this id, in any team. Unlike lists, the answer is up to date. */
export async function describeRun(client: Client, id: string, runId = ''): Promise<Run | undefined> {
  const request = { namespace: client.options.namespace, execution: { workflowId: id, runId } };
  const found = await client.workflowService.describeWorkflowExecution(request).catch(unlessNotFound);
  if (!found?.workflowExecutionInfo) return undefined;
  return { ...runOf(found.workflowExecutionInfo), queue: found.executionConfig?.taskQueue?.name ?? '' };
}

export async function listRuns(client: Client, queue: string, condition?: string): Promise<Run[]> {
  const query = `TaskQueue = "${queue}"${condition === undefined ? '' : ` AND ${condition}`}`;
  const runs: Run[] = [];
  let nextPageToken: Uint8Array = new Uint8Array();
  do {
    const request = { namespace: client.options.namespace, query, pageSize: 1000, nextPageToken };
    const page = await client.workflowService.listWorkflowExecutions(request);
    runs.push(...page.executions.map(runOf));
    ({ nextPageToken } = page);
  } while (nextPageToken.length > 0);
  return runs;
}

function runOf(info: temporal.api.workflow.v1.IWorkflowExecutionInfo): Run {
  return {
    id: info.execution?.workflowId ?? '',
    runId: info.execution?.runId ?? '',
    ...(info.firstRunId ? { firstRunId: info.firstRunId } : {}),
    type: info.type?.name ?? '',
    queue: info.taskQueue ?? '',
    startedAt: timeOf(info.startTime ?? {}),
    ...(info.closeTime ? { endedAt: timeOf(info.closeTime) } : {}),
    hasGoal: Boolean(info.memo?.fields?.['goal']),
  };
}

function timeOf({
  seconds,
  nanos,
}: NonNullable<temporal.api.workflow.v1.IWorkflowExecutionInfo['startTime']>): number {
  return Number(seconds ?? 0) * 1000 + Math.floor((nanos ?? 0) / 1e6);
}
