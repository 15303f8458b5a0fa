import { endSpan, contextOf } from '../../activities/telemetry/spans';
import { telemetry } from '../../activities/telemetry/telemetry';
import type { TaskEnd, TaskTrace } from '../../core/task-trace';

/**
 * Exports the span of a task that has ended. Its steps already refer to its id, but OpenTelemetry's API cannot
 * set ids. So they are changed in the started span, which works with providers of OpenTelemetry's SDK.
 */
export function exportTaskSpan(task: string, trace: TaskTrace, end: TaskEnd): void {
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
