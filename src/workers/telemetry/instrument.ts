/** Adds telemetry to Temporal workers. */
import {
  type ActivityInterceptorsFactory,
  type InjectedSinks,
  Runtime,
  type Worker,
  type WorkerOptions,
} from '@temporalio/worker';
import { Metrics } from '../../activities/telemetry/metrics';
import { type ObservedWork, observedWork } from '../../activities/telemetry/observe-attempt';
import { contextOf, endSpan } from '../../activities/telemetry/spans';
import { isTelemetryOn, telemetry } from '../../activities/telemetry/telemetry';
import { isEnvelope } from '../../core/attempt/envelope';
import { BATCH_WORKFLOW } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { readHeader } from '../../core/tracing/trace-headers';
import {
  type TaskEnd,
  type TaskTrace,
  type TelemetrySinks,
  TELEMETRY_ACTIVITY,
  TRACE_HEADER,
  readTaskTrace,
  spanOfTask,
} from '../../core/tracing/task-trace';
import { otelApi, readActiveSpan, runInContext } from '../../util/otel-api';
import { OUTAGES } from '../../util/outage-log';
import { logAttempts } from './log-attempts';
import { startTracing } from './tracing';
import { parseRowId } from '../../core/task/rows';

/** Creates a worker of the class `workers`, with the telemetry of this process. */
export async function createInstrumented(workers: typeof Worker, options: WorkerOptions): Promise<Worker> {
  OUTAGES.log = Runtime.instance().logger;
  const activity = [logAttempts, ...(options.interceptors?.activity ?? [])];
  return workers.create(instrument({ ...options, interceptors: { ...options.interceptors, activity } }));
}

/** Returns `options` unchanged if there are no traces, metrics or JSON logs. */
function instrument(options: WorkerOptions): WorkerOptions {
  startTracing();
  startMetrics();
  if (!isTelemetryOn()) return options;
  const { activities, interceptors, sinks } = options;
  return {
    ...options,
    activities: { [TELEMETRY_ACTIVITY]: () => Promise.resolve(), ...activities },
    interceptors: { ...interceptors, activity: [inTaskTrace, ...(interceptors?.activity ?? [])] },
    sinks: { ...sinks, ...SINKS },
  };
}

/** Metrics are on if Temporal's runtime has an exporter. The SDK may have replaced the runtime. */
function startMetrics(): void {
  const { options, metricMeter } = Runtime.instance();
  if (!options.runtimeOptions.metricsExporter) telemetry.metrics = undefined;
  else if (telemetry.metrics?.meter !== metricMeter) telemetry.metrics = new Metrics(metricMeter);
}

const SINKS: InjectedSinks<TelemetrySinks> = {
  cadreTelemetry: {
    taskEnded: {
      fn: ({ workflowId, workflowType }, trace, end) => {
        if (telemetry.tracing !== undefined) exportTaskSpan(workflowId, trace, end);
        // The batch counts a row that has continued as a task.
        if (parseRowId(workflowId) === undefined)
          telemetry.metrics?.taskEnded(workflowType === BATCH_WORKFLOW ? 'batch' : 'task', end.outcome);
      },
    },
    compensationFailed: { fn: (_workflow, agent) => telemetry.metrics?.compensationFailed(agent) },
  },
};

/** Runs an activity in the span of its task, and adds task, step and trace to its log entries. */
const inTaskTrace: ActivityInterceptorsFactory = ({ info }) => {
  // The SDK logs the end of an activity outside of `execute`.
  let scope: ObservedWork = {};
  let parent: { readonly traceId: string; readonly spanId: string } | undefined;
  return {
    inbound: {
      execute(input, next) {
        const [first] = input.args;
        const envelope = isEnvelope(first) ? first : undefined;
        const trace = readTaskTrace(readHeader(input.headers, TRACE_HEADER));
        scope = { task: info.workflowExecution?.workflowId, step: envelope?.step, thread: trace?.thread };
        const run = (): Promise<unknown> => observedWork.run(scope, () => next(input));
        if (telemetry.tracing === undefined) return run();
        // The header is absent if a worker without telemetry has scheduled the activity.
        parent = trace ?? (envelope && spanOfTask(envelope.root, undefined));
        return runInContext(parent === undefined ? otelApi().ROOT_CONTEXT : contextOf(parent), run);
      },
    },
    outbound: {
      getLogAttributes(input, next) {
        const current = observedWork.getStore();
        const { task, step, agent } = current ?? scope;
        const active = current && telemetry.tracing && readActiveSpan();
        const { traceId, spanId } = active ?? parent ?? {};
        return next({ ...input, ...omitUndefined({ task, step, agent, traceId, spanId }) });
      },
    },
  };
};

/**
 * Exports the span of a task that has ended. Its steps already refer to its id, but OpenTelemetry's API cannot
 * set ids. So they are changed in the started span, which works with providers of OpenTelemetry's SDK.
 */
function exportTaskSpan(task: string, trace: TaskTrace, end: TaskEnd): void {
  const { name, spanId, parentSpanId, startedAt, thread } = trace;
  const attributes = {
    'gen_ai.operation.name': 'invoke_workflow',
    'gen_ai.agent.name': name,
    'gen_ai.conversation.id': thread,
    'cadre.task.id': task,
  };
  // A root span also starts with a parent, which gives it the trace id and the sampling decision of its steps.
  const parent = contextOf({ ...trace, spanId: parentSpanId ?? spanId });
  const options = { attributes, startTime: new Date(startedAt) };
  const span = telemetry.tracing?.tracer.startSpan(`invoke_workflow ${name}`, options, parent);
  if (!span?.isRecording()) return;
  Reflect.set(span.spanContext(), 'spanId', spanId);
  if (parentSpanId === undefined) {
    // The names of this field in versions 1 and 2 of the SDK.
    for (const field of ['parentSpanId', 'parentSpanContext']) Reflect.set(span, field, undefined);
  }
  endSpan(span, end);
}
