/**
 * Workflow interceptors that pass on the trace context of a task and report its end.
 *
 * A history must replay on workers with and without telemetry. So they add no command, and no promise between
 * the workflow's code and the SDK, which could change the order of commands.
 */
import { type Headers, defaultPayloadConverter } from '@temporalio/common';
import {
  type WorkflowInterceptorsFactory,
  type WorkflowOutboundCallsInterceptor,
  isCancellation,
  workflowInfo,
} from '@temporalio/workflow';
import { failureInfo } from '../core/errors/failure-info';
import { HOOK_WORKFLOW } from '../core/hooks/hook-names';
import { isRecord } from '../core/values/json';
import { BATCH_WORKFLOW, SERVICE_WORKFLOWS, TASK_WORKFLOW, TURN_MEMO } from '../core/naming/names';
import { truncate } from '../core/text/one-line';
import { readHeader } from '../core/tracing/trace-headers';
import {
  TRACE_HEADER,
  TRACE_MEMO,
  type TaskTrace,
  readSpanReference,
  readTaskTrace,
  readTraceparent,
  spanOfTask,
  traceMemo,
} from '../core/tracing/task-trace';
import { threadWorkflowId } from '../core/thread/turn';
import type { TurnPlace } from '../core/thread/turn-task';
import { isTurn } from '../core/thread/turn-of-task';
import { failureOf } from './failure-of';
import { thisRun } from './this-run';
import { telemetrySink } from './trace-sinks';

/** Header that the OpenTelemetry interceptors of Temporal's SDKs set. */
const TEMPORAL_HEADER = '_tracer-data';
const NAME_MAXIMUM = 100;

export const interceptors: WorkflowInterceptorsFactory = () => {
  const sink = telemetrySink();
  const { workflowType } = workflowInfo();
  const isHook = workflowType === HOOK_WORKFLOW;
  if (sink === undefined || (!isHook && SERVICE_WORKFLOWS.includes(workflowType))) return {};
  let trace: TaskTrace | undefined;
  return {
    inbound: [
      {
        execute(input, next) {
          const started = traceOf(input.headers, input.args[0]);
          // A hook has no span. Its activity runs in the span of its task.
          trace = isHook ? { ...started, spanId: started.parentSpanId ?? started.spanId } : started;
          const result = next(input);
          if (isHook) return result;
          result.then(
            () => sink.taskEnded(started, { outcome: 'completed' }),
            (error: unknown) => {
              if (failureOf(error) === undefined) return;
              const { type, message } = failureInfo(error);
              const isCancelled = isCancellation(error);
              sink.taskEnded(
                started,
                isCancelled ? { outcome: 'cancelled' } : { outcome: 'failed', type, message },
              );
            },
          );
          return result;
        },
      },
    ],
    outbound: [passTrace(() => trace)],
  };
};

function traceOf(headers: Headers, start: unknown): TaskTrace {
  const continued = readTaskTrace(readHeader(headers, TRACE_HEADER));
  if (continued !== undefined) return continued;
  const { memo, workflowType } = workflowInfo();
  const caller =
    readSpanReference(memo?.[TRACE_MEMO]) ?? readTraceparent(readHeader(headers, TEMPORAL_HEADER));
  const { root, at } = thisRun();
  const hasName = workflowType === TASK_WORKFLOW || workflowType === BATCH_WORKFLOW;
  const name = hasName && isRecord(start) ? start['task'] : undefined;
  return {
    ...spanOfTask(root, caller),
    name: typeof name === 'string' ? truncate(name, NAME_MAXIMUM) : workflowType,
    startedAt: at,
    ...findThread(),
  };
}

function findThread(): Pick<TaskTrace, 'thread'> {
  const { memo, parent, workflowId, taskQueue } = workflowInfo();
  const place = memo?.[TURN_MEMO] as TurnPlace | undefined;
  if (place !== undefined) return { thread: threadWorkflowId(taskQueue, place.key) };
  return parent !== undefined && isTurn(workflowId) ? { thread: parent.workflowId } : {};
}

function passTrace(trace: () => TaskTrace | undefined): WorkflowOutboundCallsInterceptor {
  const withHeader = <Input extends { readonly headers: Headers }>(input: Input): Input => ({
    ...input,
    headers: { ...input.headers, [TRACE_HEADER]: defaultPayloadConverter.toPayload(trace() ?? null) },
  });
  return {
    scheduleActivity: (input, next) => next(withHeader(input)),
    scheduleLocalActivity: (input, next) => next(withHeader(input)),
    continueAsNew: (input, next) => next(withHeader(input)),
    startChildWorkflowExecution(input, next) {
      const memo = { ...input.options.memo, ...traceMemo(readSpanReference(trace())) };
      return next({ ...input, options: { ...input.options, memo } });
    },
    getLogAttributes: (input, next) => next({ ...input, traceId: trace()?.traceId, spanId: trace()?.spanId }),
  };
}
