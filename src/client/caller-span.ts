import { type SpanReference, readSpanReference } from '../core/tracing/task-trace';
import { readActiveSpan } from '../util/otel-api';

/** Returns the active span of the caller, which becomes the parent of the task that it starts. */
export function callerSpan(): SpanReference | undefined {
  const span = readActiveSpan();
  if (span === undefined) return undefined;
  const { traceId, spanId, traceFlags, traceState } = span;
  return readSpanReference({
    traceId,
    spanId,
    sampled: (traceFlags & 1) === 1,
    state: traceState?.serialize(),
  });
}
