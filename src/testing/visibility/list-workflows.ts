/**
 * Lists and counts workflows on the time-skipping server. It has only the older calls, which take no query and return
 * neither task queues nor memos.
 */
import type { WorkflowService } from '@temporalio/client';
import { temporal } from '@temporalio/proto';
import { tsToMs } from '../../core/time/sdk-time';
import { type Attributes, parseQuery } from './parse-query';

type Info = temporal.api.workflow.v1.IWorkflowExecutionInfo;
type Request = temporal.api.workflowservice.v1.IListWorkflowExecutionsRequest;

/** Indexed by `WorkflowExecutionStatus`. */
const STATUSES = [
  '',
  'Running',
  'Completed',
  'Failed',
  'Canceled',
  'Terminated',
  'ContinuedAsNew',
  'TimedOut',
];

export class WorkflowLists {
  /** The descriptions of closed runs, which no longer change. By run id. */
  private readonly closed = new Map<string, Info>();

  constructor(private readonly service: WorkflowService) {}

  /** Returns all matching runs as one page, in the order of a real server: the open ones, then the latest first. */
  async list(request: Request): Promise<temporal.api.workflowservice.v1.IListWorkflowExecutionsResponse> {
    const filter = parseQuery(request.query ?? '');
    const all = await this.describeAll(request.namespace ?? '');
    const executions = all.filter((info) => filter(readAttributes(info))).toSorted(compare);
    return temporal.api.workflowservice.v1.ListWorkflowExecutionsResponse.create({ executions });
  }

  async count(request: Request): Promise<temporal.api.workflowservice.v1.ICountWorkflowExecutionsResponse> {
    const { executions } = await this.list(request);
    return temporal.api.workflowservice.v1.CountWorkflowExecutionsResponse.fromObject({
      count: executions?.length,
    });
  }

  private async describeAll(namespace: string): Promise<Info[]> {
    // In this order, a run that closes in between is in both lists, and not in neither.
    const open = await this.service.listOpenWorkflowExecutions({ namespace });
    const closed = await this.service.listClosedWorkflowExecutions({ namespace });
    const runs = new Map(
      [...open.executions, ...closed.executions].map(({ execution }) => [execution?.runId, execution]),
    );
    return Promise.all([...runs.values()].map((execution) => this.describe(namespace, execution ?? {})));
  }

  private async describe(
    namespace: string,
    execution: temporal.api.common.v1.IWorkflowExecution,
  ): Promise<Info> {
    const runId = execution.runId ?? '';
    const known = this.closed.get(runId);
    if (known !== undefined) return known;
    const described = await this.service.describeWorkflowExecution({ namespace, execution });
    const info = described.workflowExecutionInfo ?? {};
    info.taskQueue = described.executionConfig?.taskQueue?.name ?? '';
    if (readAttributes(info).ExecutionStatus !== 'Running') this.closed.set(runId, info);
    return info;
  }
}

function readAttributes({ execution, type, taskQueue, status, startTime, closeTime }: Info): Attributes {
  const ExecutionStatus = STATUSES[Number(status)] ?? '';
  return {
    WorkflowId: execution?.workflowId ?? '',
    RunId: execution?.runId ?? '',
    WorkflowType: type?.name ?? '',
    TaskQueue: taskQueue ?? '',
    ExecutionStatus,
    StartTime: startTime ? tsToMs(startTime) : 0,
    CloseTime: closeTime && ExecutionStatus !== 'Running' ? tsToMs(closeTime) : undefined,
  };
}

function compare(a: Info, b: Info): number {
  const [first, second] = [readAttributes(a), readAttributes(b)];
  const closed = (second.CloseTime ?? Number.MAX_SAFE_INTEGER) - (first.CloseTime ?? Number.MAX_SAFE_INTEGER);
  return closed || second.StartTime - first.StartTime;
}
