import { type SpanReference, readSpanReference } from '../core/tracing/task-trace';
import { isRegistered, otelApi } from '../util/otel-api';

/** Returns the active span of the caller, which becomes the parent of the task that it starts. */
export function callerSpan(): SpanReference | undefined {
  if (!isRegistered('context')) return undefined;
  const span = otelApi().trace.getActiveSpan()?.spanContext();
  if (span === undefined) return undefined;
  const { traceId, spanId, traceFlags, traceState } = span;
  return readSpanReference({
    traceId,
    spanId,
    sampled: (traceFlags & 1) === 1,
    state: traceState?.serialize(),
  });
}
